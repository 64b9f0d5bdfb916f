using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups;

/// <summary>One group in numbers, at one moment.</summary>
public sealed record GroupFigures
{
    public required string GroupId { get; init; }

    public required GroupState State { get; init; }

    /// <summary>The number of members, in whatever state the group is.</summary>
    public required int Members { get; init; }

    /// <summary>The group's counters. Groups beyond the maximum share one instance.</summary>
    public required GroupCounters Counters { get; init; }

    /// <summary>The duration of the last rebalance: from when the members lost their assignments until they had the next ones. Null before the first.</summary>
    public required long? LastRebalanceMs { get; init; }

    /// <summary>When an offset that is kept was committed last, ms since 1970; null without any.</summary>
    public required long? LastCommitMs { get; init; }

    /// <summary>When the first of its offsets expires, ms since 1970; null while it has members, or no offsets.</summary>
    public long? FirstExpiryMs { get; init; }

    /// <summary>Every offset it has committed and that is still kept.</summary>
    public required IReadOnlyList<CommittedFigure> Committed { get; init; }

    /// <summary>Partitions that its members read and of which it has no offset.</summary>
    public required IReadOnlyList<(string Topic, int Partition)> Uncommitted { get; init; }

    /// <summary>Null unless it is a share group. Such a group finishes records in any order, so its offsets do not tell their age.</summary>
    public IReadOnlyDictionary<TopicIdPartition, OldestRecords>? Oldest { get; init; }

    /// <summary>Null unless it is a share group.</summary>
    public IReadOnlyDictionary<TopicIdPartition, QueueStanding>? Standings { get; init; }

    public long Rebalances => Counters.Rebalances;
}

/// <param name="TopicId"><see cref="Guid.Empty"/> where the record does not say.</param>
public readonly record struct CommittedFigure(string Topic, Guid TopicId, int Partition, long Offset);

/// <summary>A partition that a member of a group reads.</summary>
/// <param name="ClientId">Its first <see cref="MaxClientIdLength"/> characters.</param>
/// <param name="ClientHost">With a slash before the address.</param>
public readonly record struct AssignedPartition(string Topic, int Partition, string ClientId, string ClientHost)
{
    /// <summary>Members are told apart by so much of their client ids. An id may have 32,767 characters, and it is hashed for each partition.</summary>
    public const int MaxClientIdLength = 255;

    internal static string Shortened(string clientId) => clientId.Length > MaxClientIdLength ? clientId[..MaxClientIdLength] : clientId;
}
