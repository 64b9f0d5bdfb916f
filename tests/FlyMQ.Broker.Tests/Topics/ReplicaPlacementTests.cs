using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Broker.Tests.Topics;

public sealed class ReplicaPlacementTests
{
    /// <summary>Each partition had an array of its own, so a waiting request of 281 bytes kept 320 KB.</summary>
    [Fact]
    public async Task Partitions_go_round_the_brokers_and_share_their_lists_of_replicas()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        for (var node = 1; node <= 3; node++)
        {
            await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), node, Guid.NewGuid(), [], null, StartFenced: false));
        }

        var placed = ReplicaPlacement.Place(metadata.Image, firstPartition: 1, partitions: 7, replicationFactor: 2)!.Value;

        Assert.Equal(["2 3", "3 1", "1 3", "2 1", "3 2", "1 2", "2 3"], placed.Select(replicas => string.Join(' ', replicas)));
        Assert.True(placed[0] == placed[6]);
    }

    [Fact]
    public async Task Replicas_go_to_different_racks_and_to_fenced_brokers_only_for_want_of_others()
    {
        var metadata = new InMemoryMetadataQuorum(1);
        foreach (var (node, rack) in new[] { (1, "a"), (2, "a"), (3, "b"), (4, "c") })
        {
            await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), node, Guid.NewGuid(), [], rack, StartFenced: node == 4));
        }

        string[] Place(int replicas) => [.. ReplicaPlacement.Place(metadata.Image, 0, partitions: 3, replicas)!.Value.Select(r => string.Join(' ', r))];

        Assert.Equal(["1 3", "2 3", "3 1"], Place(2));
        Assert.Equal("1 3 4 2", Place(4)[0]);
        Assert.Null(ReplicaPlacement.Place(metadata.Image, 0, partitions: 1, replicationFactor: 5));
    }
}
