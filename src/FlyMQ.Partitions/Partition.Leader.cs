using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions;

// A partition as the leader of other replicas: their fetches, the ISR, and the waits that depend on them.
public sealed partial class Partition
{
    // Null on a partition with one replica, which then pays nothing for them.
    private volatile Watchers? _replicaWatchers;
    private volatile ReplicaAssignment? _assignment;

    // Under the lock. The ISR is null unless this node leads other replicas.
    private InSyncReplicas? _isr;
    private PendingAcks? _flushes;
    private PendingAcks? _deletions;

    /// <summary>True once <see cref="Assign"/> has told of other replicas.</summary>
    public bool IsReplicated => _replicaWatchers is not null;

    /// <summary>Leads, follows or waits, as the metadata says. Older epochs are ignored. May read files.</summary>
    /// <returns>False when this node should lead and cannot yet. The call has to be repeated.</returns>
    public bool Assign(ReplicaAssignment assignment)
    {
        Replicas = new ReplicaCounts(assignment.Isr.Length, assignment.ReplicationFactor);
        _assignment = assignment;
        _replicaWatchers ??= new Watchers();
        RequestUpkeep();
        if (assignment.Leader != assignment.Self)
        {
            Follow(assignment.LeaderEpoch);
            return true;
        }

        if (!Lead(assignment.LeaderEpoch, assignment))
        {
            return false;
        }

        lock (_gate)
        {
            if (_isr is { } isr && _view.LeaderEpoch == assignment.LeaderEpoch)
            {
                isr.Update(assignment);
                PublishChange();
                if (isr.IsBelow(_rules.MinInSyncReplicas))
                {
                    _acks.FailAll(ErrorCode.NotEnoughReplicasAfterAppend);
                }
            }
        }

        Notify();
        return true;
    }

    /// <summary>The ISR that the controller should be asked for; null if none. Called by the upkeep.</summary>
    /// <param name="maxLagMs">A follower that is behind for longer leaves the ISR.</param>
    public IsrProposal? CheckReplicas(long maxLagMs)
    {
        IsrProposal? proposal;
        bool advanced;
        lock (_gate)
        {
            if (_isr is not { } isr || _fenceReason is not null)
            {
                return null;
            }

            proposal = isr.Check(_view, _rules.MinInSyncReplicas, maxLagMs, MonotonicMs());
            advanced = PublishIfCommitted(isr);
            if (!isr.IsAtRest(_view))
            {
                QueueForUpkeep();
            }
        }

        if (advanced)
        {
            Notify();
        }

        return proposal;
    }

    /// <summary>The lag of each follower; none when this node does not lead.</summary>
    public IReadOnlyList<FollowerLag> FollowerLags()
    {
        lock (_gate)
        {
            return _isr?.Lags(_view, MonotonicMs()) ?? [];
        }
    }

    /// <summary>None once the log of every replica that may be elected starts at an offset or later (KIP-107).</summary>
    public ValueTask<ErrorCode> WaitForDeletionAsync(Offset start, int timeoutMs, CancellationToken abandoned)
    {
        lock (_gate)
        {
            if (!IsReplicated || _isr?.LowWatermark(_view.LogStartOffset) >= start)
            {
                return new ValueTask<ErrorCode>(ErrorCode.None);
            }

            return _isr is null
                ? new ValueTask<ErrorCode>(ErrorCode.NotLeaderOrFollower)
                : new ValueTask<ErrorCode>(
                    (_deletions ??= new PendingAcks(_gate, _time)).Add(start, timeoutMs, abandoned).Task
                );
        }
    }

    /// <summary>The watcher also hears of appends, before they are flushed.</summary>
    /// <returns>False before the partition knows of other replicas.</returns>
    internal bool TryWatchAsReplica(IPartitionWatcher watcher)
    {
        var watchers = _replicaWatchers;
        watchers?.Add(watcher, 0);
        return watchers is not null;
    }

    internal void UnwatchAsReplica(IPartitionWatcher watcher) => _replicaWatchers?.Remove(watcher, 0);

