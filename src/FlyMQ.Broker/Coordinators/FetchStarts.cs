using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Offsets from which members of groups began to fetch. A group that has not committed would begin there, and only its clients know whether that is the first record or the end
/// (<c>auto.offset.reset</c>). An offset stays when the members leave, until the group or the topic is gone. Safe to call from any thread.
/// </summary>
/// <param name="most">How many offsets are remembered: some 50 MB. A group, and each of its topics, takes the memory of <see cref="OffsetsOfTable"/> further ones.</param>
internal sealed class FetchStarts(int most = 500_000)
{
    public const int OffsetsOfTable = 4;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Dictionary<Guid, Dictionary<int, Offset>>> _byGroup = new(StringComparer.Ordinal);
    private int _count;

    /// <returns>Null if the broker has not seen it, or not remembered it.</returns>
    public Offset? Of(string group, TopicIdPartition id)
    {
        lock (_gate)
        {
            return _byGroup.TryGetValue(group, out var topics) && topics.TryGetValue(id.TopicId, out var offsets) && offsets.TryGetValue(id.Partition, out var offset) ? offset : null;
        }
    }

    public void Note(string group, TopicIdPartition id, Offset from)
    {
        lock (_gate)
        {
            var topics = _byGroup.GetValueOrDefault(group);
            var offsets = topics?.GetValueOrDefault(id.TopicId);
            if (offsets?.ContainsKey(id.Partition) != true)
            {
                var more = 1 + (topics is null ? OffsetsOfTable : 0) + (offsets is null ? OffsetsOfTable : 0);
                if (_count + more > most)
                {
                    return;
                }

                _count += more;
                topics ??= _byGroup[group] = [];
                offsets ??= topics[id.TopicId] = [];
            }

            offsets[id.Partition] = from;
        }
    }

    public void ForgetGroup(string group)
    {
        lock (_gate)
        {
            if (_byGroup.Remove(group, out var topics))
            {
                _count -= OffsetsOfTable + topics.Values.Sum(SizeOf);
            }
        }
    }

    public void ForgetTopic(Guid topicId)
    {
        lock (_gate)
        {
            foreach (var (group, topics) in _byGroup)
            {
                if (!topics.Remove(topicId, out var offsets))
                {
                    continue;
                }

                _count -= SizeOf(offsets);
                topics.ShrinkIfSparse();
                if (topics.Count == 0)
                {
                    _byGroup.Remove(group);
                    _count -= OffsetsOfTable;
                }
            }
        }
    }

    private static int SizeOf(Dictionary<int, Offset> offsets) => OffsetsOfTable + offsets.Count;
}
