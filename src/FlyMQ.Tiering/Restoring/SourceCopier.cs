using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Mending;

namespace FlyMQ.Tiering.Restoring;

/// <summary>
/// The controller's work after a restore: copies the objects that a partition still reads from its sources, within the
/// store, and then has the partition forget them. A successor skips what is copied. One loop calls it.
/// </summary>
/// <remarks>
/// A later pointer needs only what an earlier one does, and the partition's own uploads. So any pointer may be copied,
/// and a deposed controller that goes on does no harm.
/// </remarks>
public sealed class SourceCopier(NodeTiers tiers, Func<bool> isController)
{
    private const int PartitionsAtOnce = 8;
    private const int PartitionsOfCommand = 2000;
    private const int CopiesAtOnce = 8;
    private const int LeastRetriesOfPause = 16;

    private readonly TierParts _parts = tiers.Parts;
    private readonly RetryPause _backoff = new(tiers.Parts);

    // The round's.
    private readonly HashSet<TopicIdPartition> _haveManifests = [];
    private Task _worker = Task.CompletedTask;

    // The worker's. A partition whose source lacks objects waits the longer, the more calls have failed.
    private readonly Dictionary<TopicIdPartition, long> _notBeforeMs = [];

    // The worker's too. The partitions that have their copies, each with the revision of its pointer at that time.
    private readonly Dictionary<TopicIdPartition, long> _copied = [];

    private Bucket Bucket => field ??= tiers.BucketFor(TierWork.Copy);

    // A stranger's sweep would delete the copies.
    private bool MayCopy => isController() && tiers.MayWrite;

    /// <summary>
    /// Copies the manifests and pages of new restores, and leaves the records to a worker. A source that still runs replaces
    /// those with each upload, and its next sweep deletes them.
    /// </summary>
    public async Task RunOnceAsync()
    {
        await (_worker.IsCompleted ? _worker : Task.CompletedTask).ConfigureAwait(false);
        if (!MayCopy || !_backoff.IsOver)
        {
            return;
        }

        var restoring = Restoring(_parts.Image()).ToList();
        _haveManifests.IntersectWith(restoring);
        if (restoring.Count == 0)
        {
            return;
        }

        try
        {
            await tiers.FindBucketAsync().ConfigureAwait(false);
            var fresh = restoring.Where(partition => !_haveManifests.Contains(partition)).ToList();
            foreach (var piece in fresh.Chunk(PartitionsAtOnce * CopiesAtOnce).TakeWhile(_ => MayCopy))
            {
                await Task.WhenAll(piece.Select(each => CopyAsync(each, withRecords: false))).ConfigureAwait(false);
                _haveManifests.UnionWith(piece);
            }

            _worker = _worker.IsCompletedSuccessfully ? WorkAsync() : _worker;
        }
        catch (ObjectStoreException e)
        {
            OnOutage(e);
        }
    }

    /// <inheritdoc cref="Uploading.TierUpkeep.EndAsync"/>
    public Task EndAsync() => _worker;

    // A deleted topic has to be restorable when its source is gone.
    private static IEnumerable<TopicIdPartition> Restoring(ClusterImage image) =>
        from topic in image.TopicsWithTrash
        where topic.IsRestoring
        from index in Enumerable.Range(0, topic.Pointers.Length)
        where !topic.Pointers[index].Sources.IsEmpty
        select new TopicIdPartition(topic.Id, index);

    private void OnOutage(ObjectStoreException failure)
    {
        _backoff.NoteFailure();
        _parts.Events.Failed(TierWork.Copy, failure);
    }

    private async Task WorkAsync()
    {
        var nowMs = _parts.MonotonicMs();
        foreach (var (partition, _) in _notBeforeMs.Where(each => each.Value <= nowMs).ToList())
        {
            _notBeforeMs.Remove(partition);
        }

        try
        {
            var due = Restoring(_parts.Image())
                .Where(partition => !_notBeforeMs.ContainsKey(partition) && !_copied.ContainsKey(partition));
            foreach (var piece in due.Chunk(PartitionsAtOnce).TakeWhile(_ => MayCopy))
            {
                var failures = await Task.WhenAll(piece.Select(each => CopyAsync(each, withRecords: true)))
                    .ConfigureAwait(false);
                foreach (var (partition, count) in piece.Zip(failures).Where(each => each.Second > 0))
                {
                    var pauseMs = (long)Math.Max(count, LeastRetriesOfPause) * _parts.Options.RetryMs;
                    _notBeforeMs[partition] = _parts.MonotonicMs() + Math.Min(pauseMs, _parts.Options.SweepIntervalMs);
                }

                foreach (var partition in piece.Where((_, place) => failures[place] == 0))
                {
                    _copied[partition] = _parts.Image().PointerOrNull(partition)?.Revision ?? 0;
                }

                await ForgetAsync().ConfigureAwait(false);
                await ReportLossesAsync([.. piece.Where((_, place) => failures[place] > 0)]).ConfigureAwait(false);
            }

            await ForgetAsync().ConfigureAwait(false);
            _backoff.NoteSuccess();
        }
        catch (ObjectStoreException e)
        {
            OnOutage(e);
        }
    }

