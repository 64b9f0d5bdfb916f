using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Restoring;

/// <summary>
/// A cluster's newest catalog, found by an address that an operator has typed. It only reads, and only in the configured
/// bucket. Its methods throw <see cref="RestoreException"/> and <see cref="ObjectStoreException"/>.
/// </summary>
/// <param name="Bucket">Reads that cluster's objects.</param>
/// <param name="SealedUsers">Empty if that cluster had no <see cref="CatalogSecret"/>.</param>
/// <param name="WrittenAt">By the store's clock.</param>
internal sealed record RestoreSource(
    Bucket Bucket,
    ObjectId Id,
    ClusterImage Catalog,
    ImmutableArray<byte> SealedUsers,
    DateTimeOffset WrittenAt
)
{
    private const string Scheme = "s3://";
    private const int MaxFolders = 100;
    private const int MaxAddressLength = 600;

    /// <param name="address"><c>s3://BUCKET/PREFIX/CLUSTER_ID</c>. The id may be left out if the prefix has one cluster.</param>
    public static async Task<RestoreSource> OpenAsync(
        IObjectStore store,
        string bucketName,
        string address,
        CancellationToken cancellation
    )
    {
        var folder = FolderOf(address, bucketName);
        Bucket BucketAt(string root) => new(() => store, new ObjectKeys(root), () => ClusterImage.Empty, cancellation);
        var found = await NewestAsync(BucketAt(folder)).ConfigureAwait(false) is { } named
            ? [named]
            : await ClustersAsync(BucketAt, folder).ConfigureAwait(false);
        if (found is not [var (bucket, id, stored)])
        {
            throw found.Count == 0
                ? new RestoreException(
                    ErrorCode.ResourceNotFound,
                    $"{Scheme}{bucketName}/{folder} has no catalog of a cluster. "
                        + $"Name the folder of tiering.s3.prefix, or one in it: {Scheme}{bucketName}/PREFIX/CLUSTER_ID"
                )
                : Bad(
                    $"{Scheme}{bucketName}/{folder} has several clusters. Name one of them:"
                        + string.Concat(
                            found
                                .OrderByDescending(each => each.Stored.WrittenAt)
                                .Select(each =>
                                    $"\n  {Scheme}{bucketName}/{each.Bucket.Keys.Root}  (last catalog {each.Stored.WrittenAt:u})"
                                )
                        )
                );
        }

        var (catalog, users) = await bucket.GetCatalogAsync(id, stored.Bytes).ConfigureAwait(false);
        return MetadataVersions.Of(catalog) <= MetadataVersions.Latest
            ? new RestoreSource(bucket.With(catalog), id, catalog, users, stored.WrittenAt)
            : throw Bad($"A later release has written the catalog {stored.Key}. Restore with that release.");
    }

    /// <summary>The newest saved groups of each partition of <c>__consumer_offsets</c>.</summary>
    public async Task<Dictionary<int, ImmutableArray<SavedGroup>>> GroupsAsync()
    {
        Dictionary<int, ImmutableArray<SavedGroup>> groups = [];
        foreach (var (id, bytes) in (await Bucket.NewestGroupsAsync().ConfigureAwait(false)).Values)
        {
            groups[id.Shard] = await Bucket.GetGroupsAsync(id, bytes).ConfigureAwait(false);
        }

        return groups;
    }

    private static RestoreException Bad(string message) => new(ErrorCode.InvalidRequest, message);

    /// <returns>Empty, or with a slash at its end.</returns>
    private static string FolderOf(string address, string bucketName)
    {
        var parts = address.StartsWith(Scheme, StringComparison.Ordinal)
            ? address[Scheme.Length..].TrimEnd('/').Split('/')
            : [];
        if (parts.Length == 0 || address.Length > MaxAddressLength || !Array.TrueForAll(parts, IsName))
        {
            throw Bad($"The source is no address in a bucket. Accepted: {Scheme}{bucketName}/PREFIX[/CLUSTER_ID]");
        }

        return parts[0] == bucketName
            ? string.Concat(parts[1..].Select(part => part + "/"))
            : throw Bad(
                $"The source is in the bucket {parts[0]}, and tiering.s3.bucket is {bucketName}. "
                    + "A restore stays within the configured bucket."
            );
    }

    // A client would resolve dots, and so leave the bucket.
    private static bool IsName(string part) =>
        part is not ("" or "." or "..") && part.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    private static async Task<Found?> NewestAsync(Bucket bucket)
    {
        Found? newest = null;
        await bucket
            .ListAllAsync(bucket.Keys.Catalogs, stored =>
                newest = bucket.Keys.CatalogOrNull(stored.Key) is { } id ? new Found(bucket, id, stored) : newest
            )
            .ConfigureAwait(false);
        return newest;
    }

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
                    && IsName(name)
                    && await NewestAsync(bucketAt($"{folder}{name}/")).ConfigureAwait(false) is { } found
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

    private sealed record Found(Bucket Bucket, ObjectId Id, StoredObject Stored);
}
