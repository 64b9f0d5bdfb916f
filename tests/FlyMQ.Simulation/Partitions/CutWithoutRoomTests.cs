using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Follower;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;
using FlyMQ.Simulation.Storage;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A former leader with a full disk has records that the new leader lacks.</summary>
public sealed class CutWithoutRoomTests
{
    private static readonly LeaderEpoch Epoch = new(2);

    [Fact]
    public async Task Follower_waits_for_room_before_it_cuts_its_log()
    {
        var disk = new SimulatedDisk(new Random(1));
        await using var store = SmallStore.Open(disk);
        var log = await store.CreateAsync(SmallStore.Orders, "orders", LogConfig.Default);
        SmallStore.Append(log, bytes: 3000, fill: 1);
        store.FlushOnce();
        var common = SmallStore.BytesOf(log);
        SmallStore.Append(log, bytes: 3000, fill: 2);
        store.FlushOnce();
        var partition = new Partition(
            log,
            new PartitionRules(),
            new ProducerOptions(),
            TimeProvider.System,
            NullLogger.Instance
        );
        partition.Assign(new ReplicaAssignment(1, Leader: 2, Epoch, 1, [1, 2, 3], [2, 3], []));
        var fetcher = new ReplicaFetcher(store, (_, _) => Assert.Fail("The log is sound."));
        fetcher.Follow(partition, Epoch);

        disk.Capacity = disk.UsedBytes;
        FetchDiverging(fetcher);
        Assert.Equal((null, new Offset(2)), (store.Failure, log.EndOffset));

        disk.Capacity = long.MaxValue;
        FetchDiverging(fetcher);
        Assert.Null(store.Failure);
        Assert.Equal(common, SmallStore.BytesOf(log));
    }

    private static void FetchDiverging(ReplicaFetcher fetcher)
    {
        fetcher.WriteFetch(new ArrayBufferWriter<byte>(), brokerEpoch: 1);
        var answer = new ArrayBufferWriter<byte>();
        new ReplicaAnswer(SmallStore.Orders, ReplicaAnswerKind.Diverging, Epoch, new Offset(1), Epoch: new(1)).Write(
            answer
        );
        fetcher.Apply(answer.WrittenMemory);
    }
}
