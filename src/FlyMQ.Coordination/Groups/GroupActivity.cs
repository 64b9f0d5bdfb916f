namespace FlyMQ.Coordination.Groups;

/// <summary>
/// What a coordinator has seen of one group lately. Times are ages in seconds, because the nodes' clocks may differ.
/// </summary>
/// <param name="StateSeconds">The time since the group came into its state.</param>
/// <param name="ExpirySeconds">The time until the first offset expires; null while the group has members.</param>
/// <param name="WithoutMember">The commits of consumers that assign their partitions themselves.</param>
/// <param name="Changes">Oldest first.</param>
public sealed record GroupActivity(
    GroupState State,
    double StateSeconds,
    double? ExpirySeconds,
    CommitPace? WithoutMember,
    IReadOnlyList<MemberActivity> Members,
    IReadOnlyList<MemberChange> Changes,
    IReadOnlyList<OffsetActivity> Offsets
);

/// <param name="AgeSeconds">The time since it joined, or since this node loaded it.</param>
/// <param name="Commits">Null before its first commit.</param>
/// <param name="IsAwaited">True if a rebalance waits for it.</param>
public sealed record MemberActivity(string Id, double AgeSeconds, CommitPace? Commits, bool IsAwaited);

/// <param name="AgeSeconds">The time since the last commit.</param>
/// <param name="GapSeconds">The usual time between two commits.</param>
public sealed record CommitPace(double AgeSeconds, double GapSeconds);

/// <param name="AgeSeconds">The time since it was last committed, perhaps with the same value.</param>
public readonly record struct OffsetActivity(string Topic, int Partition, long Offset, double AgeSeconds);

/// <summary>Something that a member did, and that makes a group rebalance.</summary>
/// <param name="Reason">The client's own words (KIP-800).</param>
public sealed record MemberChange(
    MemberChangeKind Kind,
    double AgeSeconds,
    string ClientId,
    string Host,
    string? Reason = null
);

/// <summary>Nodes send each other these numbers.</summary>
public enum MemberChangeKind
{
    Joined = 1,
    Left = 2,

    /// <summary>It sent no heartbeat for its session timeout.</summary>
    Expired = 3,

    /// <summary>It did not take part in a rebalance within the rebalance timeout.</summary>
    MissedRebalance = 4,

    /// <summary>It asked for a rebalance, and stayed.</summary>
    Rejoined = 5,
}
