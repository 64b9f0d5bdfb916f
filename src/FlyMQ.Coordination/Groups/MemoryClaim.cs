namespace FlyMQ.Coordination.Groups;

/// <summary>The reason why a group asks for <see cref="GroupMemory"/>. A group that is refused stands still, so running groups may go beyond the limit that stops newcomers.</summary>
public enum MemoryClaim
{
    /// <summary>Something new. It has to fit into the limit.</summary>
    New,

    /// <summary>The first offset of a partition, for a group that has or had members. It may take half as much again as the limit.</summary>
    Admitted,

    /// <summary>A replacement for what the group has. It may take twice the limit.</summary>
    Known,
}
