using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;

namespace FlyMQ.Admin.Balancing;

/// <summary>Says what would stop working without a node. Pure.</summary>
internal static class StopRules
{
    private const int NamedPartitions = 5;

    /// <param name="working">The nodes that answer and serve. The in-sync sets may not show a death yet.</param>
    public static List<StopObstacle> Obstacles(
        int node,
        IReadOnlyList<int> voters,
        IReadOnlySet<int> working,
        IEnumerable<(string Name, PartitionImage Partition, int MinInSync)> partitions
    )
    {
        bool Stays(int other) => other != node && working.Contains(other);

        List<StopObstacle> obstacles = [];
        if (voters.Contains(node) && voters.Count(Stays) <= voters.Count / 2)
        {
            var away = string.Join(", ", voters.Where(voter => voter != node && !Stays(voter)));
            obstacles.Add(
                new(
                    "quorum",
                    voters.Count == 1
                        ? "It is the only voter."
                        : $"The metadata quorum would lack a majority. Voters that are not up: {away}."
                )
            );
        }

        List<string> last = [],
            scarce = [],
            tight = [];
        foreach (var (name, partition, minInSync) in partitions.Where(p => p.Partition.Isr.Contains(node)))
        {
            var left = partition.Isr.Count(Stays);
            if (left < Math.Min(minInSync, partition.ReplicationFactor))
            {
                (
                    left == 0 ? last
                    : minInSync < partition.ReplicationFactor ? scarce
                    : tight
                ).Add(name);
            }
        }

        if (last.Count > 0)
        {
            obstacles.Add(new("last_copy", $"It has the only replica in sync of {Some(last)}."));
        }

        if (scarce.Count > 0)
        {
            obstacles.Add(
                new("min_insync_replicas", $"Fewer than min.insync.replicas would be in sync for {Some(scarce)}.")
            );
        }

        if (tight.Count > 0)
        {
            obstacles.Add(
                new(
                    "min_insync_replicas",
                    $"min.insync.replicas needs every replica of {Some(tight)}, so waiting does not help. Add a replica, or lower it."
                )
            );
        }

        return obstacles;
    }

    private static string Some(List<string> names) =>
        string.Join(", ", names.Order(StringComparer.Ordinal).Take(NamedPartitions))
        + (names.Count > NamedPartitions ? $" and {names.Count - NamedPartitions} more" : "");
}
