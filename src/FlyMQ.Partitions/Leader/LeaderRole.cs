using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>
/// One unbroken time as a partition's leader, through one leader epoch or several: the requests that wait, and the
/// followers. Nothing that was appended in this time is cut before it ends. The partition's lock guards the fields.
/// </summary>
public sealed class LeaderRole(Partition partition, LeaderEpoch firstEpoch)
{
    /// <summary>Clients may write to a former leader until they renew their metadata, by default for five minutes.</summary>
    private const long StaleMetadataMs = 300_000;

    private readonly PendingAcks _acks = partition.NewPendingAcks();
    private PendingAcks? _flushes;
    private PendingAcks? _deletions;
    private LeaderEpoch _epoch;
    private long _epochBeganAtMs;

    /// <summary>Null unless there are other replicas.</summary>
    public InSyncReplicas? Isr { get; private set; }

    /// <summary>
    /// A tiered partition's start when the role began. Only committed records are deleted, so the high watermark begins
    /// there. A later start proves nothing about this log, because it may be a successor's.
    /// </summary>
    public Offset DeletedBelow { get; init; }

    /// <summary>Another node may lead by now. Clients are refused, and followers are still served.</summary>
    public bool IsSuspended { get; private set; }

    /// <summary>Under the lock. A record that only this replica has would be lost in the coming change of leader.</summary>
    public bool HandsOver => Isr is { } isr && (partition.IsLeaving || isr.ExpectsHandover) && !isr.IsBelow(MinInSync);

    /// <summary>Under the lock. A client's batch may have overtaken one that went to a former leader.</summary>
    public bool IsNew =>
        partition.IsReplicated && _epoch.Value > 0 && partition.MonotonicMs() - _epochBeganAtMs < StaleMetadataMs;

    /// <summary>The requests that wait for the high watermark.</summary>
    public int Waiters => _acks.Count;

    /// <summary>Under the lock.</summary>
    public Leadership Progress => new(firstEpoch, _epoch, partition.View.HighWatermark, partition.Flushed);

    /// <summary>Under the lock. How far all followers have cleaned, and how far one of them waits for that.</summary>
    public (Offset CleanOnAll, Offset Goal) Cleaning =>
        (Isr?.CleanOnFollowers() ?? new Offset(long.MaxValue), Isr?.CleanGoal(Offset.Zero) ?? Offset.Zero);

    private int MinInSync => partition.Rules.MinInSyncReplicas;

    /// <summary>Under the lock. Waiters stay.</summary>
    /// <param name="assignment">Null for an only replica.</param>
    public void BeginEpoch(LeaderEpoch epoch, ReplicaAssignment? assignment)
    {
        (_epoch, _epochBeganAtMs, IsSuspended) = (epoch, partition.MonotonicMs(), false);
        Isr = assignment is null ? null : new InSyncReplicas(assignment, partition.Log.EndOffset, _epochBeganAtMs);
    }

    /// <summary>Under the lock. The offset that the high watermark may rise to.</summary>
    public Offset Committed(Offset flushed) => Isr?.Committed(flushed, MinInSync) ?? flushed;

    /// <summary>Under the lock. Completes the waits that a new view satisfies.</summary>
    public void OnPublished(ReadView view)
    {
        _acks.CompleteUpTo(view.HighWatermark);
        _deletions?.CompleteUpTo(Isr?.LowWatermark(view.LogStartOffset) ?? view.LogStartOffset);
    }

    /// <summary>Under the lock.</summary>
    public void OnFlushed(Offset flushed) => _flushes?.CompleteUpTo(flushed);

    /// <summary>Under the lock. Waits for records that are not yet committed, or not yet flushed here.</summary>
    public ValueTask<ErrorCode> WaitAsync(
        Offset required,
        bool onAllReplicas,
        int timeoutMs,
        CancellationToken abandoned
    )
    {
        ErrorCode? refusal =
            IsSuspended ? ErrorCode.NotLeaderOrFollower
            : partition.IsFenced ? ErrorCode.KafkaStorageError
            : onAllReplicas && Isr?.IsBelow(MinInSync) == true ? ErrorCode.NotEnoughReplicasAfterAppend
            : timeoutMs <= 0 ? ErrorCode.RequestTimedOut
            : null;
        if (refusal is { } error)
        {
            return new ValueTask<ErrorCode>(error);
        }

        var waiters = onAllReplicas ? _acks : _flushes ??= partition.NewPendingAcks();
        return new ValueTask<ErrorCode>(waiters.Add(required, timeoutMs, abandoned).Task);
    }

    /// <summary>Under the lock.</summary>
    public ValueTask<ErrorCode> WaitForDeletionAsync(Offset start, int timeoutMs, CancellationToken abandoned) =>
        Isr is null ? new ValueTask<ErrorCode>(ErrorCode.NotLeaderOrFollower)
        : Isr.LowWatermark(partition.View.LogStartOffset) >= start ? new ValueTask<ErrorCode>(ErrorCode.None)
        : new ValueTask<ErrorCode>((_deletions ??= partition.NewPendingAcks()).Add(start, timeoutMs, abandoned).Task);

