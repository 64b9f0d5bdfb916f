using FlyMQ.Partitions.Follower;
using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Replication;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Partitions;

// The members of a partition with several replicas. They choose its role, and pass each question on to it.
public sealed partial class Partition
{
    // Null on a partition with one replica, which then pays nothing for them.
    private volatile Watchers? _replicaWatchers;
    private volatile ReplicaAssignment? _assignment;
    private volatile OldCopy? _oldCopy;
    private volatile ConfirmedLog? _confirmed;

    /// <summary>True once <see cref="Assign"/> has told of other replicas.</summary>
    public bool IsReplicated => _replicaWatchers is not null;

    /// <summary>The node's throttle, if <c>leader.replication.throttled.replicas</c> names this replica.</summary>
    public ReplicationThrottle? LeaderThrottle { get; set; }

    /// <summary>The node's throttle, if <c>follower.replication.throttled.replicas</c> names this replica.</summary>
    public ReplicationThrottle? FollowerThrottle { get; set; }

    /// <summary>The throttle that holds for this replica's fetches now (KIP-73).</summary>
    internal ReplicationThrottle? ThrottleOfFetches =>
        FollowerThrottle is { } throttle
        && _assignment is { } roles
        && !roles.Isr.Contains(roles.Self)
        && !roles.Eligible.Contains(roles.Self)
            ? throttle
            : null;

    /// <summary>The node is about to hand over its leaderships.</summary>
    internal bool IsLeaving { get; private set; }

    /// <summary>Null unless the other replicas may have cleaned their logs without waiting for this one.</summary>
    internal OldCopy? OldCopy => _oldCopy;

    /// <summary>Null until a generation of the folder was begun for this replica.</summary>
    internal ConfirmedLog? Confirmed => _confirmed;

    /// <summary>Whether a follower may cut records that it knows to be committed.</summary>
    public bool MayCutCommitted => _rules.AcceptsLoss || !(Log.LatestEpoch >= _assignment?.UncleanEpoch);

    /// <summary>Null until <see cref="Assign"/> has told of other replicas.</summary>
    internal ReplicaAssignment? Assignment => _assignment;

    /// <summary>The work of the cleaner, in the bucket or on this log; null unless the topic is compacted.</summary>
    public CleaningFigures? Cleaning =>
        Log.Cleaning is { } local && _remote?.Cleaning is { } tiered
            ? tiered with
            {
                Failure = tiered.Failure ?? local.Failure,
            }
            : Log.Cleaning;

    /// <summary>Null unless this node leads.</summary>
    public LeaderRole? Leader => _leader;

    /// <summary>Null unless this node follows.</summary>
    public FollowerRole? Follower => _follower;

    // A follower with a wrong clock would delete its copy, stay in sync, and give its start offset to all when it leads.
    bool ILogListener.AppliesRetention =>
        _view is var view && (view.IsLeader || (view.LeaderEpoch != LeaderEpoch.None && !IsReplicated));

    /// <summary>Leads, follows or waits, as the metadata says. Older epochs are ignored. May read files.</summary>
    /// <returns>False when this node should lead and cannot yet. The call has to be repeated.</returns>
    public bool Assign(ReplicaAssignment assignment)
    {
        Replicas = new ReplicaCounts(assignment.Isr.Length, assignment.ReplicationFactor);
        _oldCopy = OldCopy.Of(Log, _oldCopy, _assignment, assignment);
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

        _leader?.Update(assignment);
        Notify();
        return true;
    }

    /// <summary>The ISR that the controller should be asked for; null if none. Called by the upkeep.</summary>
    /// <param name="maxLagMs">A follower that is behind for longer leaves the ISR.</param>
    public IsrProposal? CheckReplicas(long maxLagMs) => _leader?.CheckReplicas(maxLagMs, slowMs: 0);

    /// <summary>The lag of each follower; none when this node does not lead.</summary>
    public IReadOnlyList<FollowerLag> FollowerLags()
    {
        lock (_gate)
        {
            return _leader?.Isr?.Lags(_view, MonotonicMs()) ?? [];
        }
    }

    /// <summary>None once the log of every replica that may be elected starts at an offset or later (KIP-107).</summary>
    public ValueTask<ErrorCode> WaitForDeletionAsync(Offset start, int timeoutMs, CancellationToken abandoned)
    {
        lock (_gate)
        {
            return !IsReplicated
                ? new ValueTask<ErrorCode>(ErrorCode.None)
                : _leader?.WaitForDeletionAsync(start, timeoutMs, abandoned)
                    ?? new ValueTask<ErrorCode>(ErrorCode.NotLeaderOrFollower);
        }
    }

    /// <summary>Whether this node leads, and may send a consumer at an offset to a follower.</summary>
    public bool CanFollowerServe(int replica, Offset from)
    {
        lock (_gate)
        {
            return _leader?.Isr?.CanServe(replica, from) == true && !(from < _view.Tier?.Bounds.CleanedBelow);
        }
    }

