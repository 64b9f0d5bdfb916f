using System.Collections.Concurrent;
using FlyMQ.Coordination.Groups;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// The counters of this node's groups. Once there are <paramref name="max"/> groups, later ones share one instance, because clients can make up any number of groups. A group keeps its
/// counters for life: a counter that changed its label would look like a restart. Safe to call from any thread.
/// </summary>
/// <param name="max">How many groups are counted by themselves.</param>
public sealed class MeasuredGroups(int max)
{
    private readonly Lock _coming = new();
    private readonly ConcurrentDictionary<string, GroupCounters> _byName = new(StringComparer.Ordinal);
    private int _own;

    /// <summary>The shared counters of all groups beyond <c>observability.metrics.max_groups</c>, shown as <c>&lt;other&gt;</c>.</summary>
    public GroupCounters Other { get; } = new();

    /// <summary>The counters of a group. A group that is not counted yet gets its own, if there is room.</summary>
    public GroupCounters Of(string group)
    {
        if (_byName.TryGetValue(group, out var known))
        {
            return known;
        }

        lock (_coming)
        {
            return _byName.GetOrAdd(group, static (name, groups) => groups.Place(name), this);
        }
    }

    /// <summary>The name under which a group is told of; null when there is no such group. It is always the same string, so that tables do not keep a copy from each request.</summary>
    public string? LabelOf(string group) =>
        !_byName.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(group, out var name, out var counters) ? null : ReferenceEquals(counters, Other) ? GroupLabels.Other : name;

    /// <summary>The group is gone.</summary>
    /// <returns>True when it was counted by itself: nothing of it is left.</returns>
    public bool Forget(string group)
    {
        lock (_coming)
        {
            if (!_byName.TryRemove(group, out var counters) || ReferenceEquals(counters, Other))
            {
                return false;
            }

            _own--;
            return true;
        }
    }

    // Under the lock. A group that is called like what stands for others would be mistaken for it.
    private GroupCounters Place(string group)
    {
        if (_own >= max || GroupLabels.IsReserved(group))
        {
            return Other;
        }

        _own++;
        return new GroupCounters();
    }
}
