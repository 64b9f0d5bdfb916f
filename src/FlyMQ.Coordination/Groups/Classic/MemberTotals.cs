namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>
/// The sums over all members of a group. Each member counts itself, so that no request looks through all of them: a client can fill a group with tens of thousands.
/// </summary>
public sealed class MemberTotals
{
    /// <summary>Members that wait for the end of a join.</summary>
    public int Joining { get; set; }

    public long Bytes { get; set; }

    public long MinRecordBytes { get; set; }

    /// <summary>No member's session ends before this time. Heartbeats only move the end further away, so it may be later than this.</summary>
    public long EarliestDeadlineMs { get; set; } = long.MaxValue;
}
