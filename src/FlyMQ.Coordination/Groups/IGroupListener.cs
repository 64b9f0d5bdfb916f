namespace FlyMQ.Coordination.Groups;

/// <summary>Hears what becomes of a shard's groups, for metrics. Called by the shard's owner.</summary>
public interface IGroupListener
{
    /// <summary>The counters of a group.</summary>
    GroupCounters CountersOf(string group);

    /// <summary>A group was loaded, its members got new assignments, or one of them is another client now.</summary>
    void Changed(string group, IReadOnlyList<AssignedPartition> assigned);

    /// <summary>A group committed an offset, which may be the first that is heard of it.</summary>
    void Committed(string group);

    /// <summary>Anything that a record says of a group has changed, a deleted offset too.</summary>
    void Touched(string group)
    {
    }

    /// <summary>A group was deleted, or is not coordinated here any more.</summary>
    void Gone(string group);
}

/// <summary>A listener that only counts, each group by itself.</summary>
internal sealed class NoGroupListener : IGroupListener
{
    public GroupCounters CountersOf(string group) => new();

    public void Changed(string group, IReadOnlyList<AssignedPartition> assigned)
    {
    }

    public void Committed(string group)
    {
    }

    public void Gone(string group)
    {
    }
}
