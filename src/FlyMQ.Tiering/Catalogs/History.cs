using FlyMQ.Base.Clocks;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Catalogs;

/// <summary>
/// Ends the part of the bucket's history that is older than <see cref="TieringOptions.TrashMs"/>. It sweeps by the last
/// catalog before that time. All later ones name only what that one needs, and what was uploaded after its fence.
/// </summary>
/// <param name="newest">The image in the catalog that has just been announced.</param>
internal sealed class History(NodeTiers tiers, ClusterImage newest)
{
    private readonly TierParts _parts = tiers.Parts;
    private readonly Bucket _bucket = tiers.BucketFor(TierWork.Sweep);

    /// <summary>The catalogs that are so old that they no longer have to stay for their own sake. Pure.</summary>
    /// <param name="catalogs">In the order of their versions. The store's clock has just stamped the last one.</param>
    /// <param name="earliestMs">The node's time. A folder has no clock of its own, so both have to agree.</param>
    public static List<ListedCatalog> Expired(IReadOnlyList<ListedCatalog> catalogs, long earliestMs, long trashMs)
    {
        var storeMs = catalogs[^1].WrittenAtMs;
        // A stamp from the future says nothing, and one that is too old does not count after a younger one.
        return
        [
            .. catalogs
                .Where(catalog => catalog.WrittenAtMs <= storeMs)
                .TakeWhile(catalog => catalog.WrittenAtMs <= Math.Min(storeMs, earliestMs) - trashMs),
        ];
    }

    public async Task SweepAsync()
    {
        try
        {
            var oldest = _parts.Options.TrashMs == 0 ? newest : await OldestAsync().ConfigureAwait(false);
            if (oldest is null || await TryExpireAsync(oldest).ConfigureAwait(false))
            {
                // The quorum refuses a restore from an expired catalog now, and this image has all earlier restores.
                await new Sweep(tiers, newest) { Oldest = oldest ?? ClusterImage.Empty, Current = _parts.Image() }
                    .RunAsync()
                    .ConfigureAwait(false);
            }
        }
        catch (ObjectStoreException e)
        {
            _parts.Events.Failed(TierWork.Sweep, e);
        }
    }

    /// <summary>Has deleted topics leave the trash. A sweep after the next catalog deletes their objects.</summary>
    public static async Task EmptyTrashAsync(TierParts parts, TopicImage[] expired)
    {
        if (
            expired.Length > 0
            && await TryCommitAsync(parts, new EmptyTrash(parts.NewId(), [.. expired.Select(topic => topic.Id)]))
                .ConfigureAwait(false)
        )
        {
            Array.ForEach(expired, topic => parts.Events.TrashExpired(topic.Name, KafkaUuid.ToText(topic.Id)));
        }
    }

    private static async Task<bool> TryCommitAsync(TierParts parts, MetadataCommand command) =>
        parts.Image().Tiers is { Stranger: null } && (await parts.ProposeAsync(command).ConfigureAwait(false)).IsOk;

    /// <returns>The image in the first catalog that stays; null if all do.</returns>
    private async Task<ClusterImage?> OldestAsync()
    {
        var listed = await _bucket.ListCatalogsAsync().ConfigureAwait(false);
        listed.RemoveAll(catalog => catalog.Id.Version > newest.Version);
        var expired =
            listed is [.., var last] && last.Id.Version == newest.Version
                ? Expired(listed, TimeOfDay.Of(_parts.Time).EarliestMs, _parts.Options.TrashMs)
                : [];
        foreach (var catalog in Enumerable.Reverse(expired))
        {
            try
            {
                return (await _bucket.GetCatalogAsync(catalog.Id, catalog.Bytes).ConfigureAwait(false)).Image;
            }
            catch (ObjectStoreException e) when (e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
            {
                // An earlier one keeps more, and the next sweep is past this one.
                _parts.Events.Failed(TierWork.Sweep, e);
            }
        }

        return null;
    }

    private async Task<bool> TryExpireAsync(ClusterImage oldest)
    {
        // An adoption may have put a topic into the trash again.
        var expired =
            from entry in oldest.Tiers?.Trash.Topics ?? []
            where newest.Tiers!.Trash.Find(entry.Topic.Id)?.DeletedAtMs == entry.DeletedAtMs
            select entry.Topic;
        await EmptyTrashAsync(_parts, [.. expired]).ConfigureAwait(false);
        return MetadataVersions.Of(newest) < MetadataVersions.Backups
            || await TryCommitAsync(
                    _parts,
                    new ExpireCatalogs(_parts.NewId(), oldest.Version, oldest.Tiers?.Fence ?? 0)
                )
                .ConfigureAwait(false);
    }
}
