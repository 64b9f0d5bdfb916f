using System.Collections.Immutable;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

/// <summary>DeleteRecords on a leader whose followers are away.</summary>
public sealed class ReplicatedDeletionTests
{
    private readonly Scene _scene = new(new PartitionRules { MinInSyncReplicas = 2 });

    [Fact]
    public async Task New_leader_has_the_client_ask_again_for_records_that_its_predecessor_may_have_committed()
    {
        Lead(partitionEpoch: 1, isr: [1, 2], eligible: []);
        _scene.Appended(Scene.Batch(records: 3));
        _scene.Log.Flush();
        Lead(partitionEpoch: 2, isr: [1, 2], eligible: [], leaderEpoch: 3);

        Assert.Equal(ErrorCode.LeaderNotAvailable, (await _scene.Partition.DeleteRecordsAsync(new Offset(3))).Error);
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await _scene.Partition.DeleteRecordsAsync(new Offset(4))).Error);
    }

    [Fact]
    public async Task Deletion_is_not_acknowledged_while_an_eligible_replica_could_bring_the_records_back()
    {
        _scene.Appended(Scene.Batch(records: 3), new AppendOptions(1));
        _scene.Log.Flush();
        Lead(partitionEpoch: 1, isr: [1], eligible: [2]);
        Assert.Equal(ErrorCode.None, (await _scene.Partition.DeleteRecordsAsync(new Offset(2))).Error);

        var deletion = _scene.Partition.WaitForDeletionAsync(new Offset(2), 30_000, CancellationToken.None).AsTask();
        Assert.False(deletion.IsCompleted);
        Lead(partitionEpoch: 2, isr: [1], eligible: []);
        Assert.Equal(ErrorCode.None, await deletion);
    }

    private void Lead(int partitionEpoch, ImmutableArray<int> isr, ImmutableArray<int> eligible, int leaderEpoch = 2) =>
        _scene.Partition.Assign(
            new ReplicaAssignment(1, 1, new LeaderEpoch(leaderEpoch), partitionEpoch, [1, 2, 3], isr, eligible)
        );
}
