using System.Buffers;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Reads across segments and the tail: what a client gets must not depend on how far the settler has come.</summary>
public sealed class JoinedReadTests : IDisposable
{
    private const int Batches = 12;
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(3);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(0, 1 << 20)]
    [InlineData(5, 1 << 20)]
    [InlineData(12, 1 << 20)]
    [InlineData(5, 300)]
    [InlineData(12, 300)]
    public async Task A_read_has_all_batches_that_fit_wherever_they_lie(int settled, int segmentBytes)
    {
        var store = Open(threads: false);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = segmentBytes });
        var batches = Enumerable.Range(0, Batches).Select(i => TestBatches.Batch(2, fill: (byte)i)).ToArray();
        for (var i = 0; i < Batches; i++)
        {
            log.Append(batches[i], Epoch);
            store.FlushOnce();
            if (i == settled - 1)
            {
                store.SettleOnce();
            }
        }

        Assert.Equal(2 * settled, log.TailStartOffset.Value);
        var size = batches[0].Length;
        for (var first = 0; first < Batches; first++)
        {
            for (var fit = 0; fit <= Batches; fit++)
            {
                for (var last = first + 1; last <= Batches; last++)
                {
                    var expected = Math.Max(1, Math.Min(fit, last - first));
                    Assert.Equal(Enumerable.Range(2 * first, 2 * expected).Where(o => o % 2 == 0), BasesOf(log, 2 * first, 2 * last, (fit * size) + (size / 2)));
                }
            }
        }

        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_read_beside_the_settler_has_all_batches()
    {
        var store = Open(threads: true);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 2000 });
        for (var i = 0; i < 2000; i++)
        {
            log.Append(TestBatches.Batch(2), Epoch);
            var from = Math.Max(0, (2 * i) - 20);
            Assert.Equal(Enumerable.Range(from, (2 * i) + 2 - from).Where(o => o % 2 == 0), BasesOf(log, from, (2 * i) + 2, 1 << 20));
        }

        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_read_ends_before_a_segment_that_cannot_be_read()
    {
        var store = Open(threads: false);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 300 });
        for (var i = 0; i < Batches; i++)
        {
            log.Append(TestBatches.Batch(2), Epoch);
        }

        store.FlushOnce();
        store.CheckpointOnce();
        var segments = Directory.GetFiles(_folder, "*.log", SearchOption.AllDirectories).Order(StringComparer.Ordinal).ToList();
        var second = int.Parse(Path.GetFileNameWithoutExtension(segments[1]), CultureInfo.InvariantCulture);
        // Not used since the last sweep, so the next one closes the files.
        store.CloseIdleFilesOnce();
        store.CloseIdleFilesOnce();
        File.Delete(segments[1]);

        Assert.Equal(Enumerable.Range(0, second).Where(o => o % 2 == 0), BasesOf(log, 0, 2 * Batches, 1 << 20));
        Assert.Equal(LogFault.Fenced, log.Read(new Offset(second), log.EndOffset, 1 << 20, atLeastOneBatch: true).Fault);
        Assert.Contains(segments[1], log.FenceReason, StringComparison.Ordinal);
        await store.DisposeAsync();
    }

    private static IEnumerable<int> BasesOf(IPartitionLog log, int from, int upTo, int maxBytes)
    {
        var read = log.Read(new Offset(from), new Offset(upTo), maxBytes, atLeastOneBatch: true);
        Assert.Equal(LogFault.None, read.Fault);
        using var records = read.Records!;
        var bytes = new ArrayBufferWriter<byte>();
        // In odd pieces, and with memory given back in between, as for a slow client.
        while (bytes.WrittenCount < records.Length)
        {
            records.CopyTo(bytes, bytes.WrittenCount, Math.Min(101, records.Length - bytes.WrittenCount));
            if (bytes.WrittenCount % 3 == 0)
            {
                records.ReleaseMemory();
            }
        }

        var bases = new List<int>();
        foreach (var batch in new RecordBatchReader(bytes.WrittenMemory))
        {
            Assert.True(RecordBatchHeader.TryRead(batch.Span, out var header));
            Assert.Equal(header.Crc, Crc32C.Compute(batch.Span[RecordBatchHeader.CrcCoverageStart..]));
            bases.Add((int)header.BaseOffset.Value);
        }

        Assert.Equal(bases[^1] + 2, read.NextOffset.Value);
        return bases;
    }

    private LogStore Open(bool threads)
    {
        var options = new LogStoreOptions { DataDir = _folder, Threads = threads, MinFreeBytes = 0, JournalFileBytes = 8 << 20 };
        return LogStore.Open(OsFiles.Instance, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
    }
}
