using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Restoring;

/// <summary>
/// The controller's work after a restore: copies the objects that a partition still reads from its sources, within the
/// store, and then has the partition forget them. A successor skips what is copied. One loop calls it.
/// </summary>
/// <remarks>
/// A later pointer needs only what an earlier one does, and the partition's own uploads. So any pointer may be copied,
/// and a deposed controller that goes on does no harm.
/// </remarks>
internal sealed class SourceCopier(NodeTiers tiers, Func<bool> isController)
{
    private const int PartitionsAtOnce = 8;
    private const int CopiesAtOnce = 8;

    private readonly TierParts _parts = tiers.Parts;
    private readonly Backoff _backoff = new(tiers.Parts);

    private Bucket Bucket => tiers.Bucket;

    public async Task RunOnceAsync()
    {
        if (!isController() || !_backoff.IsOver)
        {
            return;
        }

        var hasFailed = false;
        foreach (var piece in Restoring(_parts.Image()).Chunk(PartitionsAtOnce).TakeWhile(_ => isController()))
        {
            var faults = await Task.WhenAll(piece.Select(TryCopyAsync)).ConfigureAwait(false);
            TopicIdPartition[] copied = [.. piece.Where((_, place) => faults[place] is null)];
            hasFailed |= copied.Length < piece.Length;
            if (copied.Length > 0)
            {
                await ForgetAsync(copied).ConfigureAwait(false);
            }

            // One lost object must not hold up the other partitions, but an outage ends the round.
            if (Array.Exists(faults, fault => fault is ObjectFault.Unreachable or ObjectFault.Refused))
            {
                break;
            }
        }

        if (hasFailed)
        {
            _backoff.NoteFailure();
        }
        else
        {
            _backoff.NoteSuccess();
        }
    }

    private static IEnumerable<TopicIdPartition> Restoring(ClusterImage image) =>
        from topic in image.TopicsById.Values
        where topic.IsRestoring
        from index in Enumerable.Range(0, topic.Pointers.Length)
        where !topic.Pointers[index].Sources.IsEmpty
        select new TopicIdPartition(topic.Id, index);

    private async Task ForgetAsync(TopicIdPartition[] copied)
    {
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

    /// <returns>Null if the partition has all that it needs in its own folder.</returns>
    private async Task<ObjectFault?> TryCopyAsync(TopicIdPartition partition)
    {
        if (_parts.Image().PointerOrNull(partition) is not { HasRecords: true, Manifest: { } link } pointer)
        {
            return null;
        }

        try
        {
            HashSet<string> own = new(StringComparer.Ordinal);
            await Bucket.ListAllAsync(Bucket.Keys.FolderOf(partition), each => own.Add(each.Key)).ConfigureAwait(false);
            var manifest = await Bucket.GetManifestAsync(partition, link).ConfigureAwait(false);
            List<(Offset Offset, ObjectId Id, ObjectKind Kind)> needed = [(link.End, link.Id, ObjectKind.Manifest)];
            foreach (var entry in manifest.From(pointer.Start).Entries)
            {
                var ranges = entry.IsPage ? await Bucket.GetPageAsync(partition, entry).ConfigureAwait(false) : [entry];
                needed.AddRange(entry.IsPage ? [(entry.Base, entry.Id, ObjectKind.Page)] : []);
                foreach (var range in ranges.Where(range => range.End > pointer.Start))
                {
                    needed.Add((range.Base, range.Id, ObjectKind.Index));
                    needed.Add((range.Base, range.Id, ObjectKind.Data));
                }
            }

            needed.RemoveAll(each => own.Contains(Bucket.Keys.Of(partition, each.Offset, each.Id, each.Kind)));
            foreach (var piece in needed.Chunk(CopiesAtOnce))
            {
                await Task.WhenAll(
                        piece.Select(each => Bucket.CopyAsync(partition, pointer, each.Offset, each.Id, each.Kind))
                    )
                    .ConfigureAwait(false);
            }

            return null;
        }
        catch (ObjectStoreException e)
        {
            _parts.Events.Failed(TierWork.Copy, e);
            return e.Fault;
        }
    }
}