    /// <summary>
    /// Reads as <see cref="Read"/> does, on an in-sync follower too (KIP-392). A consumer gives up its position when
    /// told that it is out of range. So a follower says that only of what the leader has deleted, and else answers
    /// NOT_LEADER_OR_FOLLOWER.
    /// </summary>
    public PartitionRead ReadAnyReplica(in PartitionReadRequest request)
    {
        var view = _view;
        var isInSync =
            _assignment is { Leader: >= 0 } roles
            && roles.LeaderEpoch == view.LeaderEpoch
            && roles.Isr.Contains(roles.Self);
        return isInSync && !view.IsLeader && _follower is { HasLostLeader: false } follower
            ? follower.Read(view, request)
            : _reader.Read(view, request);
    }

    /// <summary>From now on acks=1 waits for the followers too.</summary>
    /// <returns>Completes when they have all that was acknowledged before, or cannot get it in that time.</returns>
    public Task BeginLeaving(int timeoutMs)
    {
        lock (_gate)
        {
            IsLeaving = true;
            return _view.HighWatermark < _view.EndOffset && _leader is { HandsOver: true } leader
                ? leader.WaitAsync(_view.EndOffset, onAllReplicas: true, timeoutMs, default).AsTask()
                : Task.CompletedTask;
        }
    }

    /// <summary>Lets the other replicas hear of the progress.</summary>
    public void Confirm(ConfirmedLog log)
    {
        _confirmed = log;
        RequestUpkeep();
        Notify();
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

    /// <summary>The throttle that holds for the records sent to a follower now.</summary>
    internal ReplicationThrottle? ThrottleOfAnswersTo(int replica)
    {
        if (LeaderThrottle is not { } throttle)
        {
            return null;
        }

        lock (_gate)
        {
            return _leader?.Isr?.IsAwaited(replica) == true ? null : throttle;
        }
    }

    /// <summary>Under the lock. Nothing is appended, and nobody leads, until <see cref="EndCut"/>.</summary>
    internal void BeginCut(Offset end)
    {
        // They remember batches that are about to go, and are read again afterwards.
        _producers.EndForCut(end, NowMs());
        _cuts++;
    }

    /// <summary>Called also if the role has changed meanwhile.</summary>
    internal void EndCut()
    {
        lock (_gate)
        {
            // New records will have the offsets of those that were cut, and are neither flushed nor committed.
            _flushed = Log.FlushedOffset;
            _lastFollower?.ForgetAbove(Log.EndOffset);
            var watermark = Offset.Min(_view.HighWatermark, Log.EndOffset);
            _view = _view with
            {
                HighWatermark = watermark,
                LastStableOffset = Offset.Min(_view.LastStableOffset, watermark),
            };
            PublishChange();
            _cuts++;
            QueueForUpkeep();
        }
    }

    // Leader and followers each clean their own log.
    CleaningLimits? ILogListener.CleaningLimits()
    {
        LostMarkers.Heal(this);
        lock (_gate)
        {
            if (!KnowsProducers || _fenceReason is not null)
            {
                return null;
            }

            // The bucket may have the value that a local tombstone deletes. So it is like a replica that has cleaned nothing, or as far as a backup has.
            var remote = _remote;
            var bounds = remote?.Bounds;
            var (others, goal) = bounds is null or { IsBackup: true }
                ? _leader?.Cleaning ?? _follower?.Cleaning ?? default
                : default;
            others = Offset.Min(others, bounds?.TombstonesMayGoBelow ?? others);
            // A restore to a time needs the values that later ones replace, so a backup gets them first.
            var uploaded =
                bounds is { IsBackup: true } && remote!.Cleaning is not null ? bounds.Next : _view.LastStableOffset;
            return new CleaningLimits(Offset.Min(DecidedBelow(_view), uploaded), _view.HighWatermark, others)
            {
                Goal = goal,
                UndecidedFromProducer =
                    _assignment?.Isr.Contains(_assignment.Self) == false ? Mirroring.MirroredProducers.First : null,
                Withdrawn = _view.Aborted.Withdrawn is { IsEmpty: false } withdrawn ? withdrawn : null,
                IsCleanedInBucket = remote?.Cleaning is not null && bounds is { IsBackup: false },
            };
        }
    }

    IReadOnlyList<ProducerSnapshotEntry>? ILogListener.CurrentProducers()
    {
        lock (_gate)
        {
            _producers.Expire(NowMs());
            return _producers.States?.Snapshot();
        }
    }

    // A fenced replica is copied again. A log without a second copy serves better as it is.
    void ILogListener.OnCleanerFoundDamage(string damage)
    {
        if (IsReplicated)
        {
            Log.Fence(damage);
        }
    }

    void ILogListener.OnCleaned()
    {
        // The new view lacks the aborted transactions that are gone, and the other replicas hear of the progress.
        Refresh();
        RequestUpkeep();
        Notify();
    }

    private void Follow(LeaderEpoch epoch)
    {
        lock (_gate)
        {
            if (_closed || epoch < _view.LeaderEpoch || epoch == _follower?.Epoch)
            {
                return;
            }

            // The producers stay: a follower tracks them, so that it can lead at once and can delete old segments.
            StepDown(epoch);
            _follower = _lastFollower = new FollowerRole(this, epoch, _lastFollower);
        }

        _events.Resigned(epoch);
        Notify();
    }
}
