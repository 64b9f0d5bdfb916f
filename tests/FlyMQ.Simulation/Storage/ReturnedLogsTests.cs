using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Storage;

/// <summary>Logs that were set aside, came back, and take records while the settler and a checkpoint work on them.</summary>
public class ReturnedLogsTests
{
    private static readonly TopicIdPartition Orders = new(new Guid(1, 2, 3, new byte[8]), 0);
    private static readonly LeaderEpoch Epoch = new(1);

    private readonly SimulatedDisk _disk = new(new Random(1));
    private long _next;

    [Fact]
    public async Task Records_that_are_settled_during_the_first_flush_of_a_returned_log_survive_a_power_failure()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Append(store, log);
        await store.SetAsideAsync([Orders]);
        log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Assert.True(store.BeginCheckpointOnce());
        _disk.WhileFlushing = path =>
        {
            if (path.EndsWith(".log", StringComparison.Ordinal))
            {
                _disk.WhileFlushing = null;
                Append(store, log);
                store.SettleOnce();
            }
        };
        store.FlushCheckpointOnce();
        store.EndCheckpointOnce();
        Assert.Equal(2, _next);
        store.CheckpointOnce();
        _disk.LosePower();
        RequireAll(Open());
    }

    [Fact]
    public async Task A_log_that_was_set_aside_changes_nothing_about_the_one_that_came_back_for_it()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Append(store, log);
        _next += 5;
        Append(store, log);
        store.SettleOnce();
        // A start between offsets without records: the log waits for its records to be counted.
        await log.AdvanceStartOffsetAsync(new Offset(3));
        await store.SetAsideAsync([Orders]);
        log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Append(store, log);
        store.SettleOnce();
        while (store.CountRecordsOnce())
        {
        }

        store.CheckpointOnce();
        Assert.Null(store.Failure);
        _disk.Kill();
        RequireAll(Open());
    }

    private void RequireAll(LogStore store)
    {
        var log = store.Find(Orders)!;
        Assert.Null(log.FenceReason);
        Assert.Equal(new Offset(_next), log.EndOffset);
    }

    private void Append(LogStore store, IPartitionLog log)
    {
        using var builder = new RecordBatchBuilder();
        builder.Append(1000, [1], new byte[100]);
        var bytes = builder.Build().ToArray();
        RecordBatchHeader.TryRead(bytes, out var header);
        Assert.Equal(LogFault.None, log.Append(new ReadOnlySequence<byte>(bytes), header, new Offset(_next++), Epoch).Fault);
        store.FlushOnce();
    }

    private LogStore Open() => LogStore.Open(
        _disk, new LogStoreOptions { DataDir = "/data", NewSecret = _disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 1 << 16, JournalBytes = 1 << 18 }, _ => LogConfig.Default, TimeProvider.System,
        NullLogger.Instance);
}
