using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Holding;
using FlyMQ.Tiering.Mending;

namespace FlyMQ.Tiering.Restoring;

/// <summary>
/// The records that a restore gives one partition: those of a pointer, perhaps with later uploads, and perhaps only up to
/// a savepoint. Its methods throw <see cref="ObjectStoreException"/>. One call at a time.
/// </summary>
internal sealed class RestoredLog
{
    private const int SpansOfProblem = 5;

    private readonly Bucket _source;

    // The pointers that have given it ranges, each with the offset from which on.
    private readonly List<(TierPointer Pointer, Offset From)> _pieces = [];
    private Manifest _manifest = Manifest.Empty;
    private ImmutableArray<UndecidedTransaction> _undecided = [];

    private RestoredLog(Bucket source, TopicImage topic, int index)
    {
        (Id, Pointer) = (new TopicIdPartition(topic.Id, index), topic.Pointers[index]);
        (Start, End) = (Pointer.Start, Pointer.Next);
        _pieces.Add((Pointer, Start));
        // The pointer's sources say where else its objects may be.
        _source = source.With(
            ClusterImage.Empty with
            {
                TopicsById = ClusterImage.Empty.TopicsById.Add(topic.Id, topic),
            }
        );
    }

    public TopicIdPartition Id { get; }

    /// <summary>The one that it has begun with.</summary>
    public TierPointer Pointer { get; }

    public Offset Start { get; private set; }

    public Offset End { get; private set; }

    /// <summary>Names a manifest that is missing or damaged. The pointer then stays as it is.</summary>
    public string? Problem { get; private set; }

    /// <summary>It needs a manifest of its own.</summary>
    public bool IsRewritten => Start < End && (End != Pointer.End || !_undecided.IsEmpty);

    /// <summary>The greatest timestamp in its last range; null without records.</summary>
    private long? LastTimestampMs =>
        _manifest
            .Entries.LastOrDefault(entry => entry.End > Start && entry.Base < End && entry.MaxTimestampMs >= 0)
            ?.MaxTimestampMs;

    public static async Task<RestoredLog> LoadAsync(Bucket source, TopicImage topic, int index)
    {
        var log = new RestoredLog(source, topic, index);
        try
        {
            log._manifest = log.Pointer.HasRecords
                ? (await log._source.GetManifestAsync(log.Id, log.Pointer.Manifest!).ConfigureAwait(false)).From(
                    log.Start
                )
                : Manifest.Empty;
        }
        catch (ObjectStoreException e) when (IsDamage(e))
        {
            log.Problem = e.Message;
        }

        return log;
    }

    /// <summary>Whether it may have batches of transactions at an offset or beyond.</summary>
    public bool HasTransactionsFrom(Offset offset) =>
        Offset.Max(offset, Start) < Offset.Min(End, _manifest.End - _manifest.PlainOffsets);

    /// <summary>Whether a later pointer still has all uploads since, as they were.</summary>
    public bool IsContinuedBy(TierPointer? later) =>
        Pointer.Continues(later) && later!.Start <= End && later.CleanedBelow <= End;

    /// <summary>Takes the ranges that a later pointer has after its end, as far as they are needed for an offset.</summary>
    /// <returns>Null, or the damage that has prevented it.</returns>
    public async Task<string?> ExtendAsync(TierPointer later, Offset upTo)
    {
        if (Problem is not null || later.End <= End || upTo <= End)
        {
            return null;
        }

        try
        {
            var manifest = await _source.GetManifestAsync(Id, later.Manifest!).ConfigureAwait(false);
            var ranges = await RangesAsync(manifest.Entries, End, upTo).ConfigureAwait(false);
            if (ranges is [var first, ..] && (first.Base == End || (first.Base < End && Start == End)))
            {
                var epochs = manifest.Epochs.Where(each =>
                    _manifest.Epochs is not [.., var last] || each.Epoch > last.Epoch
                );
                var plainFrom = Offset.Max(
                    _manifest.End - _manifest.PlainOffsets,
                    manifest.End - manifest.PlainOffsets
                );
                _pieces.Add((later with { Sources = Pointer.Sources }, End));
                End = ranges[^1].End;
                _manifest = new Manifest([.. _manifest.Entries, .. ranges], [.. _manifest.Epochs, .. epochs], [])
                {
                    PlainOffsets = Math.Max(0, End - plainFrom),
                    Skipped = manifest.Skipped,
                };
            }

            return null;
        }
        catch (ObjectStoreException e) when (IsDamage(e))
        {
            return e.Message;
        }
    }

