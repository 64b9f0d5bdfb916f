using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Storage;

public class HandleShortageTests
{
    private const int Logs = 40;
    private static readonly LeaderEpoch Epoch = new(1);

    [Fact]
    public async Task Records_survive_a_power_failure_when_the_checkpoint_before_theirs_could_not_begin()
    {
        var disk = new SimulatedDisk(new Random(1));
        var store = Open(disk);
        var returned = await store.CreateAsync(Id(0), "returned", LogConfig.Default);
        Append(returned);
        store.FlushOnce();
        await store.SetAsideAsync([returned.Id]);
        for (var i = 1; i <= Logs; i++)
        {
            Append(await store.CreateAsync(Id(i), $"orders-{i}", LogConfig.Default));
        }

        store.FlushOnce();
        store.SettleOnce();
        // This log has begun another segment. The checkpoint has to open the file of the one before, to complete its indexes, after it has looked at the others.
        Append(await store.CreateAsync(returned.Id, returned.Topic, LogConfig.Default with { SegmentBytes = 1 }));
        store.FlushOnce();
        store.SettleOnce();
        disk.MaxHandles = disk.OpenHandles;
        Assert.Throws<TooManyOpenFilesException>(store.CheckpointOnce);
        disk.MaxHandles = int.MaxValue;
        store.CheckpointOnce();
        Assert.Null(store.Failure);
        disk.LosePower();
        var found = Open(disk).Logs;
        Assert.Equal(Logs + 1, found.Count);
        Assert.All(found, log => Assert.Equal((null, new Offset(log.Id == returned.Id ? 2 : 1)), (log.FenceReason, log.EndOffset)));
    }

    private static TopicIdPartition Id(int number) => new(new Guid(number + 1, 0, 0, new byte[8]), 0);

    private static void Append(IPartitionLog log)
    {
        using var builder = new RecordBatchBuilder();
        builder.Append(1000, [1], new byte[100]);
        var bytes = builder.Build().ToArray();
        RecordBatchHeader.TryRead(bytes, out var header);
        Assert.Equal(LogFault.None, log.Append(new ReadOnlySequence<byte>(bytes), header, log.EndOffset, Epoch).Fault);
    }

    private static LogStore Open(SimulatedDisk disk) => LogStore.Open(
        disk, new LogStoreOptions { DataDir = "/data", NewSecret = disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 1 << 16, JournalBytes = 1 << 18, FlushedTogether = int.MaxValue }, _ => LogConfig.Default, TimeProvider.System,
        NullLogger.Instance);
}
