using System.Collections.Immutable;
using FlyMQ.Base.Clocks;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Tiering.Adopting;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Mending;

namespace FlyMQ.Tiering.Catalogs;

/// <summary>
/// The controller's work: writes and announces catalogs, looks for a stranger's, empties the trash, and begins sweeps.
/// One loop calls it while the node leads the quorum. A deposed controller that goes on does no harm.
/// </summary>
/// <param name="savepoints">Null if catalogs have none.</param>
public sealed class CatalogWriter(NodeTiers tiers, ISavepoints? savepoints = null)
{
    private const int MaxUnknown = 16;
    private const long FirstSweepMs = 600_000;

    private readonly TierParts _parts = tiers.Parts;
    private readonly RetryPause _backoff = new(tiers.Parts);
    private readonly InheritedConfigsUpkeep _inherited = new(tiers.Parts);
    private readonly long _startedMs = tiers.Parts.MonotonicMs();
    private ClusterImage? _written;
    private long _writtenMs;
    private ObjectId? _toldStranger;
    private long _nextMs = long.MinValue;
    private long _nextLookMs = long.MinValue;
    private long _nextBackupMs = long.MinValue;
    private long _seenBackupAt;
    private long? _nextSweepMs;
    private bool _hasFenced;
    private (long At, long SeenMs) _hold;
    private Task _sweep = Task.CompletedTask;

    /// <summary>A backup waits for a catalog, so the next round should come soon.</summary>
    public bool IsInHurry => IsAskedBy(_parts.Image().Tiers) && !_backoff.HasFailed;

    private Bucket Bucket => tiers.Bucket;

    /// <summary>A cluster that runs writes a catalog so often, and its copies tell by that.</summary>
    private long QuietMs => Math.Max(_parts.Options.QuietCatalogMs, _parts.Options.CatalogIntervalMs);

    public async Task RunOnceAsync()
    {
        await _inherited.RunOnceAsync().ConfigureAwait(false);
        var (image, nowMs, options) = (_parts.Image(), _parts.MonotonicMs(), _parts.Options);
        var isAsked = IsAskedBy(image.Tiers);
        if (image.Tiers is null || nowMs < (isAsked ? _nextBackupMs : _nextMs))
        {
            return;
        }

        // A new request tries at once, because the bucket may be back.
        if (!_backoff.IsOver && image.Tiers.BackupAt == _seenBackupAt)
        {
            return;
        }

        // Requests that come within this time share the next catalog.
        (_seenBackupAt, _nextBackupMs) = (image.Tiers.BackupAt, nowMs + (options.RoundMs / 4));
        await ReleaseAsync(image.Tiers, nowMs).ConfigureAwait(false);
        await ExpireAsync(image.Tiers).ConfigureAwait(false);
        // Nodes may restart more often than sweeps are due.
        _nextSweepMs ??= nowMs + Math.Min(options.SweepIntervalMs, FirstSweepMs);
        var sweeps = _sweep.IsCompleted && nowMs >= _nextSweepMs;
        await (_sweep.IsCompleted ? _sweep : Task.CompletedTask).ConfigureAwait(false);
        if (
            !sweeps
            && !isAsked
            && image.Tiers.Stranger is null
            && _written is not null
            && nowMs < _writtenMs + QuietMs
            && !CatalogFormat.HasChanged(_written, image)
            && !await HasMovedAsync(nowMs).ConfigureAwait(false)
        )
        {
            return;
        }

        try
        {
            var written = await TryWriteAsync(sweeps).ConfigureAwait(false);
            _backoff.NoteSuccess();
            var stranger = _parts.Image().Tiers!.Stranger;
            // A stranger that runs has a new catalog each minute.
            if (stranger is { } found && _toldStranger is null)
            {
                _parts.Events.Stranger(Bucket.Keys.Of(found));
            }

            (_written, _toldStranger) = (written, stranger);
            _nextMs =
                _parts.MonotonicMs()
                + (written is null && stranger is null ? options.RetryMs : options.CatalogIntervalMs);
            if (written is not null)
            {
                (_writtenMs, tiers.HasFoundBucket) = (nowMs, true);
            }

            if (written is not null && sweeps)
            {
                (_hasFenced, _nextSweepMs) = (false, _parts.MonotonicMs() + options.SweepIntervalMs);
                _sweep = Task.WhenAll(new History(tiers, written).SweepAsync(), new Census(tiers, written).RunAsync());
            }
        }
        catch (ObjectStoreException e)
        {
            _written = null;
            _backoff.NoteFailure();
            _parts.Events.Failed(TierWork.Catalog, e);
        }
    }

