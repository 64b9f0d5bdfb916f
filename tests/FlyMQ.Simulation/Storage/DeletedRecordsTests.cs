using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Storage;

/// <summary>Deleted records tell how far their producers had come. A producer that is judged by an outdated sequence is refused for ever.</summary>
public class DeletedRecordsTests
{
    private const int Deleted = 6;
    private static readonly TopicIdPartition Orders = new(new Guid(1, 2, 3, new byte[8]), 0);
    private static readonly LogConfig OneBatchASegment = LogConfig.Default with { SegmentBytes = 1 };

    [Fact]
    public async Task Producers_are_read_from_a_log_without_holes_when_a_power_loss_undoes_some_deletions_of_its_segments()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var disk = new SimulatedDisk(new Random(seed));
            var (store, log) = await WithDeletedRecords(disk);
            // The snapshot that covers the deleted records is of a batch that is not settled yet.
            Append(log);
            log.TakeProducerSnapshot(log.EndOffset, [new ProducerSnapshotEntry(1, 0, 0, new Offset(Deleted), 0, 5, 0, new Offset(-1))]);
            Assert.True(store.BeginCheckpointOnce());
            // The checkpoint under way does not say yet that no producer is known here.
            log.TakeProducerSnapshot(log.EndOffset, []);
            store.FlushCheckpointOnce();
            store.EndCheckpointOnce();
            disk.LosePower();
            RequireNoHoles(Open(disk), $"seed {seed}");
        }
    }

    [Fact]
    public async Task Deleted_records_stay_until_there_is_a_partition_that_has_read_its_producers()
    {
        var disk = new SimulatedDisk(new Random(1));
        await WithDeletedRecords(disk);
        disk.Kill();
        var store = Open(disk);
        Append(store.Find(Orders)!);
        store.FlushOnce();
        store.CheckpointOnce();
        Assert.Equal(Offset.Zero, RequireNoHoles(store, "after the checkpoint"));
    }

    private static async Task<(LogStore Store, IPartitionLog Log)> WithDeletedRecords(SimulatedDisk disk)
    {
        var store = Open(disk);
        var log = await store.CreateAsync(Orders, "orders", OneBatchASegment);
        for (var i = 0; i <= Deleted; i++)
        {
            Append(log);
        }

        store.FlushOnce();
        store.CheckpointOnce();
        await log.AdvanceStartOffsetAsync(new Offset(Deleted));
        return (store, log);
    }

    private static Offset RequireNoHoles(LogStore store, string when)
    {
        var log = store.Find(Orders)!;
        var known = log.RecoverProducers(recovered => recovered with { Batches = [.. recovered.Batches] });
        var expected = Enumerable.Range((int)known.Offset.Value, (int)(log.EndOffset - known.Offset)).Select(offset => new Offset(offset));
        var found = known.Batches.Select(batch => batch.BaseOffset).ToList();
        Assert.True(expected.SequenceEqual(found), $"{when}: producers are read from {known.Offset} on, from the batches {string.Join(' ', found)}; the log ends at {log.EndOffset}.");
        return known.Offset;
    }

    private static void Append(IPartitionLog log)
    {
        using var builder = new RecordBatchBuilder();
        builder.Append(1000, [1], new byte[100]);
        var bytes = builder.Build().ToArray();
        RecordBatchHeader.TryRead(bytes, out var header);
        Assert.Equal(LogFault.None, log.Append(new ReadOnlySequence<byte>(bytes), header, log.EndOffset, new LeaderEpoch(1)).Fault);
    }

    private static LogStore Open(SimulatedDisk disk) => LogStore.Open(
        disk, new LogStoreOptions { DataDir = "/data", NewSecret = disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 1 << 16, JournalBytes = 1 << 18 }, _ => OneBatchASegment, TimeProvider.System,
        NullLogger.Instance);
}
