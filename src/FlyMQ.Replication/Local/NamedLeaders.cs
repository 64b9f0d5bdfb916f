using System.Collections.Concurrent;
using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Replication.Local;

/// <summary>
/// The leaders that clients are told. The image names a leader before its node has opened the partition. If a producer sent its first batches then, they would be refused,
/// and later ones could be written without them.
/// </summary>
/// <param name="nodeId">This node.</param>
/// <param name="partitions">The partitions that it has opened.</param>
public sealed class NamedLeaders(int nodeId, PartitionSet partitions)
{
    // Most topics are here as the image has them. They take one look-up, however many partitions they have.
    private readonly ConcurrentDictionary<Guid, TopicImage> _complete = new();

    /// <summary>The partitions of a topic. One that this node should lead has no leader until it does. Any thread, no lock.</summary>
    public ImmutableArray<PartitionImage> PartitionsOf(TopicImage topic) => _complete.TryGetValue(topic.Id, out var complete) && ReferenceEquals(complete, topic)
        ? topic.Partitions
        // Clients ignore a leader epoch below the one they know, and a topic that was created again begins with a low one. No epoch is always accepted.
        : [.. topic.Partitions.Select((partition, index) => IsReady(topic, index) ? partition : partition with { Leader = PartitionImage.NoLeader, LeaderEpoch = LeaderEpoch.None })];

    /// <summary>The node that admin clients are sent to. Any node forwards their changes, so during an election it is any active one.</summary>
    public static int ControllerOf(ClusterImage image, int? quorumLeader) => quorumLeader is { } leader && image.BrokerOrNull(leader) is { Fenced: false }
        ? leader
        : image.Brokers.Values.FirstOrDefault(b => b.IsActive)?.Id ?? quorumLeader ?? -1;

    /// <summary>Notes whether all partitions of a topic are led as this image says. Called by the loop that opens them.</summary>
    public void Follow(TopicImage topic)
    {
        // From the last one, because they are opened in order.
        for (var index = topic.Partitions.Length - 1; index >= 0; index--)
        {
            if (!IsReady(topic, index))
            {
                return;
            }
        }

        _complete[topic.Id] = topic;
    }

    /// <summary>The topic was deleted, or one of its leaderships was suspended. Called by the same loop.</summary>
    public void Forget(Guid topicId) => _complete.TryRemove(topicId, out _);

    private bool IsReady(TopicImage topic, int index)
    {
        var partition = topic.Partitions[index];
        return partition.Leader != nodeId
            || (partitions.Find(new TopicIdPartition(topic.Id, index))?.View is { IsLeader: true } view && view.LeaderEpoch >= partition.LeaderEpoch);
    }
}
