using System.Runtime.InteropServices;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// A value for each pair of a group and a topic. Removing a group or a topic touches only its own pairs, because one request may delete thousands of either. Not thread-safe.
/// </summary>
internal sealed class GroupTopicTable<T>
    where T : class, new()
{
    private readonly Dictionary<string, Dictionary<Guid, T>> _byGroup = new(StringComparer.Ordinal);
    private readonly Dictionary<Guid, HashSet<string>> _groupsOfTopic = [];

    public int Groups => _byGroup.Count;

    public int Pairs { get; private set; }

    public IReadOnlyDictionary<Guid, T>? Of(string group) => _byGroup.GetValueOrDefault(group);

    public T? Find(string group, Guid topicId) => Of(group)?.GetValueOrDefault(topicId);

    public T GetOrAdd(string group, Guid topicId)
    {
        var topics = CollectionsMarshal.GetValueRefOrAddDefault(_byGroup, group, out _) ??= [];
        if (!topics.TryGetValue(topicId, out var value))
        {
            topics[topicId] = value = new T();
            (CollectionsMarshal.GetValueRefOrAddDefault(_groupsOfTopic, topicId, out _) ??= new(StringComparer.Ordinal)).Add(group);
            Pairs++;
        }

        return value;
    }

    /// <returns>The values that were removed.</returns>
    public IReadOnlyCollection<T> RemoveGroup(string group)
    {
        if (!_byGroup.Remove(group, out var topics))
        {
            return [];
        }

        foreach (var topicId in topics.Keys)
        {
            var groups = _groupsOfTopic[topicId];
            groups.Remove(group);
            groups.ShrinkIfSparse();
            if (groups.Count == 0)
            {
                _groupsOfTopic.Remove(topicId);
            }
        }

        Pairs -= topics.Count;
        return topics.Values;
    }

    /// <returns>The values that were removed.</returns>
    public IReadOnlyCollection<T> RemoveTopic(Guid topicId)
    {
        if (!_groupsOfTopic.Remove(topicId, out var groups))
        {
            return [];
        }

        var removed = new List<T>(groups.Count);
        foreach (var group in groups)
        {
            var topics = _byGroup[group];
            topics.Remove(topicId, out var value);
            removed.Add(value!);
            topics.ShrinkIfSparse();
            if (topics.Count == 0)
            {
                _byGroup.Remove(group);
            }
        }

        Pairs -= removed.Count;
        return removed;
    }
}
