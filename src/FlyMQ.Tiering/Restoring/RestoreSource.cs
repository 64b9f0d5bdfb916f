using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Restoring;

/// <summary>
/// A cluster's catalogs, found by an address that an operator has typed. It only reads, and only in the configured
/// bucket. Its methods throw <see cref="RestoreException"/> and <see cref="ObjectStoreException"/>.
/// </summary>
/// <param name="Newest">The last catalog that can be read.</param>
public sealed record RestoreSource(CatalogHistory History, LoadedCatalog Newest)
{
    private const int MaxFolders = 100;

    /// <summary>Reads that cluster's objects.</summary>
    public Bucket Bucket => History.Bucket.With(Newest.Image);

    /// <param name="address">A cluster's folder in that bucket. The id may be left out if the prefix has one cluster.</param>
    public static async Task<RestoreSource> OpenAsync(
        IObjectStore store,
        BucketAddress configured,
        string address,
        CancellationToken cancellation
    )
    {
        var folder = FolderOf(address, configured);
        Bucket BucketAt(string root) => new(() => store, new ObjectKeys(root), () => ClusterImage.Empty, cancellation);
        var found = await FindAsync(BucketAt(folder)).ConfigureAwait(false) is { } named
            ? [named]
            : await ClustersAsync(BucketAt, folder).ConfigureAwait(false);
        if (found is not [var (bucket, listed)])
        {
            throw found.Count == 0
                ? new RestoreException(
                    ErrorCode.ResourceNotFound,
                    $"{configured.Of(folder)} has no catalog of a cluster. "
                        + $"Name the address in the settings of its nodes, or its folder there: {configured.SourceForm}"
                )
                : Bad(
                    $"{configured.Of(folder)} has several clusters. Name one of them:"
                        + string.Concat(
                            found
                                .OrderByDescending(each => each.Listed[^1].WrittenAtMs)
                                .Select(each =>
                                    $"\n  {configured.Of(each.Bucket.Keys.Root)}  (last catalog {CatalogHistory.TextOf(each.Listed[^1].WrittenAtMs)})"
                                )
                        )
                );
        }

        var history = new CatalogHistory(bucket, listed);
        return new RestoreSource(history, await history.NewestAsync().ConfigureAwait(false));
    }

    private static RestoreException Bad(string message) => new(ErrorCode.InvalidRequest, message);

    /// <returns>Empty, or with a slash at its end.</returns>
    private static string FolderOf(string address, BucketAddress configured) =>
        configured.KeysAtOrNull(
            BucketAddress.ParseOrNull(address)
                ?? throw Bad($"The source is no address in a bucket. Accepted: {configured.SourceForm}")
        ) ?? throw Bad($"The source is not in {configured.Of("")}. A restore stays within the configured bucket.");

    private static async Task<Found?> FindAsync(Bucket bucket) =>
        await bucket.ListCatalogsAsync().ConfigureAwait(false) is [_, ..] listed ? new Found(bucket, listed) : null;

    /// <summary>Takes one listing for each folder, however many objects are in it.</summary>
    private static async Task<List<Found>> ClustersAsync(Func<string, Bucket> bucketAt, string folder)
    {
        List<Found> clusters = [];
        string? after = null;
        for (var seen = 0; seen < MaxFolders; seen++)
        {
            var page = await bucketAt(folder).ListAsync(folder, after).ConfigureAwait(false);
            var names = page.Objects.Select(stored => stored.Key[folder.Length..].Split('/', 2));
            if (names.FirstOrDefault(parts => parts.Length > 1) is [var name, _])
            {
                if (
                    KafkaUuid.TryParse(name, out _)
                    && BucketAddress.IsName(name)
                    && await FindAsync(bucketAt($"{folder}{name}/")).ConfigureAwait(false) is { } found
                )
                {
                    clusters.Add(found);
                }

                // The character after the slash.
                after = $"{folder}{name}0";
            }
            else if (page.HasMore)
            {
                after = page.Objects[^1].Key;
            }
            else
            {
                return clusters;
            }
        }

        throw Bad($"The source has {MaxFolders} folders or more. Name the cluster's own, which ends in its id.");
    }

    private sealed record Found(Bucket Bucket, List<ListedCatalog> Listed);
}
