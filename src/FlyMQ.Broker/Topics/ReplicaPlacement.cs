using System.Collections.Immutable;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.Topics;

/// <summary>Assigns the replicas of new partitions to brokers. Pure: round robin over the active brokers, each partition one further.</summary>
internal static class ReplicaPlacement
{
    /// <returns>Null when no broker is active, or fewer than there are replicas.</returns>
    public static ImmutableArray<ImmutableArray<int>>? Place(ClusterImage image, int firstPartition, int partitions, int replicationFactor)
    {
        int[] brokers = [.. image.Brokers.Values.Where(b => b.IsActive).Select(b => b.Id)];
        if (brokers.Length == 0 || replicationFactor > brokers.Length)
        {
            return null;
        }

        // Partitions share their lists. A request of a hundred bytes can ask for thousands, and its command may wait with many others.
        var lists = brokers.Select((_, first) => Enumerable.Range(first, replicationFactor).Select(r => brokers[r % brokers.Length]).ToImmutableArray()).ToArray();
        return [.. Enumerable.Range(firstPartition, partitions).Select(p => lists[p % brokers.Length])];
    }
}
