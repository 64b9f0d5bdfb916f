using FlyMQ.Records.Compression;
using ZstdSharp;

namespace FlyMQ.Records.Tests;

/// <summary>Each thread kept a decompressor of its own, with up to 4 MiB. With 192 cores that filled a container of 512 MiB.</summary>
public sealed class ZstdSparesTests
{
    [Theory]
    [InlineData(100, 15)]
    [InlineData(3 << 20, 2)]
    public void Decompressors_are_kept_up_to_the_memory_that_they_have_used(int contentBytes, int kept)
    {
        var spares = new ZstdSpares(8 << 20);
        var content = ContentOf(seed: 1, contentBytes);
        var readers = Enumerable.Range(0, 20).Select(_ => new ZstdPieces(long.MaxValue, spares)).ToList();

        readers.ForEach(reader => Assert.Equal(content, ReadAll(reader, Compress(content))));
        readers.ForEach(reader => reader.Dispose());

        var taken = readers.Select(_ => spares.Take()).ToList();
        taken.ForEach(spare => spare.Decompressor.Dispose());
        Assert.Equal(kept, taken.Count(spare => spare.UsedWindowBytes > 0));
    }

    [Fact]
    public async Task Threads_that_share_decompressors_read_their_own_content_after_frames_that_broke_off()
    {
        var spares = new ZstdSpares(2 << 20);

        await Task.WhenAll(Enumerable.Range(0, 8).Select(thread => Task.Factory.StartNew(
            () =>
            {
                var content = ContentOf(thread, 200_000);
                var frame = Compress(content);
                for (var round = 0; round < 200; round++)
                {
                    using (var unfinished = new ZstdPieces(long.MaxValue, spares))
                    {
                        Assert.Equal(RecordBatchFault.None, unfinished.TryRead(frame, out _));
                    }

                    using var reader = new ZstdPieces(long.MaxValue, spares);
                    Assert.True(content.AsSpan().SequenceEqual(ReadAll(reader, frame)));
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
    }

    private static byte[] ContentOf(int seed, int bytes) => [.. Enumerable.Range(0, bytes).Select(i => (byte)(seed + (i % 251)))];

    private static byte[] Compress(byte[] content)
    {
        using var compressor = new Compressor();
        return compressor.Wrap(content).ToArray();
    }

    private static byte[] ReadAll(ZstdPieces reader, byte[] frame)
    {
        var all = new List<byte>();
        while (true)
        {
            Assert.Equal(RecordBatchFault.None, reader.TryRead(frame, out var piece));
            if (piece.IsEmpty)
            {
                return [.. all];
            }

            all.AddRange(piece);
        }
    }
}
