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
    Bucket bucket,
    TopicIdPartition partition,
    TierPointer pointer,
    PartitionListing listing,
    IReadOnlyCollection<ObjectId> suspects
)
{
    private const int ReadsAtOnce = 8;

    private readonly List<ListedObject> _data =
    [
        .. listing
            .Objects.Where(each => each.Kind == ObjectKind.Data && each.Id.Version <= pointer.Manifest!.Id.Version)
            .Where(each => !each.IsOfSource || each.Id.Version < pointer.Since)
            .OrderBy(each => each.Offset),
    ];

    /// <param name="nowMs">Stands for the time of records that have none.</param>
    /// <returns>In the order of their offsets, and without overlaps. Of two objects with an offset, the later one has it.</returns>
    public async Task<List<Remnant>> OfAsync(LostObject lost, long nowMs)
    {
        List<Remnant> found = [];
        foreach (var some in Within(lost).Where(data => MayStandIn(data, lost)).Chunk(ReadsAtOnce))
        {
            var indexes = await Task.WhenAll(some.Select(IndexOrNullAsync)).ConfigureAwait(false);
            foreach (var (data, index) in some.Zip(indexes))
            {
                found.AddRange(await ExamineAsync(data, index, lost, nowMs).ConfigureAwait(false));
            }
        }

        return Choose([.. found.Where(each => each.End > lost.Start)], lost);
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

    private IEnumerable<ListedObject> Within(LostObject lost)
    {
        // No object compares as equal, so the search ends before the first one with that offset.
        var from = lost.Entry?.Base ?? Offset.Zero;
        var first = ~_data.BinarySearch(
            default,
            Comparer<ListedObject>.Create((data, _) => data.Offset < from ? -1 : 1)
        );
        return _data.Skip(first).TakeWhile(data => data.Offset < lost.End);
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
