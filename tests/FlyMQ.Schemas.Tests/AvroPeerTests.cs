using System.Globalization;
using System.Text.Json.Nodes;
using Avro;
using Avro.Generic;
using Avro.IO;

namespace FlyMQ.Schemas.Tests;

/// <summary>Holds our decoder and encoder to Apache's library, on random schemas and data.</summary>
public sealed class AvroPeerTests
{
    private static readonly string[] Primitives =
    [
        "null",
        "boolean",
        "int",
        "long",
        "float",
        "double",
        "bytes",
        "string",
    ];
    private static readonly string[] Texts = ["", "a", "\"\\\n\u0001", "Zoë 😀", "12", new string('x', 200)];

    [Fact]
    [Trait("scaled", "schemas")]
    public void Both_read_the_same_values_and_write_the_same_bytes()
    {
        var changed = 0;
        for (var seed = 0; seed < TestSize.Of(400, 40_000); seed++)
        {
            var random = new Random(seed);
            var text = Some.Quoted(RecordOf(random, "R", depth: 0));
            var (theirs, ours) = (Schema.Parse(text), Codecs.Of(SchemaFormat.Avro, text));
            for (var i = 0; i < 5; i++)
            {
                using var written = new MemoryStream();
                new GenericWriter<object?>(theirs).Write(ValueOf(theirs, random, depth: 0), new BinaryEncoder(written));
                var bytes = written.ToArray();

                var json = RequireSame(bytes);
                Assert.True(bytes.SequenceEqual(ours.Encode(json)), $"Seed {seed}: {json}\n{text}");

                // Bytes that no writer would write may still be a value.
                if (bytes.Length > 0)
                {
                    bytes[random.Next(bytes.Length)] ^= (byte)(1 << random.Next(8));
                    changed += ours.ProblemOf(bytes) is null && RequireSame(bytes).Length > 0 ? 1 : 0;
                }
            }

            string RequireSame(byte[] bytes)
            {
                using var stream = new MemoryStream(bytes);
                var read = new GenericReader<object?>(theirs, theirs).Read(null, new BinaryDecoder(stream));
                var (expected, json) = (JsonOf(theirs, read)?.ToJsonString(), ours.Decode(bytes));
                Assert.True(
                    expected == JsonNode.Parse(json)!.ToJsonString() && stream.Position == bytes.Length,
                    $"Seed {seed}:\ntheirs {expected}\nours {json}\n{text}"
                );
                return json;
            }
        }

        Assert.InRange(changed, 200, int.MaxValue);
    }

    private static string RecordOf(Random random, string name, int depth)
    {
        var fields = Enumerable
            .Range(0, random.Next(depth == 0 ? 1 : 0, 5))
            .Select(i =>
                $"{{'name':'f{i}','type':{TypeOf(random, $"{name}{i}", depth + 1, random.Next(depth > 2 ? 10 : 16))}}}"
            );
        return $"{{'type':'record','name':'{name}','namespace':'n','fields':[{string.Join(',', fields)}]}}";
    }

    private static string TypeOf(Random random, string name, int depth, int kind)
    {
        string Inner() => TypeOf(random, $"{name}i", depth + 1, random.Next(depth > 2 ? 10 : 16));
        return kind switch
        {
            < 8 => $"'{Primitives[kind]}'",
            8 => $"{{'type':'enum','name':'{name}E','symbols':['A','B','C']}}",
            9 => $"{{'type':'fixed','name':'{name}F','size':{random.Next(1, 5)}}}",
            10 => $"{{'type':'array','items':{Inner()}}}",
            11 => $"{{'type':'map','values':{Inner()}}}",
            12 => RecordOf(random, name, depth),
            13 => "['null','n.R']",
            _ =>
                $"[{string.Join(',', KindsOfUnion(random).Select(branch => TypeOf(random, $"{name}u{branch}", depth, branch)))}]",
        };
    }

    private static int[] KindsOfUnion(Random random) =>
        [.. Enumerable.Range(0, 13).OrderBy(kind => random.Next(kind == 0 ? 100 : 1000)).Take(random.Next(1, 5))];

