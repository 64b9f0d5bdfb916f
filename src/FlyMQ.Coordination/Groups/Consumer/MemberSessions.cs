using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>The deadlines of a group's members. They are lost with the shard, and begin again at a load.</summary>
public sealed class MemberSessions
{
    private readonly Dictionary<string, Session> _sessions = new(StringComparer.Ordinal);

    /// <summary>No member's time ends before this. Heartbeats only move the end further away, so it may be later.</summary>
    public long EarliestDeadlineMs { get; private set; } = long.MaxValue;

    public Session this[string memberId] => _sessions[memberId];

    /// <summary>Lets a member's session last until a time. Begins one for a new member.</summary>
    public void Renew(string memberId, long nowMs, int timeoutMs)
    {
        if (!_sessions.TryGetValue(memberId, out var session))
        {
            _sessions.Add(memberId, session = new Session(nowMs));
        }

        session.EndsMs = nowMs + timeoutMs;
        EarliestDeadlineMs = Math.Min(EarliestDeadlineMs, session.EndsMs);
    }

    /// <summary>Sets the time by which a member has to do its part in a rebalance.</summary>
    /// <param name="untilMs"><see cref="long.MaxValue"/> if nothing is expected of it.</param>
    public void Await(string memberId, long untilMs)
    {
        _sessions[memberId].AwaitedUntilMs = untilMs;
        EarliestDeadlineMs = Math.Min(EarliestDeadlineMs, untilMs);
    }

    public void End(string memberId) => _sessions.Remove(memberId);

    /// <summary>The members whose time is over. Those that are not silent have missed a rebalance.</summary>
    public List<(string MemberId, bool IsSilent)> Overdue(long nowMs) =>
        nowMs < EarliestDeadlineMs
            ? []
            : [.. _sessions.Where(s => nowMs >= s.Value.DeadlineMs).Select(s => (s.Key, nowMs >= s.Value.EndsMs))];

    public void FindEarliestDeadline() =>
        EarliestDeadlineMs = _sessions.Count == 0 ? long.MaxValue : _sessions.Values.Min(session => session.DeadlineMs);

    public void ShrinkTable() => _sessions.ShrinkIfSparse();

    /// <param name="joinedMs">When the member joined, or when the shard loaded it.</param>
    public sealed class Session(long joinedMs)
    {
        private CommitTimes _commits;

        public long JoinedMs => joinedMs;

        public long EndsMs { get; set; }

        public long AwaitedUntilMs { get; set; } = long.MaxValue;

        public long DeadlineMs => Math.Min(EndsMs, AwaitedUntilMs);

        public ref CommitTimes Commits => ref _commits;
    }
}
