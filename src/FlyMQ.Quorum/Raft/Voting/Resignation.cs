using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Decides when a leader gives up. That helps only if both followers can elect another, so most reasons need both to
/// answer.
/// </summary>
internal sealed class Resignation(RaftOptions options)
{
    private const int SlowerBy = 8;

    /// <summary>After a pause of the leader, a follower's word may be from before its next call.</summary>
    private const int UncalledTicks = 5;

    private readonly TimeSpan _longStall = TimeSpan.FromMilliseconds(3 * options.ElectionTimeoutMinMs);
    private int _uncalledTicks;

    /// <summary>Called at each tick of <see cref="VoterWatch"/>.</summary>
    /// <param name="stall">How long the log has been waiting for one write.</param>
    /// <param name="isAsked">See <see cref="IMetadataQuorum.StepDown"/>.</param>
    /// <param name="callsNobody">See <see cref="Reachability.CallsNobody"/>.</param>
    /// <returns>Null if the node goes on leading.</returns>
    public string? ReasonAt(TimeSpan stall, bool isAsked, bool callsNobody, FollowerPace first, FollowerPace second)
    {
        var canElect = first.IsAnswering && second.IsAnswering;
        // The engine would lead, and veto elections, until each round that it has queued for a follower has timed out.
        var isAlone = callsNobody && !first.IsAnswering && !second.IsAnswering;
        var slower = first.FlushTime > second.FlushTime ? first.FlushTime : second.FlushTime;
        _uncalledTicks = canElect && first.CannotCallLeader && second.CannotCallLeader ? _uncalledTicks + 1 : 0;
        return stall >= options.LongestFlush || (canElect && stall >= _longStall && stall / SlowerBy >= slower)
                ? $"its disk has not finished a write for {stall.TotalMilliseconds:0} ms"
            : _uncalledTicks >= UncalledTicks ? "neither of the other voters can call it"
            : isAlone ? "it can call neither of the other voters"
            : canElect && isAsked ? "it cannot do a controller's work"
            : null;
    }
}
