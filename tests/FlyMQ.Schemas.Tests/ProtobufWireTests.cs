using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas.Tests;

public sealed class ProtobufWireTests
{
    [Fact]
    public void Fields_of_each_type_are_written_in_their_shortest_form_and_read_again()
    {
        var writer = new ProtobufWriter(capacity: 0);
        writer.Number(1, 150);
        writer.Number(2, -1);
        writer.Number(2, null);
        writer.Fixed(3, 1.0);
        writer.Field(4, WireType.Fixed32, 7, []);
        writer.Messages(16, ["é"], (inner, text) => inner.Text(1, text));
        writer.Field(6, WireType.StartGroup, 0, [0x08, 0x01]);

        Assert.Equal(
            "089601" + "10FFFFFFFFFFFFFFFFFF01" + "19000000000000F03F" + "2507000000" + "8201040A02C3A9" + "33080134",
            Convert.ToHexString(writer.Written.Span)
        );
        List<(int, WireType, ulong, string)> fields = [];
        for (var reader = new ProtobufReader(writer.Written.Span, Budget.ToParse()); reader.Next(); )
        {
            fields.Add((reader.Field, reader.Type, reader.Number, Convert.ToHexString(reader.Bytes)));
        }

        Assert.Equal(
            [
                (1, WireType.Varint, 150, ""),
                (2, WireType.Varint, ulong.MaxValue, ""),
                (3, WireType.Fixed64, BitConverter.DoubleToUInt64Bits(1), ""),
                (4, WireType.Fixed32, 7, ""),
                (16, WireType.Length, 0, "0A02C3A9"),
                (6, WireType.StartGroup, 0, "0801"),
            ],
            fields
        );
    }

    [Theory]
    [InlineData("08", WireFault.Cut)]
    [InlineData("0A0201", WireFault.Cut)]
    [InlineData("0D010203", WireFault.Cut)]
    [InlineData("0B0801", WireFault.Cut)]
    [InlineData("0AFFFFFFFFFFFFFFFFFF01", WireFault.NegativeLength)]
    [InlineData("08FFFFFFFFFFFFFFFFFF8101", WireFault.LongNumber)]
    [InlineData("0001", WireFault.Tag)]
    [InlineData("0E01", WireFault.Tag)]
    [InlineData("808080801001", WireFault.Tag)]
    [InlineData("0C", WireFault.EndOfNoGroup)]
    [InlineData("0B14", WireFault.EndOfNoGroup)]
    public void Malformed_bytes_end_the_reading(string hex, WireFault fault) =>
        Assert.Equal(fault, FaultOf(new(Convert.FromHexString(hex), Budget.ToParse())));

    [Fact]
    public void Only_a_strict_reader_refuses_bits_beyond_the_64th()
    {
        var bytes = Convert.FromHexString("08FFFFFFFFFFFFFFFFFF02");
        Assert.Equal(WireFault.None, FaultOf(new(bytes)));
        Assert.Equal(WireFault.LongNumber, FaultOf(new(bytes) { IsStrict = true }));
    }

    [Fact]
    public void Groups_are_read_only_within_limits()
    {
        var bytes = Enumerable.Repeat((byte)0x0B, SchemaLimits.MaxDepth + 1).ToArray();
        Assert.Equal(WireFault.Group, FaultOf(new(bytes)));
        Assert.Equal(WireFault.Cut, FaultOf(new(bytes.AsSpan(1), Budget.ToParse())));
        Assert.Throws<SchemaException>(() => FaultOf(new(bytes, Budget.ToParse())));
    }

    private static WireFault FaultOf(ProtobufReader reader)
    {
        while (reader.Next()) { }

        return reader.Fault;
    }
}