    /// <summary>Leaves out what came after a savepoint. The transactions that were open then count as aborted.</summary>
    public void CutAt(Offset end, ImmutableArray<UndecidedTransaction> undecided)
    {
        if (Problem is null)
        {
            End = Offset.Max(Start, Offset.Min(End, end));
            _undecided = undecided.RemoveAll(open => open.FirstOffset >= End);
        }
    }

    public void DeleteBefore(Offset start) => (Start, End) = (Offset.Max(Start, start), Offset.Max(End, start));

    /// <summary>Compares it with a listing, and counts what retention would take.</summary>
    public async Task<RestorePoint> DescribeAsync(HeldRules rules)
    {
        var point = new RestorePoint(Id.Partition, Start, End, LastTimestampMs, Problem);
        if (Problem is not null || Start == End)
        {
            return point;
        }

        List<LostObject> lost = [];
        foreach (var (pointer, from) in _pieces)
        {
            var inventory = new Inventory(_source, Id, pointer) { From = Offset.Max(from, Start), UpTo = End };
            lost.AddRange((await inventory.TakeAsync().ConfigureAwait(false)).Lost);
        }

        if (lost is [var first, ..])
        {
            var spans = new PartitionInventory(null, [], [.. lost]).LostOffsets;
            var offsets = string.Join(
                ", ",
                spans.Take(SpansOfProblem).Select(span => $"{span.Start} to {span.End - 1}")
            );
            var more = spans.Length > SpansOfProblem ? " and further ones" : "";
            point = point with
            {
                Problem = $"The offsets {offsets}{more} cannot be read. The first object that is lost is {first.Key}.",
            };
        }

        var kept = _manifest with
        {
            Entries =
            [
                .. _manifest
                    .Entries.Where(entry => entry.Base < End)
                    .Select(entry => entry with { End = Offset.Min(entry.End, End) }),
            ],
        };
        try
        {
            return point with { HeldRecords = await rules.CountAsync(_source, Id, kept, Start).ConfigureAwait(false) };
        }
        catch (ObjectStoreException e) when (IsDamage(e))
        {
            return point with { Problem = point.Problem ?? e.Message };
        }
    }

