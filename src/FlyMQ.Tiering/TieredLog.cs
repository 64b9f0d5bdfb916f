using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Tiers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Retention;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Mending;
using FlyMQ.Tiering.Reading;

namespace FlyMQ.Tiering;

/// <summary>
/// One replica's knowledge of its partition in the bucket, for one unbroken time of tiering. Any thread. Its lock
/// orders the writers of the fields, and readers take none.
/// </summary>
public sealed class TieredLog : IRemoteLog
{
    private readonly Lock _gate = new();
    private readonly NodeTiers _tiers;
    private readonly RetryPause _restarts;
    private volatile TierPointer _pointer;
    private volatile TieringConfig _config;
    private volatile TierBounds _bounds = new(Offset.Zero, Offset.Zero, LeaderEpoch.None);
    private volatile LocalRetention _retention = new(-1, -1, Offset.Zero);
    private volatile KnownManifest? _known;
    private volatile Expiry? _expiry;
    private volatile TierPointer? _cataloged;
    private volatile CleaningFigures _cleaning = new();

    private long _sourceStart;

    // The oldest pointer that waits for a catalog. A busy partition's newest always would.
    private TierPointer _uncataloged;

    public TieredLog(Partition partition, NodeTiers tiers, TierPointer pointer, TieringConfig config)
    {
        (Partition, _tiers, _restarts) = (partition, tiers, new RetryPause(tiers.Parts));
        (_pointer, _uncataloged, _config) = (pointer, pointer, config);
        Trust = new ReplicaTrust(tiers, partition.Id);
        Update(pointer, config);
    }

    public Partition Partition { get; }

    public NodeTiers Tiers => _tiers;

    public TierPointer Pointer => _pointer;

    /// <summary>An announced catalog names the ranges below it as they were uploaded.</summary>
    public Offset CatalogedBelow => _retention.SavedBelow;

    /// <summary>The last pointer of which a catalog is known to have all records. Null before the first.</summary>
    public TierPointer? Cataloged => _cataloged;

    public ReplicaTrust Trust { get; }

    public TieringConfig Config => _config;

    public TierBounds Bounds => _bounds;

    public LocalRetention LocalRetention => _retention;

    public CleaningFigures? Cleaning => _config.Uploads ? _cleaning : null;

    /// <summary>The local segments below it are past the topic's retention as it is now.</summary>
    public Offset ExpiredBelow =>
        _expiry is { } expiry && expiry.Config == Partition.Log.Config ? expiry.Below : Offset.Zero;

    /// <summary>How long the oldest stable record has waited for its upload. Set by the leader's upkeep.</summary>
    public long LagMs { get; set; }

    /// <summary>The bytes that wait for their upload. Those of a segment that is uploaded in part are estimated.</summary>
    public long LagBytes => _config.Uploads ? Partition.Log.EstimateBytesFrom(_bounds.Next) : 0;

    public void Update(TierPointer pointer, TieringConfig config)
    {
        lock (_gate)
        {
            (_pointer, _config) = (pointer, config);
            var start = Offset.Max(_bounds.Start, pointer.Start);
            var cleanedBelow = config.IsBackup ? Offset.Zero : pointer.CleanedBelow;
            _bounds = new TierBounds(start, pointer.End, pointer.Manifest?.EndEpoch ?? LeaderEpoch.None)
            {
                ResetEpoch = pointer.ResetEpoch,
                HeldAt = pointer.HeldAt,
                ClosedAt = pointer.Backup.ClosedAt,
                CleanedBelow = cleanedBelow,
                IsBackup = config.IsBackup,
                TombstonesMayGoBelow = config.IsBackup ? pointer.CleanedBelow : Offset.Zero,
            };
            _retention = _retention with
            {
                Ms = config.LocalRetentionMs,
                Bytes = config.LocalRetentionBytes,
                CleanedBelow = cleanedBelow,
            };
        }
    }

    /// <summary>A mirror's source has deleted the records below it, and a hold keeps them here.</summary>
    public Offset SourceStart => new(Volatile.Read(ref _sourceStart));

    public void NoteSourceStart(Offset start) => Volatile.Write(ref _sourceStart, start.Value);

    public void ChangeFigures(Func<CleaningFigures, CleaningFigures> change)
    {
        lock (_gate)
        {
            _cleaning = change(_cleaning);
        }
    }

    /// <summary>Lets local retention ask for the records whose commits a catalog has.</summary>
    public void OnCatalog(ObjectId catalog)
    {
        lock (_gate)
        {
            var saved = _pointer.Revision <= catalog.Version ? _pointer : _uncataloged;
            if (saved.Revision <= catalog.Version)
            {
                _retention =
                    saved.End > _retention.SavedBelow ? _retention with { SavedBelow = saved.End } : _retention;
                (_cataloged, _uncataloged) = (saved, _pointer);
            }
        }
    }

    /// <summary>Only a leader needs the manifest in memory, and only its retention and its cleaning count.</summary>
    public void ForgetLeadership()
    {
        (_known, _expiry) = (null, null);
        if (_cleaning is not { DirtyRatio: 0, Failure: null })
        {
            ChangeFigures(static figures => figures with { DirtyRatio = 0, Failure = null });
        }
    }

    /// <summary>The manifest of a pointer. It stays in memory until a later one is asked for.</summary>
    public Manifest? ManifestOf(TierPointer pointer, CachedObjects objects)
    {
        if (pointer.Manifest is not { } link)
        {
            return Manifest.Empty;
        }

        if (_known is { } known && known.Pointer.Manifest!.Id == link.Id)
        {
            return known.Manifest;
        }

        var manifest = objects.ManifestOf(link);
        _known = manifest is null || _known?.Pointer.Revision > pointer.Revision ? _known : new(pointer, manifest);
        return manifest;
    }

