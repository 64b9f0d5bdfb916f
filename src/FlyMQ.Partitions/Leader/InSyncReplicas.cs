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
public sealed class InSyncReplicas
{
    /// <summary>How long the high watermark waits for a follower that has nearly caught up.</summary>
    private const int JoinMs = 1000;

    private static readonly Offset Unknown = new(-1);

    private readonly Follower[] _followers;
    private ReplicaAssignment _assignment;

    // Every outcome of a proposal raises the partition epoch. Until then it may still take effect.
    private IsrProposal? _proposed;

    // The pace of the followers that make a majority, which the others are measured against.
    private FollowerPace _peers;
    private long _checkedAtMs;
    private readonly long _beganAtMs;

    public InSyncReplicas(ReplicaAssignment assignment, Offset end, long nowMs)
    {
        (_assignment, EpochStart, _checkedAtMs, _beganAtMs) = (assignment, end, nowMs, nowMs);
        _followers =
        [
            .. assignment
                .Replicas.Where(id => id != assignment.Self)
                .Select(id => new Follower(id) { IsInSync = assignment.Isr.Contains(id), Goal = (end, nowMs) }),
        ];
    }

    /// <summary>Where the log ended when the epoch began. Anything below may have been committed.</summary>
    public Offset EpochStart { get; }

    /// <summary>The leadership is about to move by plan, to the preferred replica or with a move.</summary>
    public bool ExpectsHandover =>
        _assignment.IsMovingAway
        || (
            _assignment.PrefersFirst
            && Find(_assignment.Replicas[0]) is { Link.IsDemoted: false } first
            && (first.IsInSync || first.IsProposed || first.JoinsUntilMs is not null)
        );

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

    /// <summary>
    /// The least offset that a follower has cleaned up to, in sync or not. One that has not fetched counts as 0, and so
    /// does one that may have transactional batches there.
    /// </summary>
    public Offset CleanOnFollowers()
    {
        var least = new Offset(long.MaxValue);
        foreach (var follower in _followers)
        {
            least = Offset.Min(least, follower.IsPlain ? follower.CleanUpTo : Offset.Zero);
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
            (follower.JoinsUntilMs, follower.IsDisqualified) = (null, false);
        }
    }

    /// <summary>
    /// Whether most replicas that may be elected still fetch from this one. Then none of them is likely to lead.
    /// </summary>
    public bool HasMajority(long heardSinceMs)
    {
        var balance = 1;
        foreach (var follower in _followers)
        {
            var isHeard = follower.Link?.WasHeardSince(heardSinceMs) ?? _beganAtMs > heardSinceMs;
            balance +=
                !MayBeElected(follower) ? 0
                : isHeard ? 1
                : -1;
        }

        return balance > 0;
    }

    /// <summary>A follower does not fetch in this epoch any more, or not at the moment.</summary>
    public void NoteAbsent(int replica) => Find(replica)?.Link = FetchLink.Closed;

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

    public bool HasAllCommitted(Follower follower) =>
        MayBeElected(follower) && !_assignment.Unverified.Contains(follower.Id);

    public bool MayBeElected(Follower follower) =>
        follower.IsInSync || follower.IsProposed || _assignment.Eligible.Contains(follower.Id);

    /// <summary>Whether the high watermark waits for a follower. A throttle on it would slow the producers.</summary>
    public bool IsAwaited(int replica) =>
        Find(replica) is { } follower && (MayBeElected(follower) || follower.JoinsUntilMs is not null);

    /// <summary>Whether a follower is in sync, and a consumer could go on there from an offset.</summary>
    public bool CanServe(int replica, Offset from) =>
        Find(replica) is { IsInSync: true } follower && follower.Start <= from && from <= follower.Flushed;

    /// <summary>Whether a follower may begin again. An empty log deletes nothing for that, so it may stay in sync.</summary>
    /// <remarks>All replicas of a restored topic begin so, and the bucket has their committed records.</remarks>
    public bool TryRelease(Follower follower, in ReplicaPosition position) =>
        (position is { End.Value: 0, State: not FollowerState.Broken } && HasAllCommitted(follower))
        || TryRelease(follower);

    /// <summary>Whether a follower may delete its log: nobody can elect it before it has fetched again.</summary>
    public bool TryRelease(Follower follower)
    {
        follower.JoinsUntilMs = null;
        if (MayBeElected(follower))
        {
            follower.IsDisqualified = _assignment.Unverified.Contains(follower.Id);
            return false;
        }

        follower.Flushed = follower.Start = Unknown;
        follower.CleanUpTo = Offset.Zero;
        return true;
    }

