using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Catalogs;

/// <summary>
/// Deletes the objects that an announced catalog does not need, and that are older than its fence. Nothing else deletes
/// in the bucket. It leaves keys alone that it does not understand.
/// </summary>
/// <remarks>
/// A later image names only what this one needs, and what was uploaded after the fence. So the verdict on an object
/// holds for ever, and needs no clock.
/// </remarks>
/// <param name="catalog">The image in that catalog.</param>
internal sealed class Sweep(NodeTiers tiers, ClusterImage catalog)
{
    private const int DeletionsAtOnce = 16;

    // Restored partitions of this cluster read these, and have yet to copy them.
    private readonly HashSet<TopicIdPartition> _sources =
    [
        .. from topic in catalog.TopicsWithTrash
        from pointer in topic.Pointers.Index()
        from source in pointer.Item.Sources
        where source.Root == TierSource.Here
        select new TopicIdPartition(source.TopicId, pointer.Index),
    ];

    private (TopicIdPartition Partition, HashSet<ObjectId>? Needed)? _current;
    private long _objects;
    private long _bytes;
    private bool _hasLeftSome;

    private Bucket Bucket { get; } = tiers.BucketFor(TierWork.Sweep).With(catalog);

    /// <summary>It goes past an object that fails. After an outage the next sweep does the rest.</summary>
    public async Task RunAsync()
    {
        try
        {
            // Older catalogs go first, so that none is left which names a deleted object.
            await DeleteAsync(Bucket.Keys.Catalogs, key =>
                    new(Bucket.Keys.CatalogOrNull(key)?.Version < catalog.Version)
                )
                .ConfigureAwait(false);
            if (_hasLeftSome)
            {
                return;
            }

            await DeleteAsync(Bucket.Keys.Topics, IsDeadAsync).ConfigureAwait(false);
            var newest = await Bucket.NewestGroupsAsync().ConfigureAwait(false);
            await DeleteAsync(Bucket.Keys.Groups, key => new(IsReplaced(key, newest))).ConfigureAwait(false);
            tiers.Parts.Events.Swept(_objects, _bytes);
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Sweep, e);
        }
    }

    private async Task DeleteAsync(string prefix, Func<string, ValueTask<bool>> isDead)
    {
        for (string? after = null; ; )
        {
            var page = await Bucket.ListAsync(prefix, after).ConfigureAwait(false);
            List<StoredObject> dead = [];
            foreach (var found in page.Objects)
            {
                if (await isDead(found.Key).ConfigureAwait(false))
                {
                    dead.Add(found);
                }
            }

            foreach (var piece in dead.Chunk(DeletionsAtOnce))
            {
                // An adoption may bring back pointers to objects that this catalog does not need.
                if (tiers.Parts.Image().Tiers?.Stranger is not null)
                {
                    throw new ObjectStoreException(ObjectFault.Refused, "Another cluster's catalog has ended it.");
                }

                var isGone = await Task.WhenAll(piece.Select(TryDeleteAsync)).ConfigureAwait(false);
                var gone = piece.Where((_, place) => isGone[place]).ToList();
                (_objects, _bytes) = (_objects + gone.Count, _bytes + gone.Sum(found => found.Bytes));
                if (gone.Count < piece.Length)
                {
                    _hasLeftSome = true;
                    await Bucket.ProbeAsync().ConfigureAwait(false);
                }
            }

            if (!page.HasMore)
            {
                return;
            }

            after = page.Objects[^1].Key;
        }
    }

    private async Task<bool> TryDeleteAsync(StoredObject dead)
    {
        try
        {
            await Bucket.DeleteAsync(dead.Key).ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Sweep, e);
            return false;
        }
    }

    private bool IsReplaced(string key, Dictionary<int, (GroupsId Id, long Bytes)> newest) =>
        Bucket.Keys.GroupsOrNull(key) is { } groups
        && newest.TryGetValue(groups.Shard, out var last)
        && string.CompareOrdinal(key, Bucket.Keys.Of(last.Id)) < 0;

    private async ValueTask<bool> IsDeadAsync(string key)
    {
        if (
            Bucket.Keys.OwnerOrNull(key) is not var (partition, id)
            || Math.Max(id.Version, RestoredTopicIds.VersionOf(partition.TopicId)) >= catalog.Tiers!.Fence
            || _sources.Contains(partition)
        )
        {
            return false;
        }

        // A listing has a partition's keys together.
        if (_current?.Partition != partition)
        {
            _current = (partition, await TryFindNeededAsync(partition).ConfigureAwait(false));
        }

        return _current.Value.Needed?.Contains(id) == false;
    }

    /// <returns>Null if the partition's manifest or one of its pages cannot be read.</returns>
    private async Task<HashSet<ObjectId>?> TryFindNeededAsync(TopicIdPartition partition)
    {
        if (catalog.PointerOrNull(partition) is not { Manifest: { } link } pointer)
        {
            return [];
        }

        // The next upload takes the producers from the manifest, even if all its records are deleted.
        HashSet<ObjectId> needed = [link.Id];
        try
        {
            var entries = pointer.HasRecords
                ? (await Bucket.GetManifestAsync(partition, link).ConfigureAwait(false)).From(pointer.Start).Entries
                : [];
            foreach (var entry in entries)
            {
                needed.Add(entry.Id);
                var ranges = entry.IsPage ? await Bucket.GetPageAsync(partition, entry).ConfigureAwait(false) : [];
                needed.UnionWith(ranges.Where(range => range.End > pointer.Start).Select(range => range.Id));
            }

            return needed;
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Sweep, e);
            await Bucket.ProbeAsync().ConfigureAwait(false);
            return null;
        }
    }
}
