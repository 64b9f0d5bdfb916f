using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Observability.Metrics;

/// <summary>The partitions of an image as one node sees them.</summary>
internal readonly record struct PartitionCounts(int Hosted, int Led, int Offline, int UnderReplicated, int UnderMinIsr)
{
    /// <param name="image">The cluster's metadata: replicas and leaders.</param>
    /// <param name="nodeId">The node that is counted.</param>
    /// <param name="local">The partitions that the node has opened.</param>
    public static PartitionCounts Of(ClusterImage image, int nodeId, PartitionSet local)
    {
        var counts = default(PartitionCounts);
        foreach (var topic in image.TopicsById.Values)
        {
            for (var i = 0; i < topic.Partitions.Length; i++)
            {
                var partition = topic.Partitions[i];
                if (partition.Replicas.Contains(nodeId))
                {
                    counts = counts.With(partition, nodeId, local.Find(new TopicIdPartition(topic.Id, i)));
                }

                if (!partition.HasLeader && CountingNode(image, partition) == nodeId)
                {
                    counts = counts with { Offline = counts.Offline + 1 };
                }
            }
        }

        return counts;
    }

    /// <summary>The one node that counts a partition: its leader. Without one it is the first active node, because the replicas may all be down.</summary>
    public static int CountingNode(ClusterImage image, PartitionImage partition) =>
        partition.HasLeader ? partition.Leader : image.Brokers.Values.FirstOrDefault(static b => b.IsActive)?.Id ?? partition.Replicas[0];

    private PartitionCounts With(PartitionImage partition, int nodeId, Partition? local)
    {
        var leads = partition.Leader == nodeId;
        var offline = leads && (local is null || local.Log.FenceReason is not null);
        // A topic cannot ask for more replicas than it has, as where a batch is judged.
        var wanted = Math.Min(local?.Rules.MinInSyncReplicas ?? 1, partition.ReplicationFactor);
        return new PartitionCounts(
            Hosted + 1,
            Led + (leads ? 1 : 0),
            Offline + (offline ? 1 : 0),
            UnderReplicated + (leads && partition.IsUnderReplicated ? 1 : 0),
            UnderMinIsr + (leads && partition.Isr.Length < wanted ? 1 : 0));
    }
}
