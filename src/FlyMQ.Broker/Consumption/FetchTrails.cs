using FlyMQ.Broker.Limits;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// The <see cref="FetchTrail"/> of each group in each partition. A trail stays when the members leave, until the group or
/// the topic is gone. Safe to call from any thread.
/// </summary>
/// <param name="firstOffsets">The limit of <see cref="FetchStarts"/>. There is a trail for every eighth of those.</param>
public sealed class FetchTrails(int firstOffsets = WorkLimits.MaxFirstOffsets)
{
    /// <summary>A group, and each of its topics, takes the memory of so many trails.</summary>
    private const int TrailsOfTable = 2;

    private readonly Lock _gate = new();
    private readonly GroupTopicTable<Dictionary<int, FetchTrail>> _trails = new();
    private int _count;

    public FetchTrail? Find(string group, TopicIdPartition id)
    {
        lock (_gate)
        {
            return _trails.Find(group, id.TopicId)?.GetValueOrDefault(id.Partition);
        }
    }

    /// <returns>Null if there is no room.</returns>
    public FetchTrail? FindOrAdd(string group, TopicIdPartition id)
    {
        lock (_gate)
        {
            if (_trails.Find(group, id.TopicId)?.GetValueOrDefault(id.Partition) is { } known)
            {
                return known;
            }

            if (_count + (TrailsOfTable * (_trails.Groups + _trails.Pairs)) >= firstOffsets / 8)
            {
                return null;
            }

            _count++;
            return _trails.GetOrAdd(group, id.TopicId)[id.Partition] = new FetchTrail();
        }
    }

    public void ForgetGroup(string group)
    {
        lock (_gate)
        {
            _count -= _trails.RemoveGroup(group).Sum(trails => trails.Count);
        }
    }

    public void ForgetTopic(Guid topicId)
    {
        lock (_gate)
        {
            _count -= _trails.RemoveTopic(topicId).Sum(trails => trails.Count);
        }
    }
}
