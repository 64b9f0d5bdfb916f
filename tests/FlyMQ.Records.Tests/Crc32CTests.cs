using System.Buffers;
using System.IO.Hashing;
using System.Text;
using FlyMQ.TestKit.Bytes;

namespace FlyMQ.Records.Tests;

public class Crc32CTests
{
    // RFC 3720, appendix B.4, and the check value of the CRC catalogues.
    [Theory]
    [InlineData("123456789", 0xE3069283u)]
    [InlineData("", 0u)]
    public void Known_answers(string text, uint expected)
    {
        Assert.Equal(expected, Crc32C.Compute(Encoding.ASCII.GetBytes(text)));
        Assert.Equal(expected, Crc32C.Compute(new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(text))));
    }

    // Up to three rounds of lanes, with every rest.
    [Fact]
    public void Every_length_and_alignment_has_the_sum_of_another_implementation()
    {
        var bytes = new byte[10_000];
        new Random(1).NextBytes(bytes);
        for (var length = 0; length < bytes.Length - sizeof(ulong); length++)
        {
            var data = bytes.AsSpan(length % 7, length);
            Assert.Equal(Crc32.HashToUInt32(Crc32ParameterSet.Crc32C, data), Crc32C.Compute(data));
        }
    }

    [Fact]
    public void Processors_without_SSE42_get_the_same_sum()
    {
        var threeLanes = new byte[3072];
        new Random(2).NextBytes(threeLanes);
        Assert.Equal(Crc32.HashToUInt32(Crc32ParameterSet.Crc32C, threeLanes), ~Crc32C.AppendLanes(uint.MaxValue, threeLanes));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3071)]
    [InlineData(3072)]
    [InlineData(65_536)]
    public void Bytes_in_pieces_have_the_sum_of_the_whole(int pieceBytes)
    {
        var bytes = new byte[200_001];
        new Random(pieceBytes).NextBytes(bytes);
        Assert.Equal(Crc32.HashToUInt32(Crc32ParameterSet.Crc32C, bytes), Crc32C.Compute(Pieces.Of(bytes, pieceBytes)));
    }
}
