using System.Text;
using System.Text.Json;
using FlyMQ.TestKit.SchemaSamples;
using static FlyMQ.Schemas.Tests.Codecs;

namespace FlyMQ.Schemas.Tests;

/// <summary>A codec gives a value or a refusal, whatever its input is.</summary>
public sealed class ValueGuardTests
{
    public static TheoryData<string> Hard => [.. HardValues.All.Keys];

    [Theory]
    [MemberData(nameof(Hard))]
    public void A_hard_value_is_refused_at_a_limit(string name)
    {
        var (type, schema, value, refusal) = HardValues.All[name];
        var codec = Of(SchemaFormats.Parse(type)!.Value, schema);

        Assert.Contains(refusal, codec.ProblemOf(value()), StringComparison.Ordinal);
        // A value of JSON Schema is decoded without its schema.
        if (type != "JSON")
        {
            Assert.Contains(refusal, RefusalOf(() => codec.Decode(value())), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Long_names_and_defaults_end_at_the_limit_of_the_output()
    {
        var text = new string('n', 2000);
        var codec = Of(
            Some.Parse(
                SchemaFormat.Avro,
                $"{{'type':'array','items':{{'type':'record','name':'R','fields':[{{'name':'{text}','type':'string','default':'{text}'}}]}}}}"
            )
        );
        byte[] empty = [0x80, 0x80, 0x08, .. new byte[65_537]];
        var padded = $"[{string.Join(',', Enumerable.Repeat("{}", 5000))}]".PadRight(500_000);

        Assert.Null(codec.ProblemOf(empty));
        Assert.EndsWith("more than 8388608 bytes as JSON", RefusalOf(() => codec.Decode(empty)));
        Assert.EndsWith("more than 8388608 bytes when it is encoded", RefusalOf(() => codec.Encode(padded)));
    }

    [Theory]
    [InlineData("AVRO")]
    [InlineData("PROTOBUF")]
    [InlineData("JSON")]
    [Trait("scaled", "schemas")]
    public void A_changed_value_is_refused_or_comes_back_as_it_was_shown(string type)
    {
        var (schema, json) = ValueMutations.Samples[type];
        var codec = Of(SchemaFormats.Parse(type)!.Value, schema);
        var (sample, seeds, decoded, encoded) = (codec.Encode(json), TestSize.Of(1500, 300_000), 0, 0);
        Assert.Equal(json, codec.Decode(sample));

        for (var seed = 0; seed < seeds; seed++)
        {
            var (bytes, text) = (ValueMutations.OfBytes(sample, new(seed)), ValueMutations.OfJson(json, new(seed)));
            string? shown = null;
            byte[]? written = null;
            var error = Record.Exception(() =>
            {
                codec.ProblemOf(bytes);
                if (RefusalOf(() => shown = codec.Decode(bytes)) is null)
                {
                    JsonElement.Parse(shown!);
                    decoded++;
                }

                if (RefusalOf(() => written = codec.Encode(text)) is null)
                {
                    Assert.Null(codec.ProblemOf(written!));
                    Assert.Equal(written, codec.Encode(codec.Decode(written!)));
                    encoded++;
                }
            });

            Assert.True(error is null, $"Seed {seed}: {Convert.ToHexString(bytes)}\n{text}\n{error}");
        }

        Assert.InRange(Math.Min(decoded, encoded), seeds / 30, seeds);
    }

    [Theory]
    [InlineData("AVRO")]
    [InlineData("PROTOBUF")]
    [InlineData("JSON")]
    [Trait("scaled", "schemas")]
    public void A_changed_schema_takes_or_refuses_any_value(string type)
    {
        var (seeds, built) = (TestSize.Of(300, 60_000), 0);
        for (var seed = 0; seed < seeds; seed++)
        {
            var random = new Random(seed);
            var text = SchemaMutations.Of(type, random);
            var error = Record.Exception(() =>
            {
                var codec = ValueCodecOf(text);
                foreach (var json in (string[])["{}", """{"id":1}""", ValueMutations.Samples[type].Json])
                {
                    var bytes = type == "JSON" ? Encoding.UTF8.GetBytes(json) : new byte[random.Next(12)];
                    RefusalOf(() => bytes = codec.Encode(json));
                    bytes = ValueMutations.OfBytes(bytes, random);
                    codec.ProblemOf(bytes);
                    RefusalOf(() => JsonElement.Parse(codec.Decode(bytes), new() { MaxDepth = 1000 }));
                }

                built++;
            });

            Assert.True(error is null or SchemaException, $"Seed {seed}: {text}\n{error}");
        }

        Assert.InRange(built, seeds / 30, seeds);

        Values.ValueCodec ValueCodecOf(string text) =>
            Values.ValueCodec.Of(Some.Exactly(SchemaFormats.Parse(type)!.Value, text), pattern =>
                new(pattern.Length, name => name.Contains(pattern, StringComparison.Ordinal))
            );
    }
}
