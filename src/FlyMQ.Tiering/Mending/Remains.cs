using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Mending;

/// <summary>Readable blocks of a data object that no whole range names.</summary>
/// <param name="Object">Has the object's id and the offset in its key.</param>
/// <param name="Aborted">Null if its index is lost.</param>
internal sealed record Remnant(
    ManifestEntry Object,
    Offset Start,
    Offset End,
    ImmutableArray<Block> Blocks,
    ImmutableArray<AbortedTransaction>? Aborted
)
{
    /// <summary>It is a whole range, and a manifest may name it as it is.</summary>
    public bool IsRange { get; init; }
}

/// <summary>Finds what a partition's folders still have of lost offsets. Its methods throw <see cref="ObjectStoreException"/>.</summary>
internal sealed class Remains(
    TierParts parts,
    Bucket bucket,
    TopicIdPartition partition,
    TierPointer pointer,
    PartitionListing listing,
    IReadOnlyCollection<ObjectId> suspects
)
{
    private const int ReadsAtOnce = 8;

    private readonly List<ListedObject> _data = Listed(listing, pointer, ObjectKind.Data);
    private readonly List<ListedObject> _indexesWithoutData = Listed(listing, pointer, ObjectKind.Index)
        .FindAll(index => listing.BytesOf(index.Id, ObjectKind.Data) < 0);

    /// <param name="nowMs">Stands for the time of records that have none.</param>
    /// <returns>In the order of their offsets, and without overlaps. Of two objects with an offset, the later one has it.</returns>
    public async Task<List<Remnant>> OfAsync(LostObject lost, long nowMs)
    {
        var objects = Between(_data, lost.Entry?.Base ?? Offset.Zero, lost.End).Where(data => MayStandIn(data, lost));
        var found = await FindAsync(objects, lost, nowMs).ConfigureAwait(false);
        // The committed range may be the one whose data is lost, and a sweep may be about to delete its rival.
        found = found.ConvertAll(each =>
            Between(_indexesWithoutData, each.Start, each.End).Any() ? each with { IsRange = false } : each
        );
        return lost.Entry is { IsPage: false } || lost.Start >= pointer.CleanedBelow
            ? Choose(found, lost)
            : await ChooseCleanedAsync(found, lost, nowMs).ConfigureAwait(false);
    }

    private static List<ListedObject> Listed(PartitionListing listing, TierPointer pointer, ObjectKind kind) =>
        [
            .. listing
                .Objects.Where(each => each.Kind == kind && each.Id.Version <= pointer.Manifest!.Id.Version)
                .Where(each => !each.IsOfSource || each.Id.Version < pointer.Since)
                .OrderBy(each => each.Offset),
        ];

    private async Task<List<Remnant>> FindAsync(IEnumerable<ListedObject> objects, LostObject lost, long nowMs)
    {
        List<Remnant> found = [];
        foreach (var some in objects.Chunk(ReadsAtOnce))
        {
            var indexes = await Task.WhenAll(some.Select(IndexOrNullAsync)).ConfigureAwait(false);
            foreach (var (data, index) in some.Zip(indexes))
            {
                found.AddRange(await ExamineAsync(data, index, lost, nowMs).ConfigureAwait(false));
            }
        }

        return found.FindAll(each => each.End > lost.Start);
    }

    /// <summary>
    /// With the list of ranges lost, the latest object that is left may be one that the cleaner has replaced. Of the
    /// committed ranges only the sum of their bytes is known.
    /// </summary>
    private async Task<List<Remnant>> ChooseCleanedAsync(List<Remnant> found, LostObject lost, long nowMs)
    {
        var committedBytes = lost.Entry?.Bytes ?? pointer.Bytes;
        // The index alone may also be of a write that has failed, so it counts only if something is surely lost.
        var gone = LeastBytes(found) > committedBytes ? await FindGoneAsync(lost, nowMs).ConfigureAwait(false) : [];
        var chosen = Choose([.. found, .. gone], lost);
        var areCommitted =
            chosen.Sum(each => each.Object.Bytes) == committedBytes
            && chosen.Sum(each => each.End - Offset.Max(each.Start, lost.Start)) == lost.End - lost.Start;
        chosen.RemoveAll(each => listing.BytesOf(each.Object.Id, ObjectKind.Data) < 0);
        if (areCommitted)
        {
            return chosen;
        }

        var later = await FindAsync(Between(_data, lost.End, pointer.CleanedBelow), lost, nowMs).ConfigureAwait(false);
        var deleted = new DeletedKeys(parts, bucket, partition, pointer.CleanedBelow);
        await deleted.ReadAsync([.. found, .. later]).ConfigureAwait(false);
        return await deleted
            .LeaveOutAsync(chosen, hasReplaced: LeastBytes([.. found, .. gone]) > committedBytes)
            .ConfigureAwait(false);
    }

    /// <summary>The cleaned ranges of which only the index is left.</summary>
    private async Task<List<Remnant>> FindGoneAsync(LostObject lost, long nowMs)
    {
        var (from, upTo) = (lost.Entry?.Base ?? Offset.Zero, Offset.Min(lost.End, pointer.CleanedBelow));
        List<Remnant> gone = [];
        foreach (var listed in Between(_indexesWithoutData, from, upTo))
        {
            if (await IndexOrNullAsync(listed).ConfigureAwait(false) is { } index && index.RangeEnd > lost.Start)
            {
                var range = Describe(EntryOf(listed, listed.Bytes), index, nowMs);
                gone.Add(new Remnant(range, range.Base, range.End, index.Blocks, index.Aborted));
            }
        }

        return gone;
    }

    /// <summary>No row of remnants up to the last offset has fewer bytes. The offsets between two of them count as none.</summary>
    private static long LeastBytes(List<Remnant> remnants)
    {
        var ends = remnants.Select(each => each.End).Append(Offset.Zero).Distinct().Order().ToArray();
        var least = Array.ConvertAll(ends, end => end == Offset.Zero ? 0 : long.MaxValue);
        foreach (var remnant in remnants.OrderBy(each => each.End))
        {
            var (start, end) = (Array.BinarySearch(ends, remnant.Start), Array.BinarySearch(ends, remnant.End));
            var before = least[start >= 0 ? start : ~start - 1];
            least[end] = Math.Min(least[end], before + remnant.Blocks.Sum(block => (long)block.Bytes));
        }

        return least[^1];
    }

    private static List<Remnant> Choose(List<Remnant> found, LostObject lost)
    {
        List<Remnant> chosen = [];
        var reach = Offset.Zero;
        List<Remnant> rivals = [];
        foreach (var remnant in found.OrderBy(each => each.Start))
        {
            if (remnant.Start >= reach)
            {
                ChooseAmongRivals();
            }

            rivals.Add(remnant);
            reach = Offset.Max(reach, remnant.End);
        }

        ChooseAmongRivals();
        return chosen;

        // Nothing tells which of two rivals was committed, and a sweep may be about to delete the other. So neither is named.
        void ChooseAmongRivals()
        {
            if (rivals is [{ IsRange: true } only] && only.End <= lost.End && lost.Entry is not { IsPage: false })
            {
                chosen.Add(only);
                rivals.Clear();
            }

            var cuts = rivals
                .SelectMany(each => (Offset[])[each.Start, each.End])
                .Select(cut => Offset.Min(Offset.Max(cut, lost.Start), lost.End))
                .Distinct()
                .Order()
                .ToList();
            foreach (var (start, end) in cuts.Zip(cuts.Skip(1)))
            {
                var best = rivals
                    .Where(each => each.Start <= start && end <= each.End)
                    .MaxBy(each => (each.Object.Id.Version, each.End))!;
                var goesOn = chosen is [.., var last] && last.End == start && last.Blocks == best.Blocks;
                var part = best with { Start = goesOn ? chosen[^1].Start : start, End = end, IsRange = false };
                chosen.RemoveRange(chosen.Count - (goesOn ? 1 : 0), goesOn ? 1 : 0);
                chosen.Add(part);
            }

            rivals.Clear();
        }
    }

    private static ManifestEntry EntryOf(ListedObject data, long indexBytes) =>
        new(IsPage: false, data.Id, data.Offset, data.Offset, data.Bytes, (int)indexBytes, -1, -1, -1);

    private static IEnumerable<ListedObject> Between(List<ListedObject> objects, Offset from, Offset upTo)
    {
        // No object compares as equal, so the search ends before the first one with that offset.
        var first = ~objects.BinarySearch(
            default,
            Comparer<ListedObject>.Create((data, _) => data.Offset < from ? -1 : 1)
        );
        return objects.Skip(first).TakeWhile(data => data.Offset < upTo);
    }

    // An object from before a compaction has values whose tombstones may be gone. One from before a restore may have other records.
    private bool MayStandIn(ListedObject data, LostObject lost) =>
        lost.Entry is not { IsPage: false } range
        || data.Id == range.Id
        || (range.Base >= pointer.CleanedBelow && data.Id.Version >= pointer.Since);

    private async Task<RangeIndex?> IndexOrNullAsync(ListedObject data) =>
        listing.BytesOf(data.Id, ObjectKind.Index) is > 0 and <= int.MaxValue and var bytes
            ? await Inventory
                .OrNullAsync(() => bucket.GetIndexAsync(partition, EntryOf(data, bytes)))
                .ConfigureAwait(false)
            : null;

    private async Task<List<Remnant>> ExamineAsync(ListedObject data, RangeIndex? index, LostObject lost, long nowMs)
    {
        var entry = EntryOf(data, listing.BytesOf(data.Id, ObjectKind.Index));
        if (index is not null && index.Blocks.Sum(block => block.Bytes) <= data.Bytes && !suspects.Contains(data.Id))
        {
            var range = Describe(entry, index, nowMs);
            return [new Remnant(range, range.Base, range.End, index.Blocks, index.Aborted) { IsRange = true }];
        }

        var bytes = data.Bytes is > 0 and <= int.MaxValue
            ? await Inventory.OrNullAsync(() => bucket.GetDataAsync(partition, entry)).ConfigureAwait(false)
            : null;
        return bytes is null ? []
            : index is not null ? SoundBlocks(entry, index, bytes)
            : SoundBatches(entry, bytes, lost.Entry?.Id == data.Id ? lost.Entry : null);
    }

    private static ManifestEntry Describe(ManifestEntry entry, RangeIndex index, long nowMs)
    {
        var (end, maxMs) = (index.RangeEnd, index.Blocks.Max(block => block.MaxTimestampMs));
        return entry with
        {
            End = end,
            Bytes = index.Blocks.Sum(block => block.Bytes),
            FirstTimestampMs = index.Blocks[0].MaxTimestampMs,
            MaxTimestampMs = maxMs,
            RetainedFromMs = maxMs < 0 ? nowMs : maxMs,
            Records = index.Blocks[^1].End - entry.Base - index.Blocks.Sum(block => block.EmptyOffsets),
        };
    }

    private static List<Remnant> SoundBlocks(ManifestEntry entry, RangeIndex index, byte[] bytes)
    {
        List<Remnant> runs = [];
        var start = entry.Base;
        foreach (var block in index.Blocks)
        {
            var end = block == index.Blocks[^1] ? index.RangeEnd : block.End;
            if (
                block.Position + block.Bytes <= bytes.Length
                && Crc32C.Compute(bytes.AsSpan(block.Position, block.Bytes)) == block.Crc
            )
            {
                if (runs is [.., var last] && last.End == start)
                {
                    runs[^1] = last with { End = end, Blocks = last.Blocks.Add(block) };
                }
                else
                {
                    runs.Add(new Remnant(entry, start, end, [block], index.Aborted));
                }
            }

            start = end;
        }

        return runs;
    }

    /// <param name="named">The object's entry, if the manifest still has it.</param>
    private static List<Remnant> SoundBatches(ManifestEntry entry, byte[] bytes, ManifestEntry? named)
    {
        var (length, end) = (0, entry.Base);
        while (
            RecordBatchHeader.TryRead(bytes.AsSpan(length), out var header)
            && header.BatchLength >= RecordBatchHeader.Size - RecordBatchHeader.LogOverhead
            && header.BatchLength <= bytes.Length - length - RecordBatchHeader.LogOverhead
            && (length == 0 ? header.NextOffset > end : header.BaseOffset >= end)
            && !(header.NextOffset > named?.End)
            && header.Magic == RecordBatchHeader.CurrentMagic
            && Crc32C.Compute(bytes.AsSpan(length)[RecordBatchHeader.CrcCoverageStart..header.SizeInBytes])
                == header.Crc
        )
        {
            (length, end) = (length + header.SizeInBytes, header.NextOffset);
        }

        var block = new Block(end, 0, length, -1, Crc32C.Compute(bytes.AsSpan(0, length)));
        return length == 0
            ? []
            : [new Remnant(entry, entry.Base, length == named?.Bytes ? named.End : end, [block], null)];
    }
}
