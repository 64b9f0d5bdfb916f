using FlyMQ.Records;
using FlyMQ.Schemas.Protobuf;
using static FlyMQ.Schemas.Tests.Codecs;

namespace FlyMQ.Schemas.Tests;

/// <summary>Serializers disagree on whether the entry of a map counts among the nested messages.</summary>
public sealed class MessageIndexTests
{
    private const string Nested = "message Refunded { string why = 1; } message Paid { int32 cents = 2; }",
        Folded = $"syntax = 'proto3'; message E {{ map<string, string> tags = 1; {Nested} }}";

    private static readonly string Descriptor = (
        (ProtobufSchema)Some.Exactly(SchemaFormat.Protobuf, Folded)
    ).Serialize();

    [Theory]
    [InlineData(false, false, "Refunded Paid", "04 00 02")]
    [InlineData(true, false, "TagsEntry Refunded Paid", "04 00 04")]
    [InlineData(true, true, "Refunded Paid", "04 00 02")]
    public void An_index_counts_the_blocks_of_the_stored_text(
        bool isDescriptor,
        bool normalize,
        string blocks,
        string indexes
    )
    {
        var stored = Stored(isDescriptor, normalize);

        Assert.Equal(blocks, string.Join(' ', stored.Split("message ").Skip(2).Select(block => block.Split(' ')[0])));
        Assert.Equal(stored, Some.Exactly(SchemaFormat.Protobuf, stored).Print(normalize));
        Assert.Equal(Hex(indexes), Of(SchemaFormat.Protobuf, stored).Encode("{}", "E.Paid"));
        Assert.Equal("E.Paid", NameOf(stored, indexes));
        Assert.Equal("""{"tags":{"a":"b"}}""", Of(SchemaFormat.Protobuf, stored).Decode(Hex("00 0A06 0A0161 120162")));
    }

    [Theory]
    [InlineData("04 00 00 0A0178", "E.Refunded")]
    [InlineData("04 00 02 0A0178", "E.Refunded")]
    [InlineData("04 00 02 1005", "E.Paid")]
    [InlineData("04 00 04 1005", "E.Paid")]
    public void The_fields_of_a_value_tell_how_its_writer_has_counted(string value, string name) =>
        Assert.Equal(
            (name, name),
            (NameOf(Stored(isDescriptor: false), value), NameOf(Stored(isDescriptor: true), value))
        );

    private static string Stored(bool isDescriptor, bool normalize = false) =>
        Some.Exactly(SchemaFormat.Protobuf, isDescriptor ? Descriptor : Folded).Print(normalize);

    private static string? NameOf(string schema, string value) =>
        Of(SchemaFormat.Protobuf, schema).RecordNameOf(new EncodedValue { Payload = Hex(value) });
}
