using FlyMQ.Base.Clocks;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Tiering.Backups;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Reading;

namespace FlyMQ.Tiering.Uploading;

/// <summary>
/// A tiered partition in one leader epoch of this node: decides when to upload, and what to commit. The upkeep owns
/// it. Uploads and the cleaner's steps take turns, because each builds on the pointer. They set only their own outcome.
/// </summary>
internal sealed class LedTier(TieredLog log, LeaderEpoch epoch, NodeTiers tiers)
{
    private readonly TierParts _parts = tiers.Parts;
    private readonly UploadLag _lag = new(tiers.Parts.Options.MaxLagMs);
    private readonly RetryPause _uploads = new(tiers.Parts);
    private readonly RetryPause _downloads = new(tiers.Parts);
    private readonly LedBackup _backup = new(log, epoch);
    private readonly ExpiryWait _expiry = new(log, tiers.Parts);

    // Earlier records have waited under another leader, or before a restart.
    private readonly Offset _inheritedBelow = log.Partition.View.EndOffset;
    private readonly Lock _gate = new();

    // Under the lock.
    private bool _isWriting;
    private bool _hasCleanedLast;
    private bool _isUploadWaiting;
    private bool _isUrgent;

    // The writer sets it, and the upkeep clears it.
    private volatile TierChange? _uploaded;
    private volatile ManifestLink? _lastCleaned;
    private bool _isCommitted;
    private (long AtMs, Offset Start) _lastRetention = (long.MinValue, Offset.Zero);

    public LeaderEpoch Epoch => epoch;

    public TieredLog Log => log;

    public bool IsCurrent =>
        Partition.View is { IsLeader: true } view && view.LeaderEpoch == epoch && Partition.Remote == log;

    /// <summary>The last manifest of the cleaner that is known to have been committed.</summary>
    public ManifestLink? LastCleaned => _lastCleaned;

    /// <summary>No step of the cleaner waits for its commit, so the pointer tells what is left to clean.</summary>
    public bool IsSettled => _uploaded?.Manifest?.Rewrites is not { } rewrites || rewrites <= log.Pointer.Rewrites;

    /// <summary>The manifest that waits for its commit. It is proposed until it has an outcome.</summary>
    public TierChange? Uncommitted => _isCommitted ? null : _uploaded;

    /// <inheritdoc cref="LedBackup.IsAsked"/>
    public bool IsAsked => _backup.IsAsked;

    /// <inheritdoc cref="LedBackup.IsLeftClosed"/>
    public bool IsLeftClosed => _backup.IsLeftClosed(_parts.MonotonicMs(), _parts.Options);

    private Partition Partition => log.Partition;

    /// <summary>Takes the outcome of <see cref="Uncommitted"/>.</summary>
    public void OnCommit(bool isAccepted) => (_isCommitted, _uploaded) = (isAccepted, isAccepted ? _uploaded : null);

    /// <summary>Lets the next writer begin once the pointer has moved. Called in each round, after the commits.</summary>
    public void FollowPointer()
    {
        var pointer = log.Pointer;
        lock (_gate)
        {
            if (_uploaded is { } uploaded && uploaded.Revision != pointer.Revision)
            {
                _lastCleaned =
                    _hasCleanedLast && uploaded.Manifest == pointer.Manifest ? pointer.Manifest : _lastCleaned;
                (_isCommitted, _uploaded) = (false, null);
            }
        }
    }

    /// <inheritdoc cref="LedBackup.Follow"/>
    public bool FollowBackups(ClusterImage image)
    {
        if (!_backup.Follow(image.Tiers))
        {
            return false;
        }

        // The bucket may be back.
        _uploads.End();
        return true;
    }

    /// <inheritdoc cref="LedBackup.Report"/>
    public BackupReport? ReportBackup(ClusterImage image)
    {
        var view = Partition.View;
        return _backup.Report(image, view, NextOf(view), _uploads.HasFailed);
    }

    /// <summary>True if a step of the cleaner may begin. <see cref="EndWriting"/> has to follow then.</summary>
    public bool TryBeginCleaning()
    {
        lock (_gate)
        {
            var begins = !_isWriting && _uploaded is null && !(_hasCleanedLast && _isUploadWaiting);
            (_isWriting, _hasCleanedLast) = (_isWriting || begins, _hasCleanedLast || begins);
            return begins;
        }
    }

    /// <param name="change">Null if there is nothing to commit.</param>
    public void EndWriting(TierChange? change)
    {
        lock (_gate)
        {
            (_uploaded, _isWriting) = (change, false);
        }
    }

    /// <summary>True if an upload is due. <see cref="UploadAsync"/> has to follow then.</summary>
    /// <param name="mayUpload">The cluster has a catalog, and no stranger.</param>
    public bool TryBeginUpload(bool mayUpload)
    {
        var view = Partition.View;
        var eligible = EligibleUpTo(view);
        log.LagMs = log.Config.Uploads ? MeasureLag(NextOf(view), eligible) : 0;
        // Retention waits for the upload of what it takes.
        var expiredBelow = _parts.Options.TrashMs == 0 ? Offset.Zero : log.ExpiredBelow;
        var isUrgent = NextOf(view) < Offset.Max(_backup.Goal, expiredBelow);
        var isDue = mayUpload && _uploads.IsOver && NextOf(view) < DueUpTo(view, eligible, isUrgent);
        lock (_gate)
        {
            var begins = isDue && !_isWriting && _uploaded is null;
            _isUploadWaiting = isDue && !begins;
            _isUrgent = isUrgent;
            (_isWriting, _hasCleanedLast) = (_isWriting || begins, _hasCleanedLast && !begins);
            return begins;
        }
    }

