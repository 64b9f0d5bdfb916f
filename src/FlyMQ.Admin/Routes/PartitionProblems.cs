using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;

namespace FlyMQ.Admin.Routes;

/// <summary>Names the partitions that take no records, and says what the first of them waits for. Pure.</summary>
internal static class PartitionProblems
{
    public static IEnumerable<HealthProblem> Of(ClusterImage image, Func<TopicImage, int> minInSyncOf)
    {
        List<(TopicImage Topic, int Index)> offline = [],
            refusing = [];
        foreach (var topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            var minInSync = minInSyncOf(topic);
            foreach (var (index, partition) in topic.Partitions.Index())
            {
                if (!partition.HasLeader)
                {
                    offline.Add((topic, index));
                }
                else if (partition.Isr.Length < Math.Min(minInSync, partition.ReplicationFactor))
                {
                    refusing.Add((topic, index));
                }
            }
        }

        if (offline is [var first, ..])
        {
            var message =
                $"{Partitions(offline.Count, "has", "have")} no leader. {first.Topic.Name}-{first.Index} "
                + WaitOf(image, first.Topic.Partitions[first.Index]);
            yield return new HealthProblem(null, "partitions_offline", message, Severe: true);
        }

        if (refusing is [var example, ..])
        {
            var partition = example.Topic.Partitions[example.Index];
            var message =
                $"{Partitions(refusing.Count, "refuses", "refuse")} acks=all. {example.Topic.Name}-{example.Index} has fewer replicas in "
                + $"sync than min.insync.replicas, and lacks {Nodes(partition.Replicas.Except(partition.Isr))}.";
            yield return new HealthProblem(null, "partitions_under_min_isr", message, Severe: true);
        }
    }

    /// <summary>What a partition without a leader waits for, as the end of a sentence about it.</summary>
    public static string WaitOf(ClusterImage image, PartitionImage partition)
    {
        var candidates = partition
            .Isr.Union(partition.Eligible)
            .ToLookup(id => image.BrokerOrNull(id) is { IsActive: true });
        return (candidates[false].Any(), candidates[true].Any()) switch
        {
            (false, false) => "has no replica with all records, and needs an unclean election.",
            (false, true) => "compares the logs of its replicas.",
            (true, false) => $"waits for {Nodes(candidates[false])}.",
            (true, true) =>
                $"waits for {Nodes(candidates[false])}, because the log on {Nodes(candidates[true])} may lack "
                    + "records after an unclean stop. An unclean election goes on without waiting.",
        };
    }

    private static string Partitions(int count, string singular, string plural) =>
        count == 1 ? $"1 partition {singular}" : $"{count} partitions {plural}";

    private static string Nodes(IEnumerable<int> ids) => $"node {string.Join(" or ", ids.Order())}";
}
