using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>A batch in a segment is damaged. If the segment's indexes are lost as well, new ones would have to be built from it.</summary>
public sealed class DamagedSegmentTests : IDisposable
{
    private const int Settled = 20, DamagedBatch = 7;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0), Payments = new(new Guid("00000000-0000-4000-8000-00000000abce"), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private static readonly int BatchBytes = TestBatches.Batch(1, valueBytes: 1000).Length;
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-damage-").FullName;

    private string LogFile => Path.Combine(_folder, "topics", "orders-0", "00000000000000000000.log");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <param name="work">What the settler does when it meets the damage.</param>
    [Theory, InlineData("append"), InlineData("replay"), InlineData("checkpoint"), InlineData("truncate")]
    public async Task Log_with_a_damaged_batch_and_no_index_is_fenced_for_good_and_other_logs_go_on(string work)
    {
        var store = Open();
        await store.CreateAsync(Orders, "orders", LogConfig.Default);
        await store.CreateAsync(Payments, "payments", LogConfig.Default);
        Append(store, Orders, Settled);
        store.CheckpointOnce();
        switch (work)
        {
            case "append":
                await store.CloseCleanlyAsync(default);
                break;
            case "replay":
                Append(store, Orders, 1);
                break;
            case "truncate":
                // A truncation that a crash interrupted is repeated at the start.
                var end = new Offset(Settled - 1);
                store.Journal.Append(JournalRecordKind.Truncate, Orders, LeaderEpoch.None, end, ReadOnlySequence<byte>.Empty, log: null, end);
                store.FlushOnce();
                break;
        }

        await store.DisposeAsync();
        DamageBatch();
        // With small segments, the next batch begins another one. The checkpoint after that completes the indexes of the damaged one.
        store = Open(work == "checkpoint" ? LogConfig.Default with { SegmentBytes = BatchBytes } : LogConfig.Default);
        if (work is "append" or "checkpoint")
        {
            Append(store, Orders, 1);
            store.SettleOnce();
            if (work == "checkpoint")
            {
                Assert.Null(store.Find(Orders)!.FenceReason);
                store.CheckpointOnce();
            }
        }

        for (var start = 0; start < 3; start++)
        {
            Assert.Null(store.Failure);
            var orders = store.Find(Orders)!;
            Assert.Equal($"{LogFile} is damaged at byte {DamagedBatch * BatchBytes}.", orders.FenceReason);
            Assert.Equal(LogFault.Fenced, orders.Append(TestBatches.Batch(1), Epoch).Fault);
            // The records before the damage can be read, and so can one that was acknowledged after it.
            long[] readable = work is "append" or "replay" or "checkpoint" ? [0, DamagedBatch - 1, Settled] : [0, DamagedBatch - 1];
            Assert.Equal(readable, readable.Select(offset => FirstAt(orders, offset)));
            Append(store, Payments, 1);
            Assert.Equal(start + 1, store.Find(Payments)!.ReadAll(Offset.Zero).Count);
            store.CheckpointOnce();
            await store.DisposeAsync();
            store = Open();
        }

        await store.DisposeAsync();
    }

    [Fact]
    public async Task Index_of_a_full_segment_leads_to_the_records_behind_a_damaged_batch()
    {
        var config = LogConfig.Default with { SegmentBytes = Settled * BatchBytes, IndexIntervalBytes = 1 };
        var store = Open(config);
        await store.CreateAsync(Orders, "orders", config);
        Append(store, Orders, Settled + 1);
        store.CheckpointOnce();
        await store.DisposeAsync();
        DamageBatch(withIndexes: false);

        store = Open(config);
        var orders = store.Find(Orders)!;
        Assert.Equal(2, orders.SegmentCount);
        Assert.Equal(LogFault.Fenced, orders.Read(new Offset(DamagedBatch), orders.EndOffset, maxBytes: 1, atLeastOneBatch: true).Fault);
        Assert.Equal($"{LogFile} is damaged at byte {DamagedBatch * BatchBytes}.", orders.FenceReason);
        long[] readable = [0, DamagedBatch - 1, DamagedBatch + 1, Settled - 1, Settled];
        Assert.Equal(readable, readable.Select(offset => FirstAt(orders, offset)));
        await store.DisposeAsync();
    }

    private static long FirstAt(IPartitionLog log, long offset)
    {
        var read = log.Read(new Offset(offset), log.EndOffset, maxBytes: 1, atLeastOneBatch: true);
        Assert.Equal(LogFault.None, read.Fault);
        read.Records!.Dispose();
        return read.NextOffset.Value - 1;
    }

    private static void Append(LogStore store, TopicIdPartition id, int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            Assert.Equal(LogFault.None, store.Find(id)!.Append(TestBatches.Batch(1, valueBytes: 1000), Epoch).Fault);
        }

        Assert.True(store.FlushOnce());
    }

    private void DamageBatch(bool withIndexes = true)
    {
        using (var file = File.OpenWrite(LogFile))
        {
            file.Position = DamagedBatch * BatchBytes;
            file.Write(new byte[RecordBatchHeader.Size]);
        }

        if (withIndexes)
        {
            File.Delete(Path.ChangeExtension(LogFile, ".index"));
            File.Delete(Path.ChangeExtension(LogFile, ".timeindex"));
        }
    }

    private LogStore Open(LogConfig? config = null) => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => config ?? LogConfig.Default, TimeProvider.System, NullLogger.Instance);
}
