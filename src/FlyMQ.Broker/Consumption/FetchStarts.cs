using FlyMQ.Broker.Limits;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// Offsets from which members of groups began to fetch. A group that has not committed would begin there, and only its clients know whether that is the first record or the end
/// (<c>auto.offset.reset</c>). An offset stays when the members leave, until the group or the topic is gone. Safe to call from any thread.
/// </summary>
/// <param name="max">How many offsets are remembered. A group, and each of its topics, takes the memory of <see cref="OffsetsOfTable"/> further ones.</param>
public sealed class FetchStarts(int max = WorkLimits.MaxFirstOffsets)
{
    public const int OffsetsOfTable = 4;

    private readonly Lock _gate = new();
    private readonly GroupTopicTable<Dictionary<int, Offset>> _starts = new();
    private int _offsets;

    /// <returns>Null if the broker has not seen it, or not remembered it.</returns>
    public Offset? Of(string group, TopicIdPartition id)
    {
        lock (_gate)
        {
            return _starts.Find(group, id.TopicId) is { } offsets && offsets.TryGetValue(id.Partition, out var offset) ? offset : null;
        }
    }

    /// <summary>The topics in which the group has fetched.</summary>
    public Guid[] TopicsOf(string group)
    {
        lock (_gate)
        {
            return [.. _starts.Of(group)?.Keys ?? []];
        }
    }

    public void Note(string group, TopicIdPartition id, Offset from)
    {
        lock (_gate)
        {
            var offsets = _starts.Find(group, id.TopicId);
            if (offsets?.ContainsKey(id.Partition) != true)
            {
                var tables = _starts.Groups + _starts.Pairs + (_starts.Of(group) is null ? 1 : 0) + (offsets is null ? 1 : 0);
                if (_offsets + 1 + (tables * OffsetsOfTable) > max)
                {
                    return;
                }

                _offsets++;
                offsets ??= _starts.GetOrAdd(group, id.TopicId);
            }

            offsets[id.Partition] = from;
        }
    }

    public void ForgetGroup(string group)
    {
        lock (_gate)
        {
            _offsets -= _starts.RemoveGroup(group).Sum(offsets => offsets.Count);
        }
    }

    public void ForgetTopic(Guid topicId)
    {
        lock (_gate)
        {
            _offsets -= _starts.RemoveTopic(topicId).Sum(offsets => offsets.Count);
        }
    }
}
