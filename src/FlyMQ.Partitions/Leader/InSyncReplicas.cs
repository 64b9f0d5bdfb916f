using FlyMQ.Partitions.Replication;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>
/// What a leader knows of its followers in one leader epoch, and what follows from it: the high watermark, and changes
/// of the ISR. Pure: time is an input. Touched under the partition's lock only.
/// </summary>
/// <remarks>
/// Invariant: every replica that the controller may elect has flushed all records below the high watermark. So a
/// follower counts from the moment it is proposed, and until the metadata shows its removal (KIP-497).
/// </remarks>
internal sealed class InSyncReplicas
{
    /// <summary>How long the high watermark waits for a follower that has nearly caught up.</summary>
    private const int JoinMs = 1000;

    private static readonly Offset Unknown = new(-1);

    private readonly Follower[] _followers;
    private ReplicaAssignment _assignment;

    // Every outcome of a proposal raises the partition epoch. Until then it may still take effect.
    private IsrProposal? _proposed;

    public InSyncReplicas(ReplicaAssignment assignment, Offset end, long nowMs)
    {
        (_assignment, EpochStart) = (assignment, end);
        _followers =
        [
            .. assignment
                .Replicas.Where(id => id != assignment.Self)
                .Select(id => new Follower(id) { IsInSync = assignment.Isr.Contains(id), Goal = (end, nowMs) }),
        ];
    }

    /// <summary>Where the log ended when the epoch began. Anything below may have been committed.</summary>
    public Offset EpochStart { get; }

    /// <summary>Whether too few replicas are in sync. A topic cannot ask for more than it has.</summary>
    public bool IsBelow(int minInSync) => _assignment.Isr.Length < Math.Min(minInSync, _assignment.ReplicationFactor);

    /// <summary>The offset that the high watermark may rise to. It stands still below the minimum (KIP-966).</summary>
    public Offset Committed(Offset flushed, int minInSync)
    {
        if (IsBelow(minInSync) || !_assignment.Eligible.IsEmpty)
        {
            return Unknown;
        }

        foreach (var follower in _followers)
        {
            if (follower.IsInSync || follower.IsProposed || follower.JoinsUntilMs is not null)
            {
                flushed = Offset.Min(flushed, follower.Flushed);
            }
        }

        return flushed;
    }

    /// <summary>The lowest start offset of the replicas that may be elected (KIP-107).</summary>
    public Offset LowWatermark(Offset start)
    {
        foreach (var follower in _followers)
        {
            start = MayBeElected(follower) ? Offset.Min(start, follower.Start) : start;
        }

        return start;
    }

    /// <summary>The least offset that a follower has cleaned up to, in sync or not. One that has not fetched counts as 0.</summary>
    public Offset CleanOnFollowers()
    {
        var least = new Offset(long.MaxValue);
        foreach (var follower in _followers)
        {
            least = Offset.Min(least, follower.CleanUpTo);
        }

        return least;
    }

    /// <summary>The furthest that this replica or a follower waits for the others to clean.</summary>
    public Offset CleanGoal(Offset own)
    {
        foreach (var follower in _followers)
        {
            own = Offset.Max(own, follower.CleanGoal);
        }

        return own;
    }

    /// <summary>Takes a later state of the same leader epoch.</summary>
    public void Update(ReplicaAssignment assignment)
    {
        if (assignment.PartitionEpoch <= _assignment.PartitionEpoch)
        {
            return;
        }

        (_assignment, _proposed) = (assignment, null);
        foreach (var follower in _followers)
        {
            // Only a new fetch makes a follower join. It may have been removed for what happened after its last one.
            (follower.IsInSync, follower.IsProposed) = (assignment.Isr.Contains(follower.Id), false);
            follower.JoinsUntilMs = null;
        }
    }

    /// <returns>Null for a node that is no follower, and for a fetch that a later one has overtaken.</returns>
    public Follower? Admit(int replica, in ReplicaFetchHead fetch)
    {
        foreach (var follower in _followers)
        {
            if (follower.Id == replica && (fetch.BrokerEpoch, fetch.Sequence).CompareTo(follower.LastFetch) >= 0)
            {
                follower.LastFetch = (fetch.BrokerEpoch, fetch.Sequence);
                return follower;
            }
        }

        return null;
    }

    /// <summary>Such a follower has all committed records.</summary>
    public bool MayBeElected(Follower follower) =>
        follower.IsInSync || follower.IsProposed || _assignment.Eligible.Contains(follower.Id);

    /// <summary>Whether the high watermark waits for a follower. A throttle on it would slow the producers.</summary>
    public bool IsAwaited(int replica) =>
        Find(replica) is { } follower && (MayBeElected(follower) || follower.JoinsUntilMs is not null);

    /// <summary>Whether a follower is in sync, and a consumer could go on there from an offset.</summary>
    public bool CanServe(int replica, Offset from) =>
        Find(replica) is { IsInSync: true } follower && follower.Start <= from && from <= follower.Flushed;

    /// <summary>Whether a follower may delete its log: nobody can elect it before it has fetched again.</summary>
    public bool TryRelease(Follower follower)
    {
        follower.JoinsUntilMs = null;
        if (MayBeElected(follower))
        {
            return false;
        }

        follower.Flushed = follower.Start = Unknown;
        follower.CleanUpTo = Offset.Zero;
        return true;
    }