    /// <summary>The same, or meanwhile an earlier one that lacks only the last uploads.</summary>
    public Manifest? RecentManifestOf(TierPointer pointer, CachedObjects objects) =>
        ManifestOf(pointer, objects)
        ?? (_known is { } known && known.Pointer.Rewrites == pointer.Rewrites ? known.Manifest : null);

    public void OnExpired(LogConfig config, Offset below) => _expiry = new Expiry(config, below);

    public Offset TakeConfirmedBelow(Offset wanted) => Trust.TakeConfirmedBelow(wanted);

    public RemoteRead Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        var bounds = _bounds;
        if (from < bounds.Start || from >= bounds.End)
        {
            return new RemoteRead(ErrorCode.OffsetOutOfRange);
        }

        if (maxBytes == 0 && !atLeastOneBatch)
        {
            return default;
        }

        var objects = new CachedObjects(Partition, _tiers);
        var read = ManifestUpTo(from + 1, objects) is { } manifest
            ? new RangeReader(Partition, _tiers, objects, manifest).Read(from, upTo, maxBytes, atLeastOneBatch)
            : null;
        return read
            ?? new RemoteRead(
                objects.Failure is null ? ErrorCode.None : ErrorCode.KafkaStorageError,
                objects.Failure is null
            );
    }

    public RemoteSearch FindByTimestamp(long timestampMs, Offset from, Offset upTo, long maxBytes) =>
        Search(from, upTo, maxBytes, search => search.FindByTimestamp(timestampMs, upTo));

    public RemoteSearch FindMaxTimestamp(Offset from, long maxBytes) =>
        Search(from, Partition.Log.StartOffset, maxBytes, search => search.FindMaxTimestamp());

    public (LeaderEpoch Epoch, Offset? End)? EndOfEpoch(LeaderEpoch asked) =>
        _known?.Manifest is { } manifest && manifest.End >= Partition.Log.StartOffset
            ? manifest.EndOfEpoch(asked)
            : null;

    public LeaderEpoch EpochAt(Offset offset) => _known?.Manifest.EpochAt(offset) ?? LeaderEpoch.None;

    public BatchPlace? Estimate(Offset offset) =>
        _known is { } known ? RangeSearch.Estimate(known.Manifest, offset) : null;

    public OffsetSpans? Skipped => _known?.Manifest.Skipped;

    public bool KnowsRanges => _known?.Pointer.Rewrites >= _pointer.Rewrites;

    public long EstimateRemoved(Offset from, Offset upTo) =>
        _known?.Manifest.Entries.Sum(entry =>
            Math.Max(0, Offset.Min(entry.End, upTo) - Offset.Max(entry.Base, from) - entry.Records)
        )
        ?? 0;

    public async Task<ProducerSnapshot?> LoadProducersAsync()
    {
        var pointer = _pointer;
        if (pointer.HasInheritedManifest)
        {
            return new ProducerSnapshot(pointer.End, []);
        }

        if (pointer.Manifest is not { } link || !_restarts.IsOver)
        {
            return null;
        }

        try
        {
            var manifest = await _tiers.Bucket.GetManifestAsync(Partition.Id, link).ConfigureAwait(false);
            _restarts.NoteSuccess();
            return new ProducerSnapshot(link.End, manifest.Producers);
        }
        catch (ObjectStoreException e)
        {
            _restarts.NoteFailure();
            Trust.OnFailure(e);
            _tiers.Parts.Events.Failed(TierWork.Download, e, Partition);
            return null;
        }
        catch (OperationCanceledException) when (_tiers.Parts.Stopping.IsCancellationRequested)
        {
            return null;
        }
    }

    public async Task<ErrorCode> RaiseStartAsync(LeaderEpoch epoch, Offset start)
    {
        var change = new TierChange(Partition.Id, epoch, _pointer.Revision, start);
        var result = await _tiers
            .Parts.ProposeAsync(new CommitTier(_tiers.Parts.NewId(), [change]))
            .ConfigureAwait(false);
        var error = result.OutcomeOf(0).Error;
        if (error == ErrorCode.None)
        {
            // The node's partitions follow the image a little later.
            lock (_gate)
            {
                _bounds = _bounds with { Start = Offset.Max(_bounds.Start, start) };
            }
        }

        // Clients ask again after either error.
        return error is ErrorCode.None or ErrorCode.KafkaStorageError ? error
            : result.IsOk ? ErrorCode.NotLeaderOrFollower
            : ErrorCode.RequestTimedOut;
    }

    // An earlier manifest serves as well, so readers do not wait after each upload. But the cleaner's replaces objects.
    private Manifest? ManifestUpTo(Offset end, CachedObjects objects) =>
        _known is { } known && known.Manifest.End >= end && known.Pointer.Rewrites >= _pointer.Rewrites
            ? known.Manifest
            : ManifestOf(_pointer, objects);

    private RemoteSearch Search(Offset from, Offset upTo, long maxBytes, Func<RangeSearch, TimestampedOffset?> find)
    {
        var objects = new CachedObjects(Partition, _tiers);
        var found = ManifestUpTo(upTo, objects) is { } manifest
            ? find(new RangeSearch(objects, manifest, from, maxBytes))
            : null;
        return !objects.IsIncomplete ? new RemoteSearch(ErrorCode.None, found)
            : objects.Failure is null ? new RemoteSearch(ErrorCode.OffsetNotAvailable, Loading: objects.Loading)
            : new RemoteSearch(ErrorCode.KafkaStorageError);
    }

    private sealed record KnownManifest(TierPointer Pointer, Manifest Manifest);

    private sealed record Expiry(LogConfig Config, Offset Below);
}
