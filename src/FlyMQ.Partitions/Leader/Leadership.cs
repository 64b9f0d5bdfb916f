using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>How far one unbroken time as leader has come. It answers requests that ask after its end, too.</summary>
public readonly record struct Leadership(LeaderEpoch First, LeaderEpoch Last, Offset Committed, Offset Flushed)
{
    /// <summary>For a partition that this process has not led.</summary>
    public static Leadership None(Offset committed) => new(new(int.MaxValue), LeaderEpoch.None, committed, committed);

    /// <summary>The answer to a wait for records of a leader epoch; null if they are still under way.</summary>
    public ErrorCode? OutcomeOf(Offset required, LeaderEpoch appendedIn, bool onAllReplicas) =>
        appendedIn != LeaderEpoch.None && (appendedIn < First || appendedIn > Last) ? ErrorCode.NotLeaderOrFollower
        : (onAllReplicas ? Committed : Flushed) >= required ? ErrorCode.None
        : null;
}
