namespace FlyMQ.Tiering.Adopting;

/// <summary>
/// A bucket without any of the cluster's objects has either lost them all, or is not the one that has them. A process
/// that has never seen them there leaves that question to an operator. Its methods throw <see cref="ObjectStoreException"/>.
/// </summary>
public static class EmptyBucket
{
    public static async Task<bool> IsInDoubtAsync(NodeTiers tiers) =>
        !tiers.HasFoundBucket && await LacksAllAsync(tiers).ConfigureAwait(false);

    /// <summary>Whether the cluster's folder is empty, though it should have records.</summary>
    public static async Task<bool> LacksAllAsync(NodeTiers tiers) =>
        tiers
            .Parts.Image()
            .TopicsWithTrash.SelectMany(topic => topic.Pointers)
            .Any(pointer => pointer is { HasRecords: true } and ({ HasInheritedManifest: false } or { Sources: [] }))
        && (await tiers.Bucket.ListAsync(tiers.Bucket.Keys.Root, after: null).ConfigureAwait(false)).Objects.Count == 0;

    /// <summary>Any object ends the doubt, and only for the nodes that name the same bucket.</summary>
    public static Task ClaimAsync(NodeTiers tiers) =>
        tiers.Bucket.PutAsync(
            $"{tiers.Bucket.Keys.Root}adopted",
            "This folder was empty when it was adopted.\n"u8.ToArray()
        );
}
