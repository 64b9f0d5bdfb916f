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

        var placed = ReplicaPlacement.Place(metadata.Image, firstPartition: 1, partitions: 4, replicationFactor: 2)!.Value;

        Assert.Equal(["2 3", "3 1", "1 2", "2 3"], placed.Select(replicas => string.Join(' ', replicas)));
        Assert.True(placed[0] == placed[3]);
    }
}