    /// <summary>Under the lock.</summary>
    public void FailWaiters(ErrorCode error)
    {
        _acks.FailAll(error);
        _flushes?.FailAll(error);
        _deletions?.FailAll(error);
    }

    /// <summary>Under the lock. Later calls of the role change nothing.</summary>
    public void End()
    {
        Isr = null;
        FailWaiters(ErrorCode.NotLeaderOrFollower);
        _acks.Dispose();
        _flushes?.Dispose();
        _deletions?.Dispose();
    }

    /// <summary>Takes a later state of the current leader epoch.</summary>
    public void Update(ReplicaAssignment assignment)
    {
        lock (partition.Gate)
        {
            if (Isr is { } isr && _epoch == assignment.LeaderEpoch)
            {
                isr.Update(assignment);
                partition.PublishChange();
                if (isr.IsBelow(MinInSync))
                {
                    _acks.FailAll(ErrorCode.NotEnoughReplicasAfterAppend);
                }
            }
        }
    }

    /// <summary>Suspends the leadership while neither the quorum nor the followers vouch for it, or resumes it.</summary>
    /// <param name="hasLostContact">The node cannot trust its image.</param>
    /// <param name="sessionMs">A follower that is silent for so long may follow another node.</param>
    /// <returns>True if <see cref="IsSuspended"/> has changed.</returns>
    public bool Review(bool hasLostContact, long sessionMs)
    {
        lock (partition.Gate)
        {
            if (
                Isr is not { } isr
                || IsSuspended == (hasLostContact && !isr.HasMajority(partition.MonotonicMs() - sessionMs))
            )
            {
                return false;
            }

            IsSuspended = !IsSuspended;
            partition.PublishChange();
            FailWaiters(ErrorCode.NotLeaderOrFollower);
        }

        partition.Notify();
        return true;
    }

    /// <inheritdoc cref="InSyncReplicas.NoteAbsent"/>
    public void NoteAbsent(int replica)
    {
        lock (partition.Gate)
        {
            Isr?.NoteAbsent(replica);
        }
    }

    /// <inheritdoc cref="InSyncReplicas.Check"/>
    public IsrProposal? CheckReplicas(long maxLagMs, long slowMs)
    {
        IsrProposal? proposal;
        bool advanced;
        lock (partition.Gate)
        {
            if (Isr is not { } isr || partition.IsFenced)
            {
                return null;
            }

            proposal = isr.Check(partition.View, MinInSync, maxLagMs, slowMs, partition.MonotonicMs());
            advanced = PublishIfCommitted();
            if (!isr.IsAtRest(partition.View))
            {
                partition.QueueForUpkeep();
            }
        }

        if (advanced)
        {
            partition.Notify();
        }

        return proposal;
    }

    /// <summary>Compares a follower's log with this one, and counts it if it is a prefix. May read files.</summary>
    /// <param name="mayJoin">The follower's broker is active under the epoch of its fetch.</param>
    /// <param name="isInSync">False if the position has to be told again, even unchanged.</param>
    public ReplicaAnswer OnFetch(
        int replica,
        FetchLink link,
        in ReplicaFetchHead fetch,
        in ReplicaPosition position,
        bool mayJoin,
        out bool isInSync
    )
    {
        var answer = Answer(replica, link, fetch, position, mayJoin, out isInSync, out var obstacle);
        if (obstacle is not null)
        {
            partition.Events.FollowerCannotJoin(replica, position.End, obstacle);
        }

        return answer;
    }

    /// <param name="obstacle">Set once, when the follower has stood before it for a while.</param>
    private ReplicaAnswer Answer(
        int replica,
        FetchLink link,
        in ReplicaFetchHead fetch,
        in ReplicaPosition position,
        bool mayJoin,
        out bool isInSync,
        out string? obstacle
    )
    {
        // DeleteRecords can leave the start inside a batch, and a follower takes whole batches.
        var log = partition.Log;
        var first = log.StartOffset;
        var isDeleted = partition.Remote is not { } remote || remote.Bounds.StartWith(first) >= first;
        if (isDeleted && (position.End < first || position.State == FollowerState.Broken))
        {
            first = Offset.Min(first, log.Locate(first, mayReadFiles: true)?.BaseOffset ?? first);
        }

        (isInSync, obstacle) = (false, null);
        ReplicaAnswer answer;
        bool advanced;
        lock (partition.Gate)
        {
            if (position.LeaderEpoch > _epoch)
            {
                Isr?.NoteAbsent(replica);
            }

            // A damaged log may be shorter than it was, and followers must not cut theirs to it.
            if (
                Isr is not { } isr
                || _epoch != position.LeaderEpoch
                || partition.IsFenced
                || isr.Admit(replica, fetch) is not { } follower
            )
            {
                return default;
            }

            follower.Link = link;
            partition.QueueForUpkeep();
            answer = WithTieredStart(Compare(position, first, isr.HasAllCommitted(follower)), position);
            if (answer.Kind != ReplicaAnswerKind.Records)
            {
                follower.JoinsUntilMs = null;
                var isWithheld = answer.Kind == ReplicaAnswerKind.Restart && !isr.TryRelease(follower, position);
                if (follower.Standstill.HasLasted(position.End, partition.MonotonicMs()))
                {
                    obstacle = ObstacleOf(answer, isWithheld);
                }

                return isWithheld ? default : answer;
            }

            follower.Standstill = default;
            var hasCleaned =
                (follower.CleanUpTo, follower.CleanGoal, follower.IsPlain)
                != (position.CleanUpTo, position.CleanGoal, position.IsPlain);
            isr.Note(follower, position, mayJoin, partition.View, MinInSync, partition.MonotonicMs(), fetch.IsEarly);
            isInSync = follower.IsInSync;
            // The other followers have to hear how far all have cleaned.
            advanced = PublishIfCommitted() || hasCleaned;
            _deletions?.CompleteUpTo(isr.LowWatermark(partition.View.LogStartOffset));
            var cleanOnAll = Offset.Min(ConfirmedLog.CleanUpToOf(partition), isr.CleanOnFollowers());
            answer = answer with
            {
                Offset = partition.View.HighWatermark,
                CleanOnAll = cleanOnAll,
                IsPlain = cleanOnAll > Offset.Zero && log.IsPlain,
                CleanGoal = isr.CleanGoal(log.CleanGoal),
            };
        }

        if (advanced)
        {
            partition.Notify();
        }

        return answer;
    }