    /// <inheritdoc cref="Uploading.TierUpkeep.EndAsync"/>
    public Task EndAsync() => _sweep;

    private static bool IsAskedBy(TierImage? tiers) =>
        tiers is { Stranger: null } && tiers.BackupAt > (tiers.Catalog?.Version ?? 0);

    // The node that was adopting may have died.
    private async Task ReleaseAsync(TierImage image, long nowMs)
    {
        _hold = _hold.At == image.HeldAt ? _hold : (image.HeldAt, nowMs);
        if (image.HeldAt != 0 && nowMs - _hold.SeenMs >= HoldPartitions.LongestMs)
        {
            await TryCommitAsync(new HoldPartitions(_parts.NewId(), [])).ConfigureAwait(false);
        }
    }

    // With a trash, the sweep ends a topic's time there.
    private Task ExpireAsync(TierImage image) =>
        History.EmptyTrashAsync(
            _parts,
            _parts.Options.TrashMs == 0 ? [.. image.Trash.Topics.Select(e => e.Topic)] : []
        );

    // Records and offsets change without the image. A cluster at rest is asked once in each interval.
    private async Task<bool> HasMovedAsync(long nowMs)
    {
        if (savepoints is null || nowMs < _nextLookMs)
        {
            return false;
        }

        _nextLookMs = nowMs + _parts.Options.CatalogIntervalMs;
        return await savepoints.HaveMovedAsync().ConfigureAwait(false);
    }

    /// <returns>The image in the catalog; null unless that was announced.</returns>
    private async Task<ClusterImage?> TryWriteAsync(bool sweeps)
    {
        var before = await tiers.ListLastCatalogsAsync().ConfigureAwait(false);
        if (before.Count == 0)
        {
            await RequireOwnBucketAsync().ConfigureAwait(false);
        }

        var unknown = UnknownAmong(before);
        // An original that still runs writes two catalogs meanwhile.
        if (unknown.IsEmpty && tiers.MayBeCopy && _parts.MonotonicMs() < _startedMs + (5 * QuietMs / 2))
        {
            return null;
        }

        if (sweeps && !_hasFenced && unknown.IsEmpty)
        {
            _hasFenced = await TryCommitAsync(new FenceUploads(_parts.NewId())).ConfigureAwait(false);
        }

        // The image comes before the reservation. So a cluster that takes the catalog for its own has all that is in it.
        var (image, atMs) = (_parts.Image(), TimeOfDay.Of(_parts.Time).LatestMs);
        var id = new ObjectId(image.Version, _parts.NewId());
        if (
            !await TryCommitAsync(new ReserveCatalog(_parts.NewId(), id, unknown)).ConfigureAwait(false)
            || !_parts.Image().Tiers!.Reserved.Contains(id)
        )
        {
            return null;
        }

        // After the image, so that no pointer in it reaches beyond the savepoint.
        var savepoint = savepoints is null ? null : await savepoints.TakeAsync().ConfigureAwait(false);
        await Bucket
            .PutAsync(Bucket.Keys.Of(id), CatalogFormat.Encode(id, image, _parts.Options.CatalogSecret, savepoint))
            .ConfigureAwait(false);
        // Each of two clusters lists after its write, so at least one sees the other.
        var listed = await tiers.ListLastCatalogsAsync().ConfigureAwait(false);
        if (!listed.Contains(id))
        {
            throw new ObjectStoreException(
                ObjectFault.Missing,
                $"The bucket does not list {Bucket.Keys.Of(id)}, which it has just taken."
            );
        }

        await TryCommitAsync(new AnnounceCatalog(_parts.NewId(), id, UnknownAmong(listed)) { AtMs = atMs })
            .ConfigureAwait(false);
        return _parts.Image().Tiers!.Catalog == id ? image : null;
    }

    // A catalog in another bucket would draw this node's uploads there. But the right one may have lost its catalogs.
    private async Task RequireOwnBucketAsync()
    {
        if (await EmptyBucket.IsInDoubtAsync(tiers).ConfigureAwait(false))
        {
            throw new ObjectStoreException(
                ObjectFault.Refused,
                $"{Bucket.Keys.Root} has none of the cluster's objects. Check the bucket and the prefix in this node's "
                    + "settings. If they are right and the objects are lost, run: flymq-cli tiering adopt"
            );
        }
    }

    private async Task<bool> TryCommitAsync(MetadataCommand command) =>
        (await _parts.ProposeAsync(command).ConfigureAwait(false)).IsOk;

    private ImmutableArray<ObjectId> UnknownAmong(List<ObjectId> listed) =>
        [.. listed.Where(_parts.Image().Tiers!.IsStranger).TakeLast(MaxUnknown)];
}
