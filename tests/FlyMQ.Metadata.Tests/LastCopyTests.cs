using FlyMQ.Metadata.Commands;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests;

public sealed class LastCopyTests
{
    [Theory]
    [InlineData(1, 1, new[] { 1 })]
    [InlineData(2, PartitionImage.NoLeader, new int[0])]
    public async Task A_damaged_replica_gives_up_only_while_another_has_all_committed_records(
        int minInSync,
        int leader,
        int[] isr
    )
    {
        var quorum = new InMemoryMetadataQuorum();
        var partition = new TopicIdPartition(Guid.NewGuid(), 0);
        foreach (var id in (int[])[1, 2, 3])
        {
            var registration = new RegisterBroker(Guid.NewGuid(), id, Guid.NewGuid(), [], null, StartFenced: false);
            await quorum.ProposeAsync(registration with { MinInSyncReplicas = minInSync });
        }

        var topic = new NewTopic(
            partition.TopicId,
            "t",
            false,
            [
                [1, 2, 3],
            ],
            ClusterImage.NoConfigs
        );
        await quorum.ProposeAsync(new CreateTopics(Guid.NewGuid(), [topic]));
        foreach (var id in (int[])[2, 3])
        {
            await quorum.ProposeAsync(
                new ChangeBrokerState(Guid.NewGuid(), id, quorum.Image.Brokers[id].Epoch, true, false)
            );
        }

        await quorum.ProposeAsync(new WithdrawReplicas(Guid.NewGuid(), 1, ReplicaTrouble.Damaged, [partition]));

        var after = quorum.Image.PartitionOrNull(partition)!;
        Assert.Equal(leader, after.Leader);
        Assert.Equal(isr, after.Isr);
    }
}
