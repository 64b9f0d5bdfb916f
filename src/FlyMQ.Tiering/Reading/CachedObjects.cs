using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Reading;

/// <summary>
/// One attempt to get objects of a partition from the cache. A method returns null, or ends early, where something is
/// not in memory. The attempt is then <see cref="IsIncomplete"/>.
/// </summary>
/// <param name="isPrefetch">Nobody waits for the objects.</param>
public sealed class CachedObjects(Partition partition, NodeTiers tiers, bool isPrefetch = false)
{
    /// <summary>Decoded entries take about so many times their bytes.</summary>
    private const int DecodedFactor = 3;

    public bool IsIncomplete { get; private set; }

    public ObjectStoreException? Failure { get; private set; }

    /// <summary>Null after a failure, and if the cache has no room for the download.</summary>
    public Task? Loading { get; private set; }

    /// <summary>Without the producers.</summary>
    public Manifest? ManifestOf(ManifestLink link) =>
        (Manifest?)
            Get(new(link.Id.Random), DecodedFactor * link.Bytes, async () =>
                await tiers.Bucket.GetManifestAsync(partition.Id, link).ConfigureAwait(false) with
                {
                    Producers = [],
                }
            ).Value;

    public ImmutableArray<ManifestEntry>? RangesOf(ManifestEntry page) =>
        (ImmutableArray<ManifestEntry>?)
            Get(new(page.Id.Random), DecodedFactor * page.ListBytes, async () =>
                await tiers.Bucket.GetPageAsync(partition.Id, page).ConfigureAwait(false)
            ).Value;

    /// <summary>The wanted ranges, in their order. It opens only the pages that are wanted.</summary>
    public IEnumerable<ManifestEntry> Ranges(Manifest manifest, Func<ManifestEntry, bool> isWanted)
    {
        foreach (var entry in manifest.Entries.Where(isWanted))
        {
            if ((entry.IsPage ? RangesOf(entry) : [entry]) is not { } ranges)
            {
                yield break;
            }

            foreach (var range in ranges.Where(isWanted))
            {
                yield return range;
            }
        }
    }

    public RangeIndex? IndexOf(ManifestEntry range) =>
        (RangeIndex?)
            Get(new(range.Id.Random), DecodedFactor * range.ListBytes, async () =>
                await tiers.Bucket.GetIndexAsync(partition.Id, range).ConfigureAwait(false)
            ).Value;

    /// <param name="ahead">The blocks that the first reader of this one fetches ahead, if it is downloaded now.</param>
    public (byte[] Bytes, CacheEntry Entry, bool IsFirstRead)? BlockOf(
        ManifestEntry range,
        RangeIndex index,
        int place,
        int ahead = 1
    )
    {
        var block = index.Blocks[place];
        var (value, entry, isFirst) = Get(
            new(range.Id.Random, place),
            block.Bytes,
            async () => await tiers.Bucket.GetBlockAsync(partition.Id, range, block).ConfigureAwait(false),
            ahead
        );
        return value is byte[] bytes ? (bytes, entry!, isFirst) : null;
    }

    private (object? Value, CacheEntry? Entry, bool IsFirstRead) Get(
        CacheKey key,
        int bytes,
        Func<Task<object>> load,
        int ahead = 0
    )
    {
        var entry = tiers.Cache.Request(key, bytes, ahead, isPrefetch, load, OnLoaded);
        var (value, failure) = (entry?.Value, entry?.Failure);
        if (value is null)
        {
            (IsIncomplete, Failure) = (true, Failure ?? failure);
            Loading = failure is null ? entry?.Loaded.Task : null;
        }

        return (value, entry, (value ?? failure) is not null && !isPrefetch && tiers.Cache.NoteRead(entry!));
    }

    private void OnLoaded(ObjectStoreException? failure)
    {
        if (failure is not null && !tiers.Parts.Stopping.IsCancellationRequested)
        {
            (partition.Remote as TieredLog)?.Trust.OnFailure(failure);
            tiers.Parts.Events.Failed(TierWork.Download, failure, partition);
        }

        partition.OnRemoteLoaded();
    }
}
