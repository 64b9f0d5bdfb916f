using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Mending;

/// <summary>An object that is missing, too short or damaged, and the offsets that cannot be read without it.</summary>
/// <param name="Entry">The range or the page; null for the manifest.</param>
/// <param name="Start">Not below the pointer's start.</param>
internal sealed record LostObject(ObjectKind Kind, string Key, ManifestEntry? Entry, Offset Start, Offset End);

/// <summary>What the bucket really has of a pointer.</summary>
/// <param name="Manifest">From the pointer's start on. Null if it is lost.</param>
/// <param name="Whole">The ranges whose objects are there, in their order. Pages are opened.</param>
/// <param name="Lost">In the order of their offsets. A range is in it once.</param>
internal sealed record PartitionInventory(
    Manifest? Manifest,
    ImmutableArray<ManifestEntry> Whole,
    ImmutableArray<LostObject> Lost
)
{
    /// <summary>The offsets that cannot be read. Neighbours are joined.</summary>
    public ImmutableArray<(Offset Start, Offset End)> LostOffsets =>
        [.. Lost.Aggregate(new List<(Offset Start, Offset End)>(), static (joined, lost) =>
            {
                if (joined is [.., var last] && last.End == lost.Start)
                {
                    joined[^1] = (last.Start, lost.End);
                }
                else
                {
                    joined.Add((lost.Start, lost.End));
                }

                return joined;
            })];

    /// <param name="suspects">Those that have turned out whole are left out.</param>
    public TierLoss ToLoss(TopicIdPartition partition, LossStage stage, IEnumerable<ObjectId> suspects) =>
        Lost.IsEmpty
            ? TierLoss.NoneOf(partition)
            : new TierLoss(partition, stage, Lost[0].Start, Lost[^1].End, Lost.Sum(lost => lost.End - lost.Start))
            {
                Suspects = [.. suspects.Intersect(Lost.Select(lost => lost.Entry?.Id ?? default))],
            };
}

/// <summary>
/// Compares a pointer with a listing. It reads the manifest and the pages, and judges ranges by their sizes. Its methods
/// throw <see cref="ObjectStoreException"/> if the bucket does not answer.
/// </summary>
/// <param name="bucket">Its image has to have the pointer's sources.</param>
internal sealed class Inventory(Bucket bucket, TopicIdPartition partition, TierPointer pointer)
{
    /// <summary>Only the ranges that reach beyond this offset are compared.</summary>
    public Offset From { get; init; }

    /// <summary>Only the ranges that begin below this offset are compared.</summary>
    public Offset UpTo { get; init; } = pointer.End;

    /// <summary>These ranges are downloaded too, because a reader has found them damaged.</summary>
    public IReadOnlyCollection<ObjectId> Suspects { get; init; } = [];

    public static Task<PartitionInventory> OfAsync(Bucket bucket, TopicIdPartition partition, TierPointer pointer) =>
        new Inventory(bucket, partition, pointer).TakeAsync();

    /// <returns>Null if the object is missing or damaged.</returns>
    public static async Task<T?> OrNullAsync<T>(Func<Task<T>> read)
        where T : class
    {
        try
        {
            return await read().ConfigureAwait(false);
        }
        catch (ObjectStoreException e) when (e.Fault is ObjectFault.Missing or ObjectFault.Damaged)
        {
            return null;
        }
    }

    /// <param name="listing">Has to be begun after the pointer's commit. Null to list the folders now.</param>
    public async Task<PartitionInventory> TakeAsync(PartitionListing? listing = null)
    {
        if (pointer is not { HasRecords: true, Manifest: { } link })
        {
            return new PartitionInventory(Manifest.Empty, [], []);
        }

        if (await OrNullAsync(() => bucket.GetManifestAsync(partition, link)).ConfigureAwait(false) is not { } manifest)
        {
            var key = bucket.Keys.Of(partition, link.End, link.Id, ObjectKind.Manifest);
            return new PartitionInventory(null, [], [new(ObjectKind.Manifest, key, null, pointer.Start, link.End)]);
        }

        List<ManifestEntry> ranges = [];
        List<LostObject> lost = [];
        foreach (var entry in manifest.Entries.Where(IsWanted))
        {
            var inside = entry.IsPage ? await OrNullAsync(() => OpenAsync(entry)).ConfigureAwait(false) : [entry];
            ranges.AddRange(inside?.Where(IsWanted) ?? []);
            lost.AddRange(inside is null ? [Lose(entry, ObjectKind.Page)] : []);
        }

        var whole = ImmutableArray.CreateBuilder<ManifestEntry>();
        foreach (var range in ranges)
        {
            listing ??= await PartitionListing
                .OfAsync(bucket, partition, pointer, range.Base, ranges[^1].End)
                .ConfigureAwait(false);
            if (await FindLostAsync(range, listing).ConfigureAwait(false) is { } kind)
            {
                lost.Add(Lose(range, kind));
            }
            else
            {
                whole.Add(range);
            }
        }

        return new(manifest.From(pointer.Start), whole.ToImmutable(), [.. lost.OrderBy(each => each.Start)]);
    }

    private bool IsWanted(ManifestEntry entry) => entry.End > Offset.Max(From, pointer.Start) && entry.Base < UpTo;

    private async Task<ManifestEntry[]> OpenAsync(ManifestEntry page) =>
        [.. await bucket.GetPageAsync(partition, page).ConfigureAwait(false)];

    private LostObject Lose(ManifestEntry entry, ObjectKind kind) =>
        new(
            kind,
            bucket.Keys.Of(partition, entry.Base, entry.Id, kind),
            entry,
            Offset.Max(entry.Base, pointer.Start),
            entry.End
        );

    // A restore that cuts a range leaves its data longer than the entry says.
    private async Task<ObjectKind?> FindLostAsync(ManifestEntry range, PartitionListing listing)
    {
        if (listing.BytesOf(range.Id, ObjectKind.Data) < range.Bytes)
        {
            return ObjectKind.Data;
        }

        if (listing.BytesOf(range.Id, ObjectKind.Index) < range.ListBytes)
        {
            return ObjectKind.Index;
        }

        if (!Suspects.Contains(range.Id))
        {
            return null;
        }

        if (await OrNullAsync(() => bucket.GetIndexAsync(partition, range)).ConfigureAwait(false) is not { } index)
        {
            return ObjectKind.Index;
        }

        var data = await OrNullAsync(() => bucket.GetBlocksAsync(partition, range, index.Blocks)).ConfigureAwait(false);
        return data is null ? ObjectKind.Data : null;
    }
}
