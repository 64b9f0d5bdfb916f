using FlyMQ.Protocol;

namespace FlyMQ.Partitions;

/// <summary>The topics in which each group has counters, so that a group that goes need not visit all topics. Safe to call from any thread.</summary>
internal sealed class TopicsOfGroups
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, HashSet<TopicTraffic>> _topics = new(StringComparer.Ordinal);

    public void Add(string group, TopicTraffic topic)
    {
        lock (_lock)
        {
            _topics.TryAdd(group, []);
            _topics[group].Add(topic);
        }
    }

    public void Remove(string group, TopicTraffic topic)
    {
        lock (_lock)
        {
            if (_topics.TryGetValue(group, out var topics) && topics.Remove(topic) && topics.Count == 0)
            {
                _topics.Remove(group);
                _topics.ShrinkIfSparse();
            }

            topics?.ShrinkIfSparse();
        }
    }

    public TopicTraffic[] Of(string group)
    {
        lock (_lock)
        {
            return _topics.TryGetValue(group, out var topics) ? [.. topics] : [];
        }
    }
}
