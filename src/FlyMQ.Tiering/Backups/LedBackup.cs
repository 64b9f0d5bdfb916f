using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Backups;

/// <summary>A leader's answer to the requests for a backup of its partition, in one epoch. The upkeep's round owns it.</summary>
internal sealed class LedBackup(TieredLog log, LeaderEpoch epoch)
{
    // Later requests wait for this one. Otherwise a stream of them would leave all unanswered.
    private long _askedAt;
    private long _seenAt;
    private Offset? _goal;
    private (long At, long SeenMs) _closed;

    /// <summary>The records below it are due, whatever the lags allow.</summary>
    public Offset Goal => _goal ?? Offset.Zero;

    /// <summary>A request waits for this leader.</summary>
    public bool IsAsked => _askedAt != 0;

    /// <returns>True if a request has come since the last call.</returns>
    public bool Follow(TierImage? tiers)
    {
        var state = log.Pointer.Backup;
        if (_askedAt <= state.DoneFor || log.Config.IsCopyDisabled)
        {
            _askedAt = state.IsAsked && !log.Config.IsCopyDisabled ? state.AskedAt : 0;
            _goal = null;
        }

        // The savepoint of that catalog must not lie beyond the goal, so the high watermark is read after it.
        if (IsAsked && _goal is null && tiers is { Stranger: null } && tiers.Catalog?.Version >= _askedAt)
        {
            _goal = GoalOrNull(state, log.Partition.View);
        }

        var isNew = IsAsked && state.AskedAt > _seenAt;
        _seenAt = state.AskedAt;
        return isNew;
    }

    /// <summary>Whether the deletion that has closed the topic has had twice its time. Its node may have died.</summary>
    public bool IsLeftClosed(long nowMs, TieringOptions options)
    {
        var at = log.Pointer.Backup.ClosedAt;
        _closed = _closed.At == at ? _closed : (at, nowMs);
        return at != 0 && nowMs - _closed.SeenMs >= 2 * options.DeletionWaitMs;
    }

    /// <param name="next">The first offset that is neither uploaded nor deleted.</param>
    /// <returns>Null if the quorum knows all.</returns>
    public BackupReport? Report(ClusterImage image, ReadView view, Offset next, bool hasUploadFailed)
    {
        var id = log.Partition.Id;
        if (_goal is not { } goal || image.PointerOrNull(id) is not { } pointer || pointer.Backup.DoneFor >= _askedAt)
        {
            return null;
        }

        if (next >= goal)
        {
            return new BackupReport(id, epoch, _askedAt, BackupHoldup.None);
        }

        var holdup =
            log.Partition.Log.FenceReason is not null ? BackupHoldup.Log
            : next < view.LastStableOffset ? (hasUploadFailed ? BackupHoldup.Bucket : BackupHoldup.None)
            : next < view.HighWatermark ? BackupHoldup.Transaction
            : BackupHoldup.Replicas;
        return holdup == pointer.Backup.Holdup ? null : new BackupReport(id, epoch, DoneFor: 0, holdup);
    }

    // A mirror's open transaction lasts as long as the mirror is paused, and the source has its records. A closed partition
    // has acknowledged all that it ever will only at its end, and once it does refuse records.
    private Offset? GoalOrNull(BackupState state, ReadView view) =>
        log.Partition.Mirror is not null && view.HighWatermark >= view.EpochStartOffset
            ? log.Partition.DecidedBelow(view)
        : !state.IsClosed ? Offset.Max(view.HighWatermark, view.EpochStartOffset)
        : view.Tier?.Bounds.ClosedAt == state.ClosedAt ? log.Partition.Log.EndOffset
        : null;
}
