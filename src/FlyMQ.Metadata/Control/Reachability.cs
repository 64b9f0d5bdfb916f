using FlyMQ.Metadata.Commands;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Control;

/// <summary>Which replicas could fetch from which, by what their heartbeats say. Pure.</summary>
/// <param name="fails">Whether the first broker gets no answers from the second.</param>
internal sealed class Reachability(ClusterImage image, Func<int, int, bool> fails)
{
    public bool IsReachedByAll(PartitionImage partition, int leader) =>
        !Candidates(partition).Any(id => fails(id, leader));

    /// <summary>
    /// The leaders that a follower cannot reach, each with a successor that more replicas do. The leader could drop
    /// that follower instead, but its own proposals may not get through either.
    /// </summary>
    public IEnumerable<LeaderReplacement> Replacements()
    {
        foreach (var topic in image.TopicsById.Values)
        {
            foreach (var (index, partition) in topic.Partitions.Index())
            {
                if (!partition.HasLeader || IsReachedByAll(partition, partition.Leader))
                {
                    continue;
                }

                var reach = ReachOf(partition, partition.Leader);
                var better = Candidates(partition)
                    .Where(id => partition.IsComplete(id) && ReachOf(partition, id) > reach);
                if (new Leaderships(image, topic).Choose(partition, [.. better]) is var successor and >= 0)
                {
                    yield return new(new TopicIdPartition(topic.Id, index), partition.LeaderEpoch, successor);
                }
            }
        }
    }

    private IEnumerable<int> Candidates(PartitionImage partition) =>
        partition.Isr.Concat(partition.Eligible).Where(id => image.BrokerOrNull(id) is { IsActive: true });

    private int ReachOf(PartitionImage partition, int leader) => Candidates(partition).Count(id => !fails(id, leader));
}
