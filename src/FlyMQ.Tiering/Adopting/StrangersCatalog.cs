using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Tiering.Adopting;

/// <summary>The newest catalog that another cluster with this id has written.</summary>
/// <param name="WrittenAt">By the store's clock.</param>
/// <param name="Others">The strangers' catalogs of the same version.</param>
public sealed record StrangersCatalog(
    ObjectId Id,
    string Key,
    DateTimeOffset WrittenAt,
    ClusterImage Image,
    ImmutableArray<ObjectId> Others
)
{
    /// <returns>Null if the bucket has none.</returns>
    /// <exception cref="ObjectStoreException"/>
    public static async Task<StrangersCatalog?> FindAsync(NodeTiers tiers)
    {
        var (bucket, known) = (tiers.Bucket, tiers.Parts.Image().Tiers!);
        List<(ObjectId Id, StoredObject Stored)> found = [];
        for (var page = new ObjectPage([], HasMore: true); page.HasMore; )
        {
            var after = page.Objects is [.., var last] ? last.Key : null;
            page = await bucket.ListAsync(bucket.Keys.Catalogs, after).ConfigureAwait(false);
            foreach (var stored in page.Objects)
            {
                if (bucket.Keys.CatalogOrNull(stored.Key) is { } id && known.IsStranger(id))
                {
                    found.Add((id, stored));
                }
            }
        }

        if (found is not [.., var newest])
        {
            return null;
        }

        return new StrangersCatalog(
            newest.Id,
            newest.Stored.Key,
            newest.Stored.WrittenAt,
            (await bucket.GetCatalogAsync(newest.Id, newest.Stored.Bytes).ConfigureAwait(false)).Image,
            [.. found.SkipLast(1).Select(other => other.Id).Where(other => other.Version == newest.Id.Version)]
        );
    }
}
