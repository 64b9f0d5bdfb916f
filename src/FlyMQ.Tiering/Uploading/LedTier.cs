using FlyMQ.Files.Clocks;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Reading;

namespace FlyMQ.Tiering.Uploading;

/// <summary>
/// A tiered partition in one leader epoch of this node: decides when to upload, and what to commit. The upkeep owns
/// it. An upload that is under way sets only its own outcome.
/// </summary>
internal sealed class LedTier(TieredLog log, LeaderEpoch epoch, NodeTiers tiers)
{
    private readonly TierParts _parts = tiers.Parts;
    private readonly UploadLag _lag = new(tiers.Parts.Options.MaxLagMs);
    private readonly Backoff _uploads = new(tiers.Parts);
    private readonly Backoff _downloads = new(tiers.Parts);
    private volatile bool _isUploading;
    private volatile TierChange? _uploaded;
    private bool _isCommitted;
    private (long AtMs, Offset Start) _lastRetention = (long.MinValue, Offset.Zero);

    public LeaderEpoch Epoch => epoch;

    /// <summary>The upload that waits for its commit. It is proposed until it has an outcome.</summary>
    public TierChange? Uncommitted => _isCommitted ? null : _uploaded;

    private Partition Partition => log.Partition;

    /// <summary>Takes the outcome of <see cref="Uncommitted"/>.</summary>
    public void OnCommit(bool isAccepted) => (_isCommitted, _uploaded) = (isAccepted, isAccepted ? _uploaded : null);

    /// <summary>True if an upload is due. <see cref="UploadAsync"/> has to follow then.</summary>
    /// <param name="mayUpload">The cluster has a catalog, and no stranger.</param>
    public bool TryBeginUpload(bool mayUpload)
    {
        var view = Partition.View;
        if (_uploaded is { } uploaded && uploaded.Revision != log.Pointer.Revision)
        {
            (_isCommitted, _uploaded) = (false, null);
        }

        log.LagMs = log.Config.Uploads ? _lag.Measure(NextOf(view), view.LastStableOffset, _parts.MonotonicMs()) : 0;
        var isDue = mayUpload && !_isUploading && _uploaded is null && _uploads.IsOver && NextOf(view) < DueUpTo(view);
        if (isDue)
        {
            _isUploading = true;
        }

        return isDue;
    }

    /// <param name="findBucket">Fails unless this node's bucket is the cluster's.</param>
    public async Task UploadAsync(UploadSlots slots, Func<Task> findBucket)
    {
        try
        {
            await findBucket().ConfigureAwait(false);
            // The pointer first: the view's start may be later than the pointer's, and never earlier.
            var (pointer, view) = (log.Pointer, Partition.View);
            if (view.LeaderEpoch == epoch && Partition.Remote == log)
            {
                _uploaded = await new Upload(tiers, slots, Partition, pointer, view)
                    .RunAsync(DueUpTo(view))
                    .ConfigureAwait(false);
                _uploads.NoteSuccess();
            }
        }
        catch (IOException e)
        {
            _uploads.NoteFailure();
            // The log of a partition that is no longer led here may have been cut or deleted.
            if (e is ObjectStoreException || Partition.Leader is not null)
            {
                _parts.Events.Failed(TierWork.Upload, e, Partition);
            }
        }
        finally
        {
            _isUploading = false;
        }
    }

    /// <summary>The commit of a later start or of other bytes, if one is due. It also keeps the manifest in memory.</summary>
    public TierChange? PlanRetention()
    {
        var (pointer, view, nowMs) = (log.Pointer, Partition.View, _parts.MonotonicMs());
        var (start, bytes) = (Offset.Max(pointer.Start, view.LogStartOffset), pointer.Bytes);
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
        start = start >= pointer.End ? Offset.Max(start, Offset.Min(log.ExpiredBelow, view.HighWatermark)) : start;
        return (start, bytes) == (pointer.Start, pointer.Bytes)
            ? null
            : new TierChange(Partition.Id, epoch, pointer.Revision, start) { Bytes = start < pointer.End ? bytes : 0 };
    }

    private (Offset Start, long Bytes)? Plan(Manifest manifest, Offset start, CachedObjects objects) =>
        RemoteRetention.Plan(
            manifest,
            start,
            Partition.Log.BytesFrom(manifest.End),
            Partition.Log.Config,
            TimeOfDay.Of(_parts.Time).EarliestMs,
            objects.RangesOf
        );

    private Offset NextOf(ReadView view) => Offset.Max(log.Bounds.Next, view.LogStartOffset);

    private Offset DueUpTo(ReadView view) =>
        !log.Config.Uploads || Partition.Log.FenceReason is not null ? Offset.Zero
        : log.LagMs >= _parts.Options.MaxLagMs ? view.LastStableOffset
        : Offset.Min(view.LastStableOffset, Partition.Log.ClosedBelow);
}