    // What the source lacks is never copied, until it is mended or given up.
    private async Task ReportLossesAsync(TopicIdPartition[] failed)
    {
        if (failed.Length > 0 && MetadataVersions.Of(_parts.Image()) >= MetadataVersions.Backups)
        {
            await FailuresOfAsync(() => new LossCheck(tiers).RunAsync(failed, _parts.Stopping)).ConfigureAwait(false);
        }
    }

    // An earlier catalog lacks the partition, or names objects that only the source has. It is what a restore would find.
    private async Task ForgetAsync()
    {
        var cataloged = _parts.Image().Tiers?.Catalog?.Version;
        TopicIdPartition[] copied =
        [
            .. _copied.Where(each => each.Value <= cataloged).Select(each => each.Key).Take(PartitionsOfCommand),
        ];
        if (copied.Length == 0 || !MayCopy)
        {
            return;
        }

        Array.ForEach(copied, partition => _copied.Remove(partition));
        // After a refusal or a timeout, the next round finds the copies and proposes it again.
        await _parts.ProposeAsync(new ForgetSources(_parts.NewId(), [.. copied])).ConfigureAwait(false);
        foreach (var id in copied.Select(partition => partition.TopicId).Distinct())
        {
            if (_parts.Image().TopicOrNull(id) is { IsRestoring: false } topic)
            {
                _parts.Events.Copied(topic.Name);
            }
        }
    }

    /// <summary>Goes past an object that fails, because the source may delete the others too.</summary>
    /// <returns>The number of failures. With 0 the partition has all of that in its own folder.</returns>
    /// <exception cref="ObjectStoreException">The bucket is away.</exception>
    private async Task<int> CopyAsync(TopicIdPartition partition, bool withRecords)
    {
        if (_parts.Image().PointerOrNull(partition) is not { HasRecords: true, Manifest: { } link } pointer)
        {
            return 0;
        }

        HashSet<string> own = new(StringComparer.Ordinal);
        await Bucket.ListAllAsync(Bucket.Keys.FolderOf(partition), each => own.Add(each.Key)).ConfigureAwait(false);
        List<(Offset Offset, ObjectId Id, ObjectKind Kind)> needed = [(link.End, link.Id, ObjectKind.Manifest)];
        var manifest = Manifest.Empty;
        var failures = await FailuresOfAsync(async () =>
                manifest = await Bucket.GetManifestAsync(partition, link).ConfigureAwait(false)
            )
            .ConfigureAwait(false);
        foreach (var entry in manifest.From(pointer.Start).Entries)
        {
            ImmutableArray<ManifestEntry> ranges = withRecords && !entry.IsPage ? [entry] : [];
            needed.AddRange(entry.IsPage ? [(entry.Base, entry.Id, ObjectKind.Page)] : []);
            if (entry.IsPage && withRecords)
            {
                failures += await FailuresOfAsync(async () =>
                        ranges = await Bucket.GetPageAsync(partition, entry).ConfigureAwait(false)
                    )
                    .ConfigureAwait(false);
            }

            foreach (var range in ranges.Where(range => range.End > pointer.Start))
            {
                needed.Add((range.Base, range.Id, ObjectKind.Index));
                needed.Add((range.Base, range.Id, ObjectKind.Data));
            }
        }

        needed.RemoveAll(each => own.Contains(Bucket.Keys.Of(partition, each.Offset, each.Id, each.Kind)));
        foreach (var piece in needed.Chunk(CopiesAtOnce))
        {
            // The topic may have been given up, and a large partition takes hours.
            if (!MayCopy || _parts.Image().PointerOrNull(partition) is not { Sources.IsEmpty: false })
            {
                return failures + 1;
            }

            var copies = piece.Select(each =>
                FailuresOfAsync(() => Bucket.CopyAsync(partition, pointer, each.Offset, each.Id, each.Kind))
            );
            failures += (await Task.WhenAll(copies).ConfigureAwait(false)).Sum();
        }

        return failures;
    }

    /// <exception cref="ObjectStoreException">The bucket is away.</exception>
    private async Task<int> FailuresOfAsync(Func<Task> call)
    {
        try
        {
            await call().ConfigureAwait(false);
            return 0;
        }
        catch (ObjectStoreException e)
        {
            _parts.Events.Failed(TierWork.Copy, e);
            var isAnswer = e.Fault is ObjectFault.Missing or ObjectFault.Damaged;
            await (isAnswer ? Task.CompletedTask : Bucket.ProbeAsync()).ConfigureAwait(false);
            return 1;
        }
    }
}
