using FlyMQ.Records.Compression;
using FlyMQ.TestKit.Bytes;
using K4os.Compression.LZ4;

namespace FlyMQ.Records.Tests;

public sealed class Lz4MemoryTests
{
    /// <summary>Each thread kept 4 MiB for such frames, and the threads of 128 cores filled the heap of a small container.</summary>
    [Fact]
    public void A_tiny_frame_takes_little_memory_although_it_announces_large_blocks()
    {
        var content = "a few bytes, a few bytes, a few bytes"u8.ToArray();
        var frame = FrameOf(content);
        // They are more than the pool can have kept.
        var readers = Enumerable.Range(0, 100).Select(_ => PieceReader.Open(CompressionType.Lz4, long.MaxValue)!).ToList();
        var before = Allocated.Bytes;

        foreach (var reader in readers)
        {
            Assert.Equal(RecordBatchFault.None, reader.TryRead(frame, out var piece));
            Assert.True(piece.SequenceEqual(content));
        }

        Assert.InRange(Allocated.Bytes - before, 0, 4 << 20);
        readers.ForEach(reader => reader.Dispose());
    }

    [Theory, InlineData(1), InlineData(300), InlineData(70_000), InlineData(1_000_000), InlineData(4 << 20)]
    public void A_block_that_is_compressed_as_far_as_possible_is_read(int zeros)
    {
        using var reader = PieceReader.Open(CompressionType.Lz4, long.MaxValue)!;

        Assert.Equal(RecordBatchFault.None, reader.TryRead(FrameOf(new byte[zeros]), out var piece));

        Assert.Equal((zeros, false), (piece.Length, piece.ContainsAnyExcept((byte)0)));
    }

    /// <summary>One compressed block, in a frame for blocks of 4 MiB.</summary>
    private static byte[] FrameOf(byte[] content)
    {
        var block = new byte[LZ4Codec.MaximumOutputSize(content.Length)];
        var length = LZ4Codec.Encode(content, block);
        return [0x04, 0x22, 0x4D, 0x18, 0x60, 0x70, 0x73, .. BitConverter.GetBytes(length), .. block[..length], 0, 0, 0, 0];
    }
}
