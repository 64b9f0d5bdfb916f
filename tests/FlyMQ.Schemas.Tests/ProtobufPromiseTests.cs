using FlyMQ.Base.ProtobufWire;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Schemas.Tests;

/// <summary>
/// Random messages are encoded by one schema, and decoded by another that is judged compatible. A field that both know
/// has to arrive: with a wire type that the reader expects, and not displaced by another member of a oneof.
/// </summary>
public sealed class ProtobufPromiseTests
{
    [Fact]
    [Trait("scaled", "schemas")]
    public void A_compatible_reader_gets_every_field_that_both_know()
    {
        foreach (
            var (reader, writer, seed) in Choices.CompatiblePairs(
                SchemaFormat.Protobuf,
                TestSize.Of(600, 30_000),
                FileOf
            )
        )
        {
            var (reading, writing, random) = (FirstMessageOf(reader), FirstMessageOf(writer), new Random(seed));
            var codec = Codecs.Of(SchemaFormat.Protobuf, reader);
            for (var i = 0; i < 10; i++)
            {
                var bytes = Encode(writing, random, depth: 0);
                var problem = ProblemOf(bytes, reading) ?? Codecs.RefusalOf(() => codec.Decode([0, .. bytes.Span]));

                Assert.True(problem is null, $"Seed {seed}: {problem}\nreader {reader}\nwriter {writer}");
            }
        }
    }

    private static ProtoMessage FirstMessageOf(string text) =>
        ((ProtobufSchema)Some.Exactly(SchemaFormat.Protobuf, text)).File.Messages[0];

    private static string FileOf(Choices choices) =>
        $"syntax = 'proto2'; {MessageOf(choices, "A")} {MessageOf(choices, "B")} enum E {{ ZERO = 0; }}";

    private static string MessageOf(Choices choices, string name)
    {
        var fields = Enumerable
            .Range(1, 4)
            .Where(number => choices.Next($"{name} has {number}", 5) > 0)
            .ToLookup(number => choices.Next($"{name} oneof {number}", 3) == 0);
        string Field(int number) =>
            $"{choices.OneOf($"{name} type {number}", "int32", "uint64", "bool", "E", "sint32", "fixed32", "sfixed64", "float", "double", "string", "bytes", "A", "B")} f{number} = {number};";
        var plain = fields[false]
            .Select(number =>
                $"{choices.OneOf($"{name} label {number}", "optional", "optional", "repeated", number == 1 ? "required" : "optional")} {Field(number)}"
            );
        return $"message {name} {{ {string.Concat(plain)} {(fields[true].Any() ? $"oneof o {{ {string.Concat(fields[true].Select(Field))} }}" : "")} }}"
            .Replace("required A", "optional A", StringComparison.Ordinal)
            .Replace("required B", "optional B", StringComparison.Ordinal);
    }

    private static ReadOnlyMemory<byte> Encode(ProtoMessage message, Random random, int depth)
    {
        var (wire, chosen) = (new ProtobufWriter(), random.Next(1, 5));
        foreach (
            var field in message.Fields.Where(field =>
                field.IsRequired || (field.Oneof is null ? random.Next(4) > 0 : field.Number == chosen)
            )
        )
        {
            var type = WireField.TypeOf(field.Kind);
            if (field.Label == ProtoLabel.Repeated && type != WireType.Length)
            {
                // Two packed values.
                wire.Bytes(
                    field.Number,
                    new byte[
                        type == WireType.Varint ? 2
                        : type == WireType.Fixed32 ? 8
                        : 16
                    ]
                );
            }
            else if (field.Message is null || depth < 3)
            {
                wire.Field(
                    field.Number,
                    type,
                    1,
                    field.Message is null ? "?"u8 : Encode(field.Message, random, depth + 1).Span
                );
            }
        }

        return wire.Written;
    }

    private static string? ProblemOf(ReadOnlyMemory<byte> bytes, ProtoMessage message)
    {
        var arrived = new List<ProtoField>();
        foreach (var wire in WireField.AllOf(bytes, Budget.ToParse()))
        {
            if (!message.FieldsByNumber.TryGetValue(wire.Number, out var field))
            {
                continue;
            }

            var problem =
                wire.Type != WireField.TypeOf(field.Kind)
                && !(wire.Type == WireType.Length && field.Label == ProtoLabel.Repeated)
                    ? $"{field.Name} comes as {wire.Type}"
                : field.Oneof is not null && arrived.Exists(other => other.Oneof == field.Oneof)
                    ? $"{field.Name} displaces another field"
                : field.Message is { } inner ? ProblemOf(wire.Bytes, inner)
                : null;
            if (problem is not null)
            {
                return problem;
            }

            arrived.Add(field);
        }

        return message.Fields.Except(arrived).FirstOrDefault(field => field.IsRequired) is { } lacking
            ? $"{lacking.Name} is missing"
            : null;
    }
}
