using System.Collections.ObjectModel;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>A member's epoch and the partitions that it holds, each with the epoch in which it got it. Immutable.</summary>
/// <param name="PreviousEpoch">The epoch that the member has if it missed the answers since.</param>
/// <param name="Revoking">Partitions that it has to give up. Nobody else gets them until it has.</param>
public sealed record CurrentAssignment(
    int Epoch,
    int PreviousEpoch,
    MemberState State,
    IReadOnlyDictionary<TopicIdPartition, int> Assigned,
    IReadOnlyDictionary<TopicIdPartition, int> Revoking
)
{
    /// <summary>The epoch of a static member that has left, and whose place is reserved.</summary>
    public const int AwayEpoch = -2;

    public static readonly IReadOnlyDictionary<TopicIdPartition, int> Nothing = ReadOnlyDictionary<
        TopicIdPartition,
        int
    >.Empty;

    public static readonly CurrentAssignment None = new(0, 0, MemberState.Waiting, Nothing, Nothing);

    public bool IsAway => Epoch == AwayEpoch;

    public IEnumerable<TopicIdPartition> Held => Assigned.Keys.Concat(Revoking.Keys);

    /// <summary>The epoch in which the member got a partition; null if it does not hold it.</summary>
    public int? EpochOf(TopicIdPartition partition) =>
        Assigned.TryGetValue(partition, out var epoch) || Revoking.TryGetValue(partition, out epoch) ? epoch : null;

    /// <summary>The place of a static member that has left. It has given up what it had to.</summary>
    public CurrentAssignment Away() => IsAway ? this : new(AwayEpoch, Epoch, MemberState.Stable, Assigned, Nothing);

    /// <summary>The same place, taken by the instance's next process.</summary>
    public CurrentAssignment Resumed() =>
        IsAway ? this with { Epoch = PreviousEpoch, State = MemberState.Waiting } : this;
}

/// <summary>The numbers are those of Kafka's records.</summary>
public enum MemberState
{
    /// <summary>The member has the target of its epoch.</summary>
    Stable = 0,

    /// <summary>The member keeps its epoch until it has given up partitions.</summary>
    Revoking = 1,

    /// <summary>The member waits for its target, or for partitions that others still hold.</summary>
    Waiting = 2,
}
