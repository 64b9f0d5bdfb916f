using FlyMQ.Records;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Avro;

/// <summary>Avro's binary encoding. Confluent's serializers write a value of the plain type <c>bytes</c> without its length.</summary>
internal sealed class AvroCodec(AvroType root) : ValueCodec
{
    private readonly bool _isBare = root is { Kind: AvroKind.Bytes, Logical: null };

    public override bool IsOfStrings => root.Kind is AvroKind.String or AvroKind.Enum;

    public override ReadOnlySpan<byte> Decode(EncodedValue value, ValueWork work)
    {
        Read(value.Payload, work, isMuted: false);
        return work.Output.Written;
    }

    public override void Check(EncodedValue value, ValueWork work) => Read(value.Payload, work, isMuted: true);

    public override (byte[] Indexes, byte[] Payload) Encode(ReadOnlyMemory<byte> json, string? message, ValueWork work)
    {
        work.Begin(json.Length);
        using var document = JsonInput.Parse(json, work);
        var writer = new ValueWriter(work);
        if (_isBare && JsonInput.BytesOf(document.RootElement) is { } bytes)
        {
            writer.Add(bytes);
        }
        else
        {
            new AvroEncoder(writer, work, isDefault: false).Write(root, document.RootElement);
        }

        return ([], writer.ToArray());
    }

    public override string? RecordNameOf(EncodedValue value) => root.Name?.Full;

    private void Read(ReadOnlySpan<byte> payload, ValueWork work, bool isMuted)
    {
        work.Begin(payload.Length);
        work.Output.Begin(isMuted);
        if (_isBare)
        {
            work.Output.Bytes(payload);
        }
        else
        {
            new AvroDecoder(payload, work).ReadWhole(root);
        }
    }
}
