using FlyMQ.Broker.Coordinators;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>A shard whose partition moves to another node and back.</summary>
public class MovedShardTests
{
    [Fact]
    public async Task A_commit_that_awaits_followers_fails_when_its_node_turns_follower()
    {
        await using var scene = new ShardScene();
        scene.Partition.Assign(LedBy(1, epoch: 1));
        scene.Lead();
        await scene.LoadedAsync();
        var commit = scene.CommitAsync("g", 7);
        await Until.TrueAsync(() => Task.FromResult(scene.Log.FlushedOffset > Offset.Zero), "the flush");

        scene.Partition.Assign(LedBy(2, epoch: 2));

        Assert.Equal(ErrorCode.NotCoordinator, await commit);
    }

    [Fact]
    public async Task A_wait_that_begins_after_a_later_leadership_has_passed_its_offset_fails()
    {
        await using var scene = new ShardScene { Flushes = false };
        scene.Partition.Assign(LedBy(1, epoch: 1));
        var log = new ShardLog(
            scene.Partition,
            new LeaderEpoch(1),
            TimeProvider.System,
            new CoordinatorEvents(NullLogger.Instance)
        );
        using var builder = new RecordBatchBuilder();
        var batch = new EncodedBatch(builder.Append(1000, new byte[4], new byte[4]).Build(), First: 0, Count: 1);
        Assert.Equal(ErrorCode.None, log.Append(batch));

        scene.Partition.Assign(LedBy(2, epoch: 2));
        scene.Partition.Assign(LedBy(1, epoch: 3) with { Isr = [1] });
        scene.Log.Flush();

        Assert.Equal(log.Required, scene.Partition.View.HighWatermark);
        Assert.Equal(
            ErrorCode.NotCoordinator,
            CoordinatorErrors.ToClient(await log.CommittedAsync(TimeSpan.FromMinutes(1)))
        );
        Assert.Equal(ErrorCode.NotCoordinator, CoordinatorErrors.ToClient(log.Append(batch)));
    }

    [Fact]
    public async Task An_owner_whose_leadership_ends_during_its_load_answers_nothing_and_the_next_one_loads_anew()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("g", 1));
        var loads = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var goOn = new ManualResetEventSlim();
        var shards = 0;
        scene.Lead(newShard: () =>
        {
            // The first is the owner's empty one.
            if (++shards == 2 && loads.TrySetResult())
            {
                goOn.Wait(TimeSpan.FromMinutes(1));
            }

            return new GroupShard(new GroupOptions(), Guid.NewGuid);
        });
        await loads.Task.WaitAsync(TimeSpan.FromMinutes(1));
        var ofFormerOwner = scene.CommitAsync("g", 2);

        scene.Resign();
        scene.Lead();
        goOn.Set();

        Assert.Contains(
            await ofFormerOwner,
            (ErrorCode[])[ErrorCode.NotCoordinator, ErrorCode.CoordinatorLoadInProgress]
        );
        await scene.LoadedAsync();
        Assert.Equal(1, await scene.CommittedAsync("g"));
    }

    private static ReplicaAssignment LedBy(int leader, int epoch) =>
        new(Self: 1, leader, new LeaderEpoch(epoch), PartitionEpoch: epoch, [1, 2, 3], Isr: [1, 2, 3], Eligible: []);
}