    private static object? ValueOf(Schema schema, Random random, int depth)
    {
        switch (schema)
        {
            case RecordSchema type:
                var record = new GenericRecord(type);
                type.Fields.ForEach(field => record.Add(field.Name, ValueOf(field.Schema, random, depth + 1)));
                return record;
            case EnumSchema type:
                return new GenericEnum(type, type.Symbols[random.Next(type.Count)]);
            case FixedSchema type:
                return new GenericFixed(type, BytesOf(type.Size));
            case ArraySchema type:
                return Enumerable
                    .Range(0, random.Next(3))
                    .Select(_ => ValueOf(type.ItemSchema, random, depth + 1))
                    .ToArray();
            case MapSchema type:
                // Their difference is more than a bit, because a key that comes twice is shown twice.
                return ((string[])["", "map", "long key"])
                    .Where(_ => random.Next(2) == 0)
                    .ToDictionary(key => key, _ => ValueOf(type.ValueSchema, random, depth + 1));
            case UnionSchema type:
                return ValueOf(type[depth > 4 ? 0 : random.Next(type.Count)], random, depth);
            default:
                var bits = random.NextInt64(long.MinValue, long.MaxValue);
                return schema.Tag switch
                {
                    Schema.Type.Boolean => bits < 0,
                    Schema.Type.Int => (int)bits >> random.Next(32),
                    Schema.Type.Long => bits >> random.Next(64),
                    Schema.Type.Float => BitConverter.Int32BitsToSingle((int)bits) is var f && float.IsNaN(f)
                        ? float.NaN
                        : f,
                    Schema.Type.Double => BitConverter.Int64BitsToDouble(bits) is var d && double.IsNaN(d)
                        ? double.NegativeInfinity
                        : d,
                    Schema.Type.Bytes => BytesOf(random.Next(5)),
                    Schema.Type.String => (object)Texts[random.Next(Texts.Length)],
                    _ => null,
                };
        }

        byte[] BytesOf(int length) => [.. Enumerable.Range(0, length).Select(_ => (byte)random.Next(256))];
    }

    /// <summary>What Apache's library has read, in the form that docs/schemas.md describes.</summary>
    private static JsonNode? JsonOf(Schema schema, object? value) =>
        (schema, value) switch
        {
            (_, null) => null,
            (UnionSchema union, _) when union.Schemas.Single(branch => IsOf(branch, value)) is var branch =>
                union.Schemas.Count(other => other.Tag != Schema.Type.Null) == 1
                    ? JsonOf(branch, value)
                    : new JsonObject { [branch.Fullname] = JsonOf(branch, value) },
            (RecordSchema type, GenericRecord record) => new JsonObject(
                type.Fields.Select(field => KeyValuePair.Create(field.Name, JsonOf(field.Schema, record[field.Name])))
            ),
            (MapSchema type, IDictionary<string, object?> map) => new JsonObject(
                map.Select(entry => KeyValuePair.Create(entry.Key, JsonOf(type.ValueSchema, entry.Value)))
            ),
            (ArraySchema type, object?[] items) => new JsonArray([
                .. items.Select(item => JsonOf(type.ItemSchema, item)),
            ]),
            (_, GenericEnum symbol) => symbol.Value,
            (_, GenericFixed bytes) => Convert.ToBase64String(bytes.Value),
            (_, byte[] bytes) => Convert.ToBase64String(bytes),
            (_, bool flag) => flag,
            (_, string text) => text,
            _ when Convert.ToString(value, CultureInfo.InvariantCulture) is var digits => char.IsDigit(digits![^1])
                ? JsonNode.Parse(digits)
                : digits,
            _ => throw new ArgumentException($"{value} is of no type of Avro."),
        };

    private static bool IsOf(Schema branch, object value) =>
        branch.Tag
        == value switch
        {
            bool => Schema.Type.Boolean,
            int => Schema.Type.Int,
            long => Schema.Type.Long,
            float => Schema.Type.Float,
            double => Schema.Type.Double,
            byte[] => Schema.Type.Bytes,
            string => Schema.Type.String,
            GenericEnum => Schema.Type.Enumeration,
            GenericFixed => Schema.Type.Fixed,
            GenericRecord => Schema.Type.Record,
            Array => Schema.Type.Array,
            _ => Schema.Type.Map,
        };
}
