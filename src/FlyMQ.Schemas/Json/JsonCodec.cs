using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Json;

/// <summary>A value of JSON Schema is JSON already. So one that does not fit its schema can still be decoded.</summary>
public sealed class JsonCodec : ValueCodec
{
    /// <summary>The states of all patterns together. Each takes some 50 bytes.</summary>
    private const int MaxPatternStates = 200_000;

    private readonly Subschema _root;
    private readonly string? _title;
    private readonly Dictionary<string, ValuePattern?> _patterns = new(StringComparer.Ordinal);

    public JsonCodec(JsonSchema schema, Func<string, ValuePattern?> patternOf)
    {
        (_root, _title) = (schema.Root, schema.Title);
        var states = 0;
        foreach (var own in schema.All.Select(part => part.Own).OfType<Keywords>())
        {
            foreach (var text in own.PatternProperties.Keys.Append(own.Pattern).OfType<string>())
            {
                if (!_patterns.ContainsKey(text))
                {
                    var pattern = _patterns[text] = states < MaxPatternStates ? patternOf(text) : null;
                    // One that is refused may have been built almost whole.
                    states += pattern?.Size ?? MaxPatternStates / 100;
                }
            }
        }
    }

    /// <summary>The first pattern for which a check refuses every value that meets it; null if there is none.</summary>
    public string? UnknownPattern => _patterns.FirstOrDefault(pattern => pattern.Value is null).Key;

    public override bool IsOfStrings => _root.Own?.Types == JsonTypes.String;

    public override bool IsOfObjects => _root.Own?.Types == JsonTypes.Object;

    public override ReadOnlySpan<byte> Decode(EncodedValue value, ValueWork work)
    {
        work.Begin(value.Payload.Length);
        work.Output.Begin(isMuted: false);
        JsonInput.Copy(value.Payload, work);
        return work.Output.Written;
    }

    public override void Check(EncodedValue value, ValueWork work)
    {
        work.Begin(value.Payload.Length);
        var copy = ArrayPool<byte>.Shared.Rent(value.Payload.Length);
        try
        {
            value.Payload.CopyTo(copy);
            using var document = JsonInput.Parse(copy.AsMemory(0, value.Payload.Length), work);
            new JsonValidator(_patterns, work).Check(_root, document.RootElement);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(copy);
        }
    }

    public override (byte[] Indexes, byte[] Payload) Encode(ReadOnlyMemory<byte> json, string? message, ValueWork work)
    {
        var value = new EncodedValue { Payload = json.Span };
        Check(value, work);
        return ([], Decode(value, work).ToArray());
    }

    public override string? RecordNameOf(EncodedValue value) => _title;
}