    public async Task UploadAsync(UploadSlots slots)
    {
        TierChange? uploaded = null;
        try
        {
            await tiers.FindBucketAsync().ConfigureAwait(false);
            // The pointer first: the view's start may be later than the pointer's, and never earlier.
            var (pointer, view) = (log.Pointer, Partition.View);
            if (view.LeaderEpoch == epoch && Partition.Remote == log)
            {
                uploaded = await new Upload(tiers, slots, Partition, pointer, view)
                    .RunAsync(DueUpTo(view, EligibleUpTo(view), IsUrgent()))
                    .ConfigureAwait(false);
                _uploads.NoteSuccess();
            }
        }
        catch (IOException e)
        {
            _uploads.NoteFailure();
            log.Trust.OnFailure(e);
            // The log of a partition that is no longer led here may have been cut or deleted.
            if (e is ObjectStoreException || Partition.Leader is not null)
            {
                _parts.Events.Failed(TierWork.Upload, e, Partition);
            }
        }
        finally
        {
            EndWriting(uploaded);
        }
    }

    /// <summary>The commit of a later start or of other bytes, if one is due. It also keeps the manifest in memory.</summary>
    public TierChange? PlanRetention()
    {
        var (pointer, view, nowMs) = (log.Pointer, Partition.View, _parts.MonotonicMs());
        var (start, bytes) = (Offset.Max(pointer.Start, view.LogStartOffset), pointer.Bytes);
        var expiredBelow = Offset.Min(log.ExpiredBelow, view.HighWatermark);
        // In a backup the disks decide, because a range would expire earlier than its segment.
        start = log.Config.IsBackup ? _expiry.Limit(start, Offset.Max(start, expiredBelow)) : start;
        var objects = new CachedObjects(Partition, tiers);
        var manifest = start < pointer.End && _downloads.IsOver ? log.ManifestOf(pointer, objects) : null;
        var isDue = start != _lastRetention.Start || nowMs >= _lastRetention.AtMs + _parts.Options.RetentionIntervalMs;
        if (manifest is not null && isDue && Plan(manifest, start, objects) is { } plan)
        {
            (start, bytes) = plan;
            _lastRetention = (nowMs, start);
        }

        if (objects.Failure is not null)
        {
            _downloads.NoteFailure();
        }
        else if (manifest is not null && !objects.IsIncomplete)
        {
            _downloads.NoteSuccess();
        }

        // Records that were never uploaded expire too, but only after all that are before them.
        start = start >= pointer.End ? _expiry.Limit(start, Offset.Max(start, expiredBelow)) : start;
        return (start, bytes) == (pointer.Start, pointer.Bytes)
            ? null
            : new TierChange(Partition.Id, epoch, pointer.Revision, start) { Bytes = start < pointer.End ? bytes : 0 };
    }

    private (Offset Start, long Bytes)? Plan(Manifest manifest, Offset start, CachedObjects objects)
    {
        var config = Partition.Log.Config;
        var plan = PlanFrom(start, expires: !log.Config.IsBackup && log.Pointer.Hold is null);
        return plan is { Start: var wanted } && _expiry.Limit(start, wanted) is var limit && limit < wanted
            ? PlanFrom(limit, expires: false)
            : plan;

        (Offset Start, long Bytes)? PlanFrom(Offset from, bool expires) =>
            RemoteRetention.Plan(
                manifest,
                from,
                Partition.Log.BytesFrom(manifest.End),
                expires ? config : config with { Delete = false },
                TimeOfDay.Of(_parts.Time).EarliestMs,
                objects.RangesOf
            );
    }

    private Offset NextOf(ReadView view) => Offset.Max(log.Bounds.Next, view.LogStartOffset);

    private bool IsUrgent()
    {
        lock (_gate)
        {
            return _isUrgent;
        }
    }

    private long MeasureLag(Offset next, Offset eligible)
    {
        var lagMs = _lag.Measure(next, eligible, _parts.MonotonicMs());
        // With remote.copy.lag.* a record's wait begins long after its arrival.
        return next < Offset.Min(eligible, _inheritedBelow) && !log.Config.DelaysUploads
            ? Math.Max(lagMs, _parts.AgeMsOf(Partition.Id, next))
            : lagMs;
    }

    private Offset DueUpTo(ReadView view, Offset eligible, bool isUrgent) =>
        log.Config.IsCopyDisabled || Partition.Log.FenceReason is not null ? Offset.Zero
        : isUrgent ? Partition.DecidedBelow(view)
        : !log.Config.Uploads ? Offset.Zero
        : log.LagMs >= _parts.Options.MaxLagMs ? eligible
        : Offset.Min(eligible, Partition.Log.ClosedBelow);

    /// <summary>The end of the stable records that <c>remote.copy.lag.*</c> does not hold back.</summary>
    private Offset EligibleUpTo(ReadView view)
    {
        // Only uploaded records are compacted, so max.compaction.lag.ms allows no delay.
        if (
            log.Config is not { Uploads: true, DelaysUploads: true } config
            || Partition.Log.Config.Compaction?.MaxLagMs < long.MaxValue
        )
        {
            return Partition.DecidedBelow(view);
        }

        try
        {
            var (ms, bytes) = config.CopyLag;
            return Offset.Min(
                Partition.DecidedBelow(view),
                Partition.Log.AgedBelow(NextOf(view), ms, bytes, Partition.NowMs())
            );
        }
        catch (IOException e)
        {
            // An early upload does no harm.
            _parts.Events.Failed(TierWork.Upload, e, Partition);
            return Partition.DecidedBelow(view);
        }
    }
}