    /// <summary>Writes the objects that the source lacks, and gives the pointer. Damage at the cut moves <see cref="End"/> back.</summary>
    /// <param name="target">Gets them in the folder of the source's topic.</param>
    /// <param name="damaged">Hears of such damage.</param>
    public async Task<TierPointer> WriteAsync(
        Bucket target,
        Func<ObjectId> newId,
        int blockBytes,
        Action<string> damaged
    )
    {
        if (!IsRewritten)
        {
            return Start < End ? Pointer with { Start = Start } : Empty();
        }

        var changedFrom = _undecided.Select(open => open.FirstOffset).Aggregate(End, Offset.Min);
        var entries = _manifest.From(Start).Entries;
        List<ManifestEntry> kept = [.. entries.TakeWhile(entry => entry.End <= changedFrom)];
        List<OffsetSpan> skipped = [];
        var rewrittenFrom = End;
        try
        {
            foreach (var range in await RangesAsync(entries[kept.Count..], Start, End).ConfigureAwait(false))
            {
                if (range.End <= changedFrom)
                {
                    kept.Add(range);
                }
                else if (
                    await RewriteAsync(range, newId(), blockBytes).ConfigureAwait(false) is { Entry: var entry } objects
                )
                {
                    await PutAsync(entry.Base, entry.Id, ObjectKind.Data, objects.Data).ConfigureAwait(false);
                    await PutAsync(entry.Base, entry.Id, ObjectKind.Index, objects.Index).ConfigureAwait(false);
                    kept.Add(entry);
                    skipped.AddRange(objects.Skipped);
                    rewrittenFrom = Offset.Min(rewrittenFrom, entry.Base);
                }
            }
        }
        catch (ObjectStoreException e) when (IsDamage(e))
        {
            damaged(e.Message);
        }

        End = kept is [.., var last] ? Offset.Max(Start, last.End) : Start;
        if (Start == End)
        {
            return Empty();
        }

        var manifest = new Manifest([.. kept], _manifest.Epochs.RemoveAll(epoch => epoch.Start >= End), [])
        {
            PlainOffsets = Math.Max(0, _manifest.PlainOffsets - (_manifest.End - End)),
            Skipped = Manifest.SkippedOf([
                .. _manifest.Skipped?.Below(Offset.Min(rewrittenFrom, End)) ?? [],
                .. skipped,
            ]),
        };
        var id = newId();
        var bytes = ObjectFrame.Encode(ObjectKind.Manifest, id, manifest, Manifest.Write);
        await PutAsync(End, id, ObjectKind.Manifest, bytes).ConfigureAwait(false);
        var link = new ManifestLink(id, bytes.Length, End, manifest.EpochAt(End - 1))
        {
            CleanedBelow = Offset.Min(Pointer.CleanedBelow, End),
            Rewrites = Pointer.Rewrites,
        };
        return Pointer with { Start = Start, Manifest = link, Bytes = kept.Sum(entry => entry.Bytes) };

        Task PutAsync(Offset offset, ObjectId id, ObjectKind kind, ReadOnlyMemory<byte> content) =>
            target.PutAsync(target.Keys.Of(Id, offset, id, kind), content);
    }

    private static bool IsDamage(ObjectStoreException e) => e.Fault is ObjectFault.Missing or ObjectFault.Damaged;

    private TierPointer Empty() => Pointer with { Start = Start, Manifest = null, Bytes = 0 };

    /// <summary>The ranges that overlap some offsets, with the pages opened.</summary>
    private async Task<List<ManifestEntry>> RangesAsync(ImmutableArray<ManifestEntry> entries, Offset from, Offset upTo)
    {
        List<ManifestEntry> ranges = [];
        foreach (var entry in entries.Where(Overlaps))
        {
            ranges.AddRange(entry.IsPage ? await _source.GetPageAsync(Id, entry).ConfigureAwait(false) : [entry]);
        }

        return ranges.FindAll(Overlaps);

        bool Overlaps(ManifestEntry entry) => entry.End > from && entry.Base < upTo;
    }

    /// <returns>Null if the range has no batch below the end.</returns>
    private async Task<RangeObjects?> RewriteAsync(ManifestEntry range, ObjectId id, int blockBytes)
    {
        var index = await _source.GetIndexAsync(Id, range).ConfigureAwait(false);
        var blocks = index.Blocks[..Math.Min(index.PlaceOf(End - 1) + 1, index.Blocks.Length)];
        var data = await _source.GetBlocksAsync(Id, range, blocks).ConfigureAwait(false);
        var length = 0;
        for (var reader = new RecordBatchReader(data); reader.MoveNext() && reader.Header.NextOffset <= End; )
        {
            length += reader.Header.SizeInBytes;
        }

        var aborted = index
            .Aborted.Where(each => each.FirstOffset < End)
            .Concat(
                from open in _undecided
                where open.FirstOffset < range.End
                select new AbortedTransaction(open.ProducerId, open.FirstOffset, End - 1, End)
            )
            .DistinctBy(each => (each.ProducerId, each.FirstOffset));
        return length == 0
            ? null
            : RangeObjects.Of(id, range.Base, data.AsMemory(0, length), aborted, blockBytes, range.RetainedFromMs);
    }
}
