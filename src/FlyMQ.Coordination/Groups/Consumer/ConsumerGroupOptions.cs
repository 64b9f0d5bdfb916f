using FlyMQ.Coordination.Groups.Consumer.Assignors;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>The settings of consumer groups (KIP-848). A group's own keys replace the three times.</summary>
public sealed record ConsumerGroupOptions
{
    /// <summary>Kafka has 5 s. A new member waits this long for the owners of its partitions to hear of it.</summary>
    public int HeartbeatIntervalMs { get; init; } = 500;

    public int MinHeartbeatIntervalMs { get; init; } = 500;

    public int MaxHeartbeatIntervalMs { get; init; } = 15_000;

    public int SessionTimeoutMs { get; init; } = 45_000;

    public int MinSessionTimeoutMs { get; init; } = 45_000;

    public int MaxSessionTimeoutMs { get; init; } = 60_000;

    /// <summary>The least time between two target assignments while members come and go.</summary>
    public int AssignmentIntervalMs { get; init; } = 1000;

    public int MinAssignmentIntervalMs { get; init; } = 0;

    public int MaxAssignmentIntervalMs { get; init; } = 15_000;

    public int MaxSize { get; init; } = int.MaxValue;

    /// <summary>The assignors that members may ask for. The first serves groups that ask for none.</summary>
    public IReadOnlyList<string> Assignors { get; init; } = Assignor.Names;

    public MigrationPolicy Migration { get; init; } = MigrationPolicy.Bidirectional;
}

/// <summary>The directions in which a group with members may change its protocol.</summary>
[Flags]
public enum MigrationPolicy
{
    Disabled = 0,

    /// <summary>From the classic protocol.</summary>
    Upgrade = 1,

    /// <summary>To the classic protocol.</summary>
    Downgrade = 2,

    Bidirectional = Upgrade | Downgrade,
}
