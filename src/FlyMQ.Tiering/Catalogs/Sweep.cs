using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Catalogs;

/// <summary>
/// Deletes the objects that neither the oldest catalog that stays nor an announced one needs, and that are older than
/// their fences. Nothing else deletes in the bucket. It leaves keys alone that it does not understand.
/// </summary>
/// <remarks>
/// A later image names only what these need, and what was uploaded after the fence. So the verdict on an object holds
/// for ever, and needs no clock.
/// </remarks>
/// <param name="catalog">The image in the announced catalog.</param>
internal sealed class Sweep(NodeTiers tiers, ClusterImage catalog)
{
    private const int DeletionsAtOnce = 16;

    private readonly HashSet<Guid> _givenUp = [.. catalog.Tiers!.GivenUp.Select(topic => topic.Id)];

    private (TopicIdPartition Partition, HashSet<ObjectId>? Needed)? _current;
    private long _objects;
    private long _bytes;
    private bool _hasLeftSome;

    /// <summary>The image in the first catalog that stays. With an empty one all stay, and only given-up topics go.</summary>
    public ClusterImage Oldest
    {
        get => field ?? catalog;
        init;
    }

    /// <summary>An image with all restores that may rely on an earlier catalog than <see cref="Oldest"/>.</summary>
    public ClusterImage Current
    {
        get => field ?? catalog;
        init;
    }

    private Bucket Bucket { get; } = tiers.BucketFor(TierWork.Sweep);

    // Restored partitions of this cluster read these, and have yet to copy them.
    private HashSet<TopicIdPartition> Sources =>
        field ??= [
            .. SourcesIn(catalog),
            .. SourcesIn(Current),
            .. SourcesIn(Oldest).Where(source => !IsGivenUp(source)),
        ];

    /// <summary>It goes past an object that fails. After an outage the next sweep does the rest.</summary>
    public async Task RunAsync()
    {
        try
        {
            // Older catalogs go first, so that none is left which names a deleted object.
            await DeleteAsync(Bucket.Keys.Catalogs, key =>
                    new(Bucket.Keys.CatalogOrNull(key)?.Version < Oldest.Version)
                )
                .ConfigureAwait(false);
            if (_hasLeftSome)
            {
                return;
            }

            await DeleteAsync(Bucket.Keys.Topics, IsDeadAsync).ConfigureAwait(false);
            var replaced = ReplacedAmong(await Bucket.ListGroupsAsync().ConfigureAwait(false));
            await DeleteAsync(Bucket.Keys.Groups, key => new(replaced.Contains(key))).ConfigureAwait(false);
            tiers.Parts.Events.Swept(_objects, _bytes);
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Sweep, e);
        }
    }

    private static IEnumerable<TopicIdPartition> SourcesIn(ClusterImage image) =>
        from topic in image.TopicsWithTrash
        from pointer in topic.Pointers.Index()
        from source in pointer.Item.Sources
        where source.Root == TierSource.Here
        select new TopicIdPartition(source.TopicId, pointer.Index);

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

    // An adoption may have brought the topic back.
    private bool IsGivenUp(TopicIdPartition partition) =>
        _givenUp.Contains(partition.TopicId) && catalog.PointerOrNull(partition) is null;

    // Of each shard's objects from before the oldest catalog, the last one may be what that catalog names.
    private HashSet<string> ReplacedAmong(ILookup<int, (GroupsId Id, StoredObject Stored)> shards) =>
        [
            .. from shard in shards
            from groups in shard
                .Where(each => ReferenceEquals(Oldest, catalog) || each.Id.Id.Version < Oldest.Version)
                .SkipLast(1)
            select groups.Stored.Key,
        ];

    private async ValueTask<bool> IsDeadAsync(string key)
    {
        if (Bucket.Keys.OwnerOrNull(key) is not var (partition, id) || Sources.Contains(partition))
        {
            return false;
        }

        var oldest = IsGivenUp(partition) ? catalog : Oldest;
        var fence = Math.Min(oldest.Tiers?.Fence ?? 0, catalog.Tiers!.Fence);
        if (Math.Max(id.Version, RestoredTopicIds.VersionOf(partition.TopicId)) >= fence)
        {
            return false;
        }

        // A listing has a partition's keys together.
        if (_current?.Partition != partition)
        {
            // An adoption may have brought pointers that do not continue those of the oldest catalog.
            var needed = await TryFindNeededAsync(catalog, partition).ConfigureAwait(false);
            var formerly =
                needed is null || oldest.PointerOrNull(partition) == catalog.PointerOrNull(partition)
                    ? needed
                    : await TryFindNeededAsync(oldest, partition).ConfigureAwait(false);
            _current = (partition, formerly is null ? null : [.. needed!, .. formerly]);
        }

        return _current.Value.Needed?.Contains(id) == false;
    }

    /// <returns>Null if the partition's manifest or one of its pages cannot be read.</returns>
    private async Task<HashSet<ObjectId>?> TryFindNeededAsync(ClusterImage image, TopicIdPartition partition)
    {
        if (image.PointerOrNull(partition) is not { Manifest: { } link } pointer)
        {
            return [];
        }

        var bucket = Bucket.With(image);
        // The next upload takes the producers from the manifest, even if all its records are deleted.
        HashSet<ObjectId> needed = [link.Id];
        try
        {
            var entries = pointer.HasRecords
                ? (await bucket.GetManifestAsync(partition, link).ConfigureAwait(false)).From(pointer.Start).Entries
                : [];
            foreach (var entry in entries)
            {
                needed.Add(entry.Id);
                var ranges = entry.IsPage ? await bucket.GetPageAsync(partition, entry).ConfigureAwait(false) : [];
                needed.UnionWith(ranges.Where(range => range.End > pointer.Start).Select(range => range.Id));
            }

            return needed;
        }
        catch (ObjectStoreException e)
            when (!ReferenceEquals(image, catalog) && e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
        {
            // The partition has gone on since, so nothing is left to mend.
            tiers.Parts.Events.Spared(e.Message);
            return null;
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Sweep, e);
            await Bucket.ProbeAsync().ConfigureAwait(false);
            return null;
        }
    }
}
