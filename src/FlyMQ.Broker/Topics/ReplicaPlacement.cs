using System.Collections.Immutable;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.Topics;

/// <summary>
/// Assigns the replicas of new partitions to brokers. Pure. Leaders go round the brokers, and a partition's replicas go to different racks as long as there are any.
/// Fenced brokers get replicas only if there are too few active ones, so that topics can be created while a node is down. Cordoned brokers get none.
/// </summary>
public static class ReplicaPlacement
{
    /// <param name="firstPartition">The number of partitions that were placed before, in all topics. The round goes on from there.</param>
    /// <param name="isInternal">Groups or transactions wait for the topic, so it takes cordoned brokers if there are too few others.</param>
    /// <returns>Null when no broker is active, or there are fewer than replicas.</returns>
    public static ImmutableArray<ImmutableArray<int>>? Place(ClusterImage image, int firstPartition, int partitions, int replicationFactor, bool isInternal = false) =>
        Place([.. image.Brokers.Values.Where(b => !Cordons.Has(image, b.Id))], firstPartition, partitions, replicationFactor)
        ?? (isInternal ? Place([.. image.Brokers.Values], firstPartition, partitions, replicationFactor) : null);

    private static ImmutableArray<ImmutableArray<int>>? Place(BrokerImage[] takers, int firstPartition, int partitions, int replicationFactor)
    {
        var brokers = Array.FindAll(takers, b => b.IsActive);
        if (brokers.Length == 0 || replicationFactor > takers.Length)
        {
            return null;
        }

        brokers = brokers.Length >= replicationFactor ? brokers : takers;
        // Partitions share their lists. A request of a hundred bytes can ask for thousands, and its command may wait with many others.
        var lists = new ImmutableArray<int>[brokers.Length * Math.Max(1, brokers.Length - 1)];
        return [.. Enumerable.Range(firstPartition, partitions).Select(p => p % lists.Length).Select(turn => lists[turn].IsDefault ? lists[turn] = Replicas(brokers, turn, replicationFactor) : lists[turn])];
    }

    // Each round has other followers first, so that the leaderships of a failed broker go to all others.
    private static ImmutableArray<int> Replicas(BrokerImage[] brokers, int turn, int count)
    {
        var (round, leader) = Math.DivRem(turn, brokers.Length);
        List<BrokerImage> chosen = [brokers[leader]];
        List<BrokerImage> others = [.. Enumerable.Range(0, brokers.Length - 1).Select(i => brokers[(leader + 1 + ((round + i) % (brokers.Length - 1))) % brokers.Length])];
        while (chosen.Count < count)
        {
            chosen.Add(others.MinBy(other => chosen.Count(b => b.Rack == other.Rack))!);
            others.Remove(chosen[^1]);
        }

        return [.. chosen.Select(b => b.Id)];
    }
}