    private static string ObstacleOf(in ReplicaAnswer answer, bool isWithheld) =>
        isWithheld ? "Its log does not fit this one, and is kept because it may be elected."
        : answer.Kind == ReplicaAnswerKind.Restart
            ? $"It has to begin again at offset {answer.Offset}. In a tiered topic its node needs the bucket for that."
        : $"It has to cut its log at offset {answer.Offset}. Its node's log says why it does not.";

    /// <summary>Under the lock.</summary>
    private ReplicaAnswer Compare(in ReplicaPosition position, Offset first, bool hasAllCommitted)
    {
        var view = partition.View;
        var answer = new ReplicaAnswer(partition.Id, ReplicaAnswerKind.Records, _epoch, first, view.LogStartOffset);
        if (position.State == FollowerState.Broken || position.LastEpoch > _epoch)
        {
            return answer with { Kind = ReplicaAnswerKind.Restart };
        }

        if (!hasAllCommitted && IsDeleted(position.LastEpoch))
        {
            // The follower may give up what it has before this log's first batch, which compaction can put beyond its start.
            var firstBatch = Offset.Max(answer.Start, partition.Log.EndOfEpoch(position.LastEpoch).EndOffset);
            return answer with { Kind = ReplicaAnswerKind.Restart, Start = firstBatch };
        }

        if (position.LastEpoch != LeaderEpoch.None)
        {
            var end = partition.Reader.EndOfEpoch(view, position.LastEpoch);
            if (end.Epoch < position.LastEpoch || end.EndOffset < position.End)
            {
                return answer with { Kind = ReplicaAnswerKind.Diverging, Epoch = end.Epoch, Offset = end.EndOffset };
            }
        }

        var isOutside = position.End < first || position.End > view.EndOffset;
        return isOutside ? answer with { Kind = ReplicaAnswerKind.Restart } : answer;
    }

    /// <summary>
    /// Under the lock. A follower that is told to cut or to restart may give up all that the bucket has. One that copies
    /// deletes only what this log has deleted too. An empty one learns from an offset beyond the start that it needs the bucket.
    /// </summary>
    private ReplicaAnswer WithTieredStart(ReplicaAnswer answer, in ReplicaPosition position) =>
        partition.View.Tier is not { LocalStart: var local } ? answer
        : answer.Kind == ReplicaAnswerKind.Records ? answer with { Start = Offset.Min(answer.Start, local) }
        : position.End > Offset.Zero ? answer with { Start = Offset.Max(answer.Start, local) }
        : answer;

    /// <summary>
    /// Under the lock. Nothing tells where such an epoch has ended. A follower would keep records that were never
    /// committed, and take their producers' retries for duplicates.
    /// </summary>
    private bool IsDeleted(LeaderEpoch epoch)
    {
        var start = partition.Log.StartOffset;
        if (epoch == LeaderEpoch.None || start == Offset.Zero)
        {
            return false;
        }

        // A log has no epoch at its start if it is empty, or was copied from a gap on.
        var (log, oldest) = (partition.Log, partition.Log.EpochAt(start));
        return oldest != LeaderEpoch.None
            ? epoch < oldest
            : epoch < _epoch && log.EpochAt(log.EndOfEpoch(epoch).EndOffset - 1) == LeaderEpoch.None;
    }

    /// <summary>Under the lock. Waiting fetches read again for each new view, so none is made in vain.</summary>
    private bool PublishIfCommitted() =>
        Committed(Offset.Min(partition.Flushed, partition.View.EndOffset)) > partition.View.HighWatermark
        && partition.PublishChange();
}
