using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Offsets that no record has: compaction leaves them, and followers of a compacted log get them.</summary>
public sealed class GapTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private static readonly long[] Bases = [5, 6, 20, 21, 22, 50, 51, 90];
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(1 << 20)]
    [InlineData(200)]
    public async Task A_read_from_an_offset_without_a_record_returns_the_next_batch_wherever_it_is(int segmentBytes)
    {
        // A segment for two batches: then some end before the next one begins.
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = segmentBytes });
        foreach (var baseOffset in Bases)
        {
            Append(log, baseOffset);
        }

        store.FlushOnce();
        Verify(log);
        store.SettleOnce();
        Assert.Equal(log.EndOffset, log.TailStartOffset);
        Verify(log);

        // Some records are in segments and some in the tail, with a gap between the two.
        Append(log, 120);
        store.FlushOnce();
        Assert.Equal(120, First(log, 100));
        await store.DisposeAsync();

        store = Open();
        log = store.Find(Orders)!;
        Assert.Null(log.FenceReason);
        Assert.Equal(121, log.EndOffset.Value);
        Verify(log);
        Assert.Equal(120, First(log, 100));
        Assert.Equal(9, log.RecordCount);
        await store.DisposeAsync();

        store = Open();
        Verify(store.Find(Orders)!);
        await store.DisposeAsync();
    }

    private static void Verify(IPartitionLog log)
    {
        for (var from = log.StartOffset.Value; from <= Bases[^1]; from++)
        {
            Assert.Equal(Bases.First(b => b >= from), First(log, from));
            Assert.NotNull(log.Locate(new Offset(from), mayReadFiles: true));
        }
    }

    private static long First(IPartitionLog log, long from)
    {
        var read = log.Read(new Offset(from), log.EndOffset, 1, atLeastOneBatch: true);
        Assert.True(read is { Fault: LogFault.None, Records: not null }, $"{read.Fault}: nothing is read from {from}.");
        using var records = read.Records;
        var bytes = new ArrayBufferWriter<byte>();
        records.CopyTo(bytes);
        Assert.True(RecordBatchHeader.TryRead(bytes.WrittenSpan, out var header));
        Assert.True(read.NextOffset >= header.NextOffset);
        return header.BaseOffset.Value;
    }

    private static void Append(IPartitionLog log, long baseOffset)
    {
        var batch = TestBatches.Batch(1);
        RecordBatchHeader.TryRead(batch, out var header);
        Assert.Equal(LogFault.None, log.Append(new ReadOnlySequence<byte>(batch), header, new Offset(baseOffset), Epoch).Fault);
    }

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
}
