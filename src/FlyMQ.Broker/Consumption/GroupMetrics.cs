using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// The metrics of groups, and which group reads which partition. The shards report when a group comes, changes and goes, so
/// that its metrics leave with it.
/// </summary>
/// <param name="traffic">Counts the records that are fetched, by topic and group.</param>
public sealed class GroupMetrics(TopicTraffics traffic) : IGroupListener
{
    public MeasuredGroups Measured { get; } = new(traffic.Limits.MaxGroups);

    public PartitionOwners Owners { get; init; } = new();

    public GroupCommits Commits { get; } = new(traffic.Limits.MaxPairs);

    public GroupLosses Losses { get; } = new(traffic.Limits.MaxPairs);

    /// <summary>Set for the coordinator of a cluster's node, and told of each group that changes. Owners, losses and traffic are then kept by another instance, which knows the groups of all nodes.</summary>
    public Action<string>? Relay { get; set; }

    public GroupCounters CountersOf(string group) => Measured.Of(group);

    public void Changed(string group, IReadOnlyList<AssignedPartition> assigned)
    {
        Owners.Set(group, LabelOf(group), Relay is null ? assigned : []);
        Relay?.Invoke(group);
    }

    void IGroupListener.Committed(string group)
    {
        Measured.Of(group);
        Relay?.Invoke(group);
    }

    void IGroupListener.Touched(string group) => Relay?.Invoke(group);

    public void Gone(string group)
    {
        Relay?.Invoke(group);
        Owners.Remove(group);
        if (Measured.Forget(group))
        {
            Commits.ForgetGroup(group);
            Losses.ForgetGroup(group);
            if (Relay is null)
            {
                traffic.ForgetGroup(group);
            }
        }
    }

    /// <summary>An offset commit succeeded for a topic.</summary>
    public void Committed(string group, Guid topicId)
    {
        // Topics that are rolled up are counted as one from the start. A group that is not known has been deleted since.
        if (Measured.LabelOf(group) is { } label && traffic.Find(topicId) is { } topic)
        {
            Commits.Count(label, topic.TopicId);
        }
    }

    /// <summary>Records were deleted that a group had not read.</summary>
    public void Lost(string group, Partition partition, long records)
    {
        if (Measured.LabelOf(group) is { } label)
        {
            Losses.Count(label, partition.Traffic.TopicId == Guid.Empty ? default : partition.Id, records);
        }
    }

    /// <summary>A topic was deleted.</summary>
    public void ForgetTopic(Guid topicId)
    {
        Commits.ForgetTopic(topicId);
        Losses.ForgetTopic(topicId);
        Owners.Starts.ForgetTopic(topicId);
        Owners.Trails.ForgetTopic(topicId);
    }

    private string LabelOf(string group)
    {
        Measured.Of(group);
        return Measured.LabelOf(group) ?? GroupLabels.Other;
    }
}
