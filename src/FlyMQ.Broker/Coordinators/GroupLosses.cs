using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// How many records were deleted since this process started before a group had read them. Only partitions that have lost some take room. A group's numbers leave with it, and a
/// topic's with the topic. Safe to call from any thread.
/// </summary>
/// <param name="most">How many partitions of groups are told apart. Losses in others are counted together, by group, under the default id.</param>
internal sealed class GroupLosses(int most = 200_000)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Dictionary<TopicIdPartition, long>> _byGroup = new(StringComparer.Ordinal);
    private int _count;

    public void Count(string group, TopicIdPartition partition, long records)
    {
        lock (_gate)
        {
            if (!_byGroup.TryGetValue(group, out var lost))
            {
                _byGroup.Add(group, lost = []);
            }

            if (!lost.ContainsKey(partition) && _count >= most)
            {
                partition = default;
            }

            _count += lost.TryAdd(partition, 0) ? 1 : 0;
            lost[partition] += records;
        }
    }

    public IReadOnlyList<(TopicIdPartition Partition, long Records)> Of(string group)
    {
        lock (_gate)
        {
            return _byGroup.TryGetValue(group, out var lost) ? [.. lost.Select(p => (p.Key, p.Value))] : [];
        }
    }

    public void ForgetGroup(string group)
    {
        lock (_gate)
        {
            _count -= _byGroup.Remove(group, out var lost) ? lost.Count : 0;
        }
    }

    public void ForgetTopic(Guid topicId)
    {
        lock (_gate)
        {
            foreach (var lost in _byGroup.Values)
            {
                foreach (var id in lost.Keys.Where(id => id.TopicId == topicId))
                {
                    lost.Remove(id);
                    _count--;
                }

                lost.ShrinkIfSparse();
            }
        }
    }
}
