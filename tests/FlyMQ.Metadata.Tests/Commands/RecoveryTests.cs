using FlyMQ.Metadata.Commands;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests.Commands;

/// <summary>Voter 1 and observer 4 are left, and the voters 2 and 3 come back empty.</summary>
public sealed class RecoveryTests
{
    [Theory]
    [InlineData(new[] { 2, 1, 3 }, new[] { 2, 1, 3 }, "1 leads 2,1,3 with 1")]
    [InlineData(new[] { 2, 1, 3 }, new[] { 2, 3 }, "1 leads 2,1,3 with 1")]
    [InlineData(new[] { 1, 2, 4 }, new[] { 2, 4 }, "4 leads 1,2,4 with 4")]
    [InlineData(new[] { 1, 2, 4 }, new[] { 1, 2, 4 }, "4 leads 1,2,4 with 4")]
    [InlineData(new[] { 1, 2, 4 }, new[] { 1, 2 }, "1 leads 1,2,4 with 1")]
    [InlineData(new[] { 2, 3 }, new[] { 2, 3 }, "1 leads 1,3 with 1")]
    [InlineData(new[] { 3 }, new[] { 3 }, "1 leads 1 with 1")]
    public void The_best_surviving_replica_leads_in_an_epoch_that_no_client_has_seen(
        int[] replicas,
        int[] isr,
        string expected
    )
    {
        var edit = new ImageEdit(ClusterImage.Empty);
        int[] nodes = [2, 3, 1, 4];
        var folders = nodes.ToDictionary(node => node, _ => Guid.NewGuid());
        RegisterAll();
        var before = new PartitionImage(isr[0], new LeaderEpoch(7), 9, [.. replicas], [.. isr]);
        edit.Put(new TopicImage(Guid.NewGuid(), "t", false, [before], edit.Image.ConfigsOf(ConfigResource.AllBrokers)));

        new RecoverCluster(Guid.NewGuid(), 1, [2, 3], Alone: false).Apply(edit);
        (folders[2], folders[3]) = (Guid.NewGuid(), Guid.NewGuid());
        RegisterAll();

        var after = edit.Image.Topics["t"].Partitions[0];
        Assert.Equal(
            expected,
            $"{after.Leader} leads {string.Join(',', after.Replicas)} with {string.Join(',', after.Isr)}"
        );
        Assert.True(after.LeaderEpoch.Value > 1000 && edit.Image.NextProducerId > 1_000_000);

        void RegisterAll() =>
            Array.ForEach(nodes, node =>
                new RegisterBroker(Guid.NewGuid(), node, Guid.NewGuid(), [], null, StartFenced: false)
                {
                    DirectoryId = folders[node],
                    MinInSyncReplicas = 2,
                }.Apply(edit)
            );
    }
}
