using System.Collections.Immutable;
using FlyMQ.Admin.Routes;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>One partition on nodes 1 and 2, which both have to be in sync.</summary>
public sealed class PartitionProblemsTests
{
    private ClusterImage _image = ClusterImage.Empty;

    public PartitionProblemsTests()
    {
        Apply(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.Latest));
        Register(1);
        Register(2);
        var topic = new NewTopic(
            Guid.NewGuid(),
            "orders",
            false,
            [
                [1, 2],
            ],
            ImmutableSortedDictionary<string, string>.Empty
        );
        Apply(new CreateTopics(Guid.NewGuid(), [topic]));
    }

    private IEnumerable<string> Problems =>
        PartitionProblems.Of(_image, _ => 2).Select(p => $"{p.Reason}: {p.Message}");

    [Fact]
    public void A_partition_that_refuses_records_is_named_with_the_node_that_it_lacks()
    {
        Assert.Empty(Problems);

        Fence(2);

        Assert.Equal(
            [
                "partitions_under_min_isr: 1 partition refuses acks=all. orders-0 has fewer replicas in sync than min.insync.replicas, and lacks node 2.",
            ],
            Problems
        );
    }

    [Fact]
    public void An_offline_partition_says_why_a_running_replica_does_not_lead()
    {
        Fence(1);
        Fence(2);
        Assert.Equal(["partitions_offline: 1 partition has no leader. orders-0 waits for node 1 or 2."], Problems);

        Register(1, hasCrashed: true);

        Assert.Contains(
            "orders-0 waits for node 2, because the log on node 1 may lack records",
            Assert.Single(Problems)
        );
    }

    private void Register(int node, bool hasCrashed = false) =>
        Apply(
            new RegisterBroker(Guid.NewGuid(), node, Guid.NewGuid(), [], Rack: null, StartFenced: false)
            {
                MinInSyncReplicas = 2,
                MayHaveLostRecords = hasCrashed,
            }
        );

    private void Fence(int node) =>
        Apply(new ChangeBrokerState(Guid.NewGuid(), node, _image.Brokers[node].Epoch, true, false));

    private void Apply(MetadataCommand command) => _image = MetadataStateMachine.Apply(_image, command).Image;
}