    /// <summary>Compares a follower's log with this one, and counts it if it is a prefix. May read files.</summary>
    /// <param name="mayJoin">The follower's broker is active under the epoch of its fetch.</param>
    /// <param name="isInSync">False if the position has to be told again, even unchanged.</param>
    internal ReplicaAnswer OnFetch(
        int replica,
        in ReplicaFetchHead fetch,
        in ReplicaPosition position,
        bool mayJoin,
        out bool isInSync
    )
    {
        // DeleteRecords can leave the start inside a batch, and a follower takes whole batches.
        var first = Log.StartOffset;
        if (position.End < first || position.State == FollowerState.Broken)
        {
            first = Offset.Min(first, Log.Locate(first, mayReadFiles: true)?.BaseOffset ?? first);
        }

        isInSync = false;
        ReplicaAnswer answer;
        bool advanced;
        lock (_gate)
        {
            // A damaged log may be shorter than it was, and followers must not cut theirs to it.
            if (
                _isr is not { } isr
                || _view.LeaderEpoch != position.LeaderEpoch
                || _fenceReason is not null
                || isr.Admit(replica, fetch) is not { } follower
            )
            {
                return default;
            }

            QueueForUpkeep();
            answer = Compare(position, first, hasAllCommitted: isr.MayBeElected(follower));
            if (answer.Kind != ReplicaAnswerKind.Records)
            {
                follower.JoinsUntilMs = null;
                return answer.Kind == ReplicaAnswerKind.Restart && !isr.TryRelease(follower) ? default : answer;
            }

            var hasCleaned = (follower.CleanUpTo, follower.CleanGoal) != (position.CleanUpTo, position.CleanGoal);
            isr.Note(follower, position, mayJoin, _view, MonotonicMs());
            isInSync = follower.IsInSync;
            // The other followers have to hear how far all have cleaned.
            advanced = PublishIfCommitted(isr) || hasCleaned;
            _deletions?.CompleteUpTo(isr.LowWatermark(_view.LogStartOffset));
            answer = answer with
            {
                Offset = _view.HighWatermark,
                CleanOnAll = Offset.Min(Log.CleanUpTo, isr.CleanOnFollowers()),
                CleanGoal = isr.CleanGoal(Log.CleanGoal),
            };
        }

        if (advanced)
        {
            Notify();
        }

        return answer;
    }

    /// <summary>Under the lock.</summary>
    private ReplicaAnswer Compare(in ReplicaPosition position, Offset first, bool hasAllCommitted)
    {
        var answer = new ReplicaAnswer(Id, ReplicaAnswerKind.Records, _view.LeaderEpoch, first, _view.LogStartOffset);
        if (
            position.State == FollowerState.Broken
            || position.LastEpoch > _view.LeaderEpoch
            || (!hasAllCommitted && IsDeleted(position.LastEpoch))
        )
        {
            return answer with { Kind = ReplicaAnswerKind.Restart };
        }

        if (position.LastEpoch != LeaderEpoch.None)
        {
            var end = _reader.EndOfEpoch(_view, _view.LeaderEpoch, position.LastEpoch);
            if (end.Epoch < position.LastEpoch || end.EndOffset < position.End)
            {
                return answer with { Kind = ReplicaAnswerKind.Diverging, Epoch = end.Epoch, Offset = end.EndOffset };
            }
        }

        var isOutside = position.End < first || position.End > _view.EndOffset;
        return isOutside ? answer with { Kind = ReplicaAnswerKind.Restart } : answer;
    }

    /// <summary>
    /// Under the lock. Nothing tells where such an epoch has ended. A follower would keep records that were never
    /// committed, and take their producers' retries for duplicates.
    /// </summary>
    private bool IsDeleted(LeaderEpoch epoch)
    {
        var start = Log.StartOffset;
        if (epoch == LeaderEpoch.None || start == Offset.Zero)
        {
            return false;
        }

        var oldest = Log.EpochAt(start);
        return epoch < (oldest == LeaderEpoch.None ? _view.LeaderEpoch : oldest);
    }

    /// <summary>Under the lock. Waiting fetches read again for each new view, so none is made in vain.</summary>
    private bool PublishIfCommitted(InSyncReplicas isr) =>
        isr.Committed(Offset.Min(_flushed, _view.EndOffset), _rules.MinInSyncReplicas) > _view.HighWatermark
        && PublishChange();

    private long MonotonicMs() => (long)_time.GetElapsedTime(0).TotalMilliseconds;
}