    /// <summary>Notes the position of a follower whose log is a prefix of the leader's.</summary>
    /// <param name="mayJoin">The follower's broker is active under the epoch of its fetch.</param>
    public void Note(Follower follower, in ReplicaPosition position, bool mayJoin, ReadView view, long nowMs)
    {
        if (follower.Flushed >= follower.Goal.Offset)
        {
            // The goal is old after a rest, and a follower that has restarted may come back with less.
            follower.Goal = (follower.Goal.Offset, nowMs);
        }

        (follower.Flushed, follower.Start) = (Offset.Min(position.Flushed, position.End), position.Start);
        (follower.CleanUpTo, follower.CleanGoal) = (position.CleanUpTo, position.CleanGoal);
        // Under load the high watermark is always a flush ahead of an outside follower, unless it waits for it.
        var isNear = follower.Flushed >= follower.EndAtLastFetch || HasCaughtUp(follower, view);
        follower.EndAtLastFetch = view.EndOffset;
        if (!mayJoin || position.State != FollowerState.Fetching)
        {
            follower.JoinsUntilMs = null;
        }
        else if (isNear && !follower.IsInSync)
        {
            follower.JoinsUntilMs ??= nowMs + JoinMs;
        }
    }

    /// <summary>Called a few times a second, unless at rest. Repeats a proposal until the metadata shows its outcome.</summary>
    /// <param name="maxLagMs"><c>replica.lag.time.max.ms</c>.</param>
    public IsrProposal? Check(ReadView view, int minInSync, long maxLagMs, long nowMs)
    {
        // A lowered min.insync.replicas leaves eligible replicas that only a change of the ISR clears.
        var changes = !_assignment.Eligible.IsEmpty && !IsBelow(minInSync);
        foreach (var follower in _followers)
        {
            if (follower.Flushed >= follower.Goal.Offset || Joins(follower, view))
            {
                follower.Goal = (view.EndOffset, nowMs);
            }

            follower.JoinsUntilMs = follower.JoinsUntilMs < nowMs ? null : follower.JoinsUntilMs;
            changes |= follower.IsInSync != Belongs(follower, view, maxLagMs, nowMs);
        }

        return _proposed ??= changes ? Propose(view, maxLagMs, nowMs) : null;
    }

    /// <summary>After a <see cref="Check"/>: whether the passing of time alone changes nothing for the next one.</summary>
    public bool IsAtRest(ReadView view)
    {
        foreach (var follower in _followers)
        {
            if (follower.JoinsUntilMs is not null || (follower.IsInSync && follower.Flushed < view.EndOffset))
            {
                return false;
            }
        }

        return _proposed is null;
    }

    public FollowerLag[] Lags(ReadView view, long nowMs) =>
        [
            .. _followers.Select(follower => new FollowerLag(
                follower.Id,
                follower.IsInSync,
                Math.Max(0, view.EndOffset - Offset.Max(follower.Flushed, view.LogStartOffset)),
                follower.Flushed >= follower.Goal.Offset ? 0 : nowMs - follower.Goal.SetAtMs
            )
            {
                IsAdding = _assignment.Adding.Contains(follower.Id),
            }),
        ];

    private Follower? Find(int replica)
    {
        foreach (var follower in _followers)
        {
            if (follower.Id == replica)
            {
                return follower;
            }
        }

        return null;
    }

    private IsrProposal Propose(ReadView view, long maxLagMs, long nowMs)
    {
        var members = Array.FindAll(_followers, follower => Belongs(follower, view, maxLagMs, nowMs));
        foreach (var member in members)
        {
            member.IsProposed = !member.IsInSync;
        }

        return new IsrProposal(
            _assignment.LeaderEpoch,
            _assignment.PartitionEpoch,
            [_assignment.Self, .. members.Select(member => member.Id)],
            [-1, .. members.Select(member => member.IsInSync ? -1 : member.LastFetch.BrokerEpoch)]
        );
    }

    private bool Belongs(Follower follower, ReadView view, long maxLagMs, long nowMs) =>
        follower.IsInSync ? nowMs - follower.Goal.SetAtMs <= maxLagMs : Joins(follower, view);

    // With a lower start offset it would bring deleted records back when it leads.
    private bool Joins(Follower follower, ReadView view) =>
        follower.JoinsUntilMs is not null && HasCaughtUp(follower, view) && follower.Start >= view.LogStartOffset;

    // A new leader's high watermark may be below what its predecessor has committed.
    private bool HasCaughtUp(Follower follower, ReadView view) =>
        follower.Flushed >= Offset.Max(view.HighWatermark, EpochStart);

    internal sealed class Follower(int id)
    {
        public int Id => id;

        public bool IsInSync { get; set; }

        public bool IsProposed { get; set; }

        public long? JoinsUntilMs { get; set; }

        public Offset Flushed { get; set; } = Unknown;

        public Offset Start { get; set; } = Unknown;

        public Offset CleanUpTo { get; set; }

        public Offset CleanGoal { get; set; }

        public Offset EndAtLastFetch { get; set; } = new(long.MaxValue);

        public (long BrokerEpoch, long Sequence) LastFetch { get; set; }

        /// <summary>A past end of the leader's log that the follower has yet to reach. Its age is the follower's lag.</summary>
        public (Offset Offset, long SetAtMs) Goal { get; set; }
    }
}
