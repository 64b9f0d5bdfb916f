using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Fetching;

/// <summary>A consumer's rack, in which the cluster has a node.</summary>
/// <param name="IsHere">This node is in it.</param>
public readonly record struct ClientRack(string Name, bool IsHere);

/// <summary>Finds the replica in a consumer's rack (KIP-392). Any thread.</summary>
public sealed class RackReplicas(int nodeId, IMetadataQuorum metadata)
{
    /// <returns>Null if the consumer fetches from leaders only.</returns>
    public ClientRack? RackOf(string rackId)
    {
        if (rackId.Length == 0)
        {
            return null;
        }

        var image = metadata.Image;
        foreach (var (_, broker) in image.Brokers)
        {
            if (broker.Rack == rackId)
            {
                return new ClientRack(broker.Rack, IsHere: image.BrokerOrNull(nodeId)?.Rack == rackId);
            }
        }

        return null;
    }

    /// <summary>The follower to which this node, as the leader, sends a consumer; null to serve it here.</summary>
    public int? FollowerFor(Partition partition, string rack, string listener, Offset from)
    {
        var image = metadata.Image;
        foreach (var replica in image.PartitionOrNull(partition.Id)?.Target ?? [])
        {
            if (
                image.BrokerOrNull(replica) is { IsActive: true } broker
                && broker.Rack == rack
                && broker.EndpointOf(listener) is not null
                && partition.CanFollowerServe(replica, from)
            )
            {
                return replica;
            }
        }

        return null;
    }
}