    /// <summary>Notes the position of a follower whose log is a prefix of the leader's.</summary>
    /// <param name="mayJoin">The follower's broker is active under the epoch of its fetch.</param>
    public void Note(
        Follower follower,
        in ReplicaPosition position,
        bool mayJoin,
        ReadView view,
        int minInSync,
        long nowMs,
        bool isEarly = false
    )
    {
        // A slow follower would slow every acknowledgement. That is still better than none.
        mayJoin &= IsBelow(minInSync) || (follower.Link?.IsDemoted != true && follower.Probation.IsOver(nowMs));
        if (follower.Flushed >= follower.Goal.Offset)
        {
            // The goal is old after a rest, and a follower that has restarted may come back with less.
            follower.Goal = (follower.Goal.Offset, nowMs);
        }

        (follower.Flushed, follower.Start) = (Offset.Min(position.Flushed, position.End), position.Start);
        (follower.CleanUpTo, follower.CleanGoal) = (position.CleanUpTo, position.CleanGoal);
        follower.IsPlain = position.IsPlain;
        // Under load the high watermark is always a flush ahead of an outside follower, unless it waits for it.
        // An early fetch comes before the flush of the last answer.
        var isNear =
            (isEarly ? position.End : follower.Flushed) >= follower.EndAtLastFetch || HasCaughtUp(follower, view);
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
    /// <param name="slowMs">A follower that is far slower than its peers for so long leaves; 0 for never.</param>
    public IsrProposal? Check(ReadView view, int minInSync, long maxLagMs, long slowMs, long nowMs)
    {
        if (slowMs > 0)
        {
            FindSlowFollowers(view, minInSync, slowMs, nowMs);
        }

        // A lowered min.insync.replicas leaves eligible replicas that only a change of the ISR clears.
        var changes = !_assignment.Eligible.IsEmpty && !IsBelow(minInSync);
        foreach (var follower in _followers)
        {
            if (follower.Flushed >= follower.Goal.Offset || Joins(follower, view))
            {
                follower.Goal = (view.EndOffset, nowMs);
            }

            follower.JoinsUntilMs = follower.JoinsUntilMs < nowMs ? null : follower.JoinsUntilMs;
            changes |= follower.IsDisqualified || follower.IsInSync != Belongs(follower, view, maxLagMs, nowMs);
        }

        return _proposed ??= changes ? Propose(view, maxLagMs, slowMs, nowMs) : null;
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

    // Followers are compared with each other, so that a link or a load that slows them all removes none.
    private void FindSlowFollowers(ReadView view, int minInSync, long slowMs, long nowMs)
    {
        // A process that has stood still has not read the fetches that wait for it.
        var stepMs = Math.Min(nowMs - _checkedAtMs, slowMs / 4);
        _checkedAtMs = nowMs;
        var inSync = _assignment.Isr.Length;
        var peers = Math.Max(Math.Min(minInSync, inSync) - 1, inSync > 2 ? inSync / 2 : 0);
        var byPeers = peers == 0 ? view.EndOffset : FlushedBy(peers);
        _peers.Look(byPeers, view.EndOffset, long.MaxValue, stepMs, nowMs);
        var slowFromMs = Math.Max(slowMs / 4, 2 * Math.Max(_peers.TookMs, _peers.WaitedMs));
        foreach (var follower in _followers)
        {
            // A follower without peers is slow only if it does not move at all.
            var isAlone = follower.IsInSync && peers == 0;
            Offset? target =
                !follower.IsInSync ? view.HighWatermark
                : byPeers <= view.HighWatermark ? null
                : isAlone ? Offset.Min(follower.Flushed + 1, byPeers)
                : byPeers;
            follower.Pace.Look(follower.Flushed, target, isAlone ? slowMs : slowFromMs, stepMs, nowMs);
            follower.IsSlow = follower.IsInSync && follower.Pace.SlowForMs >= slowMs && follower.Flushed < byPeers;
            if (!follower.IsInSync && follower.Pace.SlowForMs > 0 && !follower.Probation.IsOver(nowMs))
            {
                follower.Probation.Restart(nowMs);
            }
        }
    }

    /// <summary>The highest offset that so many followers of the ISR have flushed.</summary>
    private Offset FlushedBy(int count)
    {
        var highest = Unknown;
        foreach (var follower in _followers)
        {
            var asFar = 0;
            foreach (var other in _followers)
            {
                asFar += other.IsInSync && other.Flushed >= follower.Flushed ? 1 : 0;
            }

            highest = asFar >= count ? Offset.Max(highest, follower.Flushed) : highest;
        }

        return highest;
    }

    private IsrProposal Propose(ReadView view, long maxLagMs, long slowMs, long nowMs)
    {
        foreach (var slow in _followers.Where(follower => follower.IsSlow))
        {
            slow.Probation.Begin(slowMs, nowMs);
        }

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
        )
        {
            Disqualified = [.. _followers.Where(follower => follower.IsDisqualified).Select(follower => follower.Id)],
        };
    }

    private bool Belongs(Follower follower, ReadView view, long maxLagMs, long nowMs) =>
        follower.IsInSync ? !follower.IsSlow && nowMs - follower.Goal.SetAtMs <= maxLagMs : Joins(follower, view);

    // With a lower start offset it would bring deleted records back when it leads.
    private bool Joins(Follower follower, ReadView view) =>
        follower.JoinsUntilMs is not null && HasCaughtUp(follower, view) && follower.Start >= view.LogStartOffset;

    // A new leader's high watermark may be below what its predecessor has committed.
    private bool HasCaughtUp(Follower follower, ReadView view) =>
        follower.Flushed >= Offset.Max(view.HighWatermark, EpochStart);

    public sealed class Follower(int id)
    {
        // Fields, because they change in place.
        public FollowerPace Pace;
        public Probation Probation;
        public Standstill Standstill;

        public int Id => id;

        /// <summary>The connection of its last fetch; null before the first.</summary>
        public FetchLink? Link { get; set; }

        /// <summary>It is in sync, and holds the high watermark back far longer than its peers.</summary>
        public bool IsSlow { get; set; }

        /// <summary>It is unverified, and its log is of no use.</summary>
        public bool IsDisqualified { get; set; }

        public bool IsInSync { get; set; }

        public bool IsProposed { get; set; }

        public long? JoinsUntilMs { get; set; }

        public Offset Flushed { get; set; } = Unknown;

        public Offset Start { get; set; } = Unknown;

        public Offset CleanUpTo { get; set; }

        public bool IsPlain { get; set; }

        public Offset CleanGoal { get; set; }

        public Offset EndAtLastFetch { get; set; } = new(long.MaxValue);

        public (long BrokerEpoch, long Sequence) LastFetch { get; set; }

        /// <summary>A past end of the leader's log that the follower has yet to reach. Its age is the follower's lag.</summary>
        public (Offset Offset, long SetAtMs) Goal { get; set; }
    }
}
