using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// How many records were deleted since this process started before a group had read them. Only partitions that have lost some take room. A group's numbers leave with it, and a
/// topic's with the topic. Safe to call from any thread.
/// </summary>
/// <param name="max">How many partitions of groups are told apart. Losses in others are counted together, by group, under the default id.</param>
public sealed class GroupLosses(int max)
{
    private readonly Lock _gate = new();
    private readonly GroupTopicTable<Dictionary<int, long>> _lost = new();
    private int _count;

    public void Count(string group, TopicIdPartition partition, long records)
    {
        lock (_gate)
        {
            if (_count >= max && _lost.Find(group, partition.TopicId)?.ContainsKey(partition.Partition) != true)
            {
                partition = default;
            }

            var lost = _lost.GetOrAdd(group, partition.TopicId);
            _count += lost.TryAdd(partition.Partition, 0) ? 1 : 0;
            lost[partition.Partition] += records;
        }
    }

    public IReadOnlyList<(TopicIdPartition Partition, long Records)> Of(string group)
    {
        lock (_gate)
        {
            return _lost.Of(group) is { } topics ? [.. topics.SelectMany(topic => topic.Value.Select(lost => (new TopicIdPartition(topic.Key, lost.Key), lost.Value)))] : [];
        }
    }

    public void ForgetGroup(string group)
    {
        lock (_gate)
        {
            _count -= _lost.RemoveGroup(group).Sum(lost => lost.Count);
        }
    }

    public void ForgetTopic(Guid topicId)
    {
        lock (_gate)
        {
            _count -= _lost.RemoveTopic(topicId).Sum(lost => lost.Count);
        }
    }
}
