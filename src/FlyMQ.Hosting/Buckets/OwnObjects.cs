using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Hosting.Buckets;

/// <summary>Finds out whether a node's settings name the place where its cluster has its records. It only reads.</summary>
public static class OwnObjects
{
    /// <param name="image">That of the node's data folder.</param>
    /// <returns>Null if they do, or if the cluster has no records in any bucket.</returns>
    /// <exception cref="ObjectStoreException"/>
    public static async Task<string?> ProblemOfAsync(IObjectStore store, BucketAddress address, ClusterImage image)
    {
        var uploads =
            from topic in image.TopicsWithTrash
            from each in topic.Pointers.Index()
            where each.Item is { HasRecords: true } and ({ HasInheritedManifest: false } or { Sources.IsEmpty: true })
            select (Partition: new TopicIdPartition(topic.Id, each.Index), Link: each.Item.Manifest!);
        if (!uploads.Any())
        {
            return null;
        }

        // A node that runs may have swept what this image names, and then has a later catalog.
        var keys = new ObjectKeys(address.Prefix, image.ClusterId);
        var known = $"{keys.Catalogs}{image.Tiers?.Catalog?.Version ?? 0:D20}";
        if ((await store.ListAsync(keys.Catalogs, known, default)).Objects.Count > 0)
        {
            return null;
        }

        var (partition, link) = uploads.MaxBy(each => each.Link.Id.Version);
        var manifest = keys.Of(partition, link.End, link.Id, ObjectKind.Manifest);
        return (await store.ListAsync(manifest, after: null, default)).Objects.Count > 0
            ? null
            : $"the data folder's cluster has its objects elsewhere: {address.Of(keys.Root)} has neither its last catalog "
                + $"nor its last upload. Name the place that has the folder {image.ClusterIdText}, or copy that folder here";
    }
}
