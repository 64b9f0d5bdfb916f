using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// One repair of a partition in the bucket: new ranges from the objects that are left and from a replica's log, and a
/// manifest with the same end. Offsets that neither has get a <see cref="ManifestEntry.IsHole"/>. Like an upload, it
/// changes nothing until its <see cref="TierChange"/> is committed.
/// </summary>
/// <param name="inventory">Of the whole pointer.</param>
internal sealed class Repair(NodeTiers tiers, TieredLog log, TierPointer pointer, PartitionInventory inventory)
{
    private readonly TierParts _parts = tiers.Parts;
    private readonly TopicIdPartition _id = log.Partition.Id;
    private readonly Bucket _bucket = tiers.BucketFor(TierWork.Repair, log.Partition);
    private readonly LocalRecords _local = new(tiers.Parts, log);
    private readonly long _nowMs = log.Partition.NowMs();

    // The ranges of the new manifest, last first. A range without an index needs the markers in those after it.
    private readonly List<ManifestEntry> _later = [];

    // What the markers withdraw in the first so many of those ranges.
    private HashSet<AbortedTransaction>? _withdrawn;
    private int _searched;
    private Offset _cleanedBelow = pointer.CleanedBelow;
    private Offset _inheritedBelow;
    private bool _hasSaved;
    private ObjectWriter? _writer;

    public IReadOnlyCollection<ObjectId> Suspects { get; init; } = [];

    /// <summary>Offsets that cannot be saved get an empty range, which readers skip.</summary>
    public bool GivesUp { get; init; }

    // The time until the next fence counts from the first write on.
    private ObjectWriter Writer => _writer ??= new ObjectWriter(tiers, _bucket, _id);

    private RangeHistory History => field ??= new RangeHistory(_parts, _bucket, _id);

    private bool IsLate => _writer?.IsLate == true;

    /// <returns>Null if nothing could be saved.</returns>
    /// <exception cref="IOException">The bucket or the log has failed, or the pointer has changed.</exception>
    public async Task<TierChange?> RunAsync()
    {
        var parts = WithDirtyTail(await PlanAsync().ConfigureAwait(false));
        foreach (var part in Enumerable.Reverse(parts))
        {
            _later.AddRange(Enumerable.Reverse(await RangesOfAsync(part).ConfigureAwait(false)));
        }

        // A hole takes the place of a lost manifest or page, because uploads, retention and the sweep need those.
        if (!_hasSaved && inventory.Lost.All(lost => lost.Entry is { IsPage: false }))
        {
            return null;
        }

        List<ManifestEntry> ranges = [.. Enumerable.Reverse(_later)];
        var former = inventory.Manifest ?? await RecallAsync(ranges).ConfigureAwait(false);
        var entries = await PageAsync(former, ranges).ConfigureAwait(false);
        var (now, added) = await CatchUpAsync().ConfigureAwait(false);
        var manifest = (added?.Manifest ?? former) with { Entries = [.. entries, .. added?.Whole ?? []] };
        manifest = manifest with { Epochs = History.EpochsWith(manifest.Epochs) };
        // The next manifest no longer counts as inherited.
        manifest = now.HasInheritedManifest ? manifest with { Producers = [] } : manifest;
        // Every sweep spares a partition while its manifest is lost. So a fence need not end this work, which has no steps.
        var last = inventory.Manifest is null ? new ObjectWriter(tiers, _bucket, _id) : Writer;
        var (id, bytes) = await last.PutManifestAsync(manifest).ConfigureAwait(false);
        var epoch = _parts.Image().PartitionOrNull(_id)?.LeaderEpoch ?? LeaderEpoch.None;
        return new TierChange(_id, epoch, now.Revision, now.Start)
        {
            Manifest = now.Manifest! with
            {
                Id = id,
                Bytes = bytes,
                CleanedBelow = _cleanedBelow,
                Rewrites = now.Rewrites + 1,
            },
            Bytes = ranges.Sum(range => range.Bytes) - pointer.Bytes,
        };
    }

    /// <summary>The entries of a manifest with these ranges. Only the pages that have changed are written.</summary>
    private async Task<List<ManifestEntry>> PageAsync(Manifest former, List<ManifestEntry> ranges)
    {
        HashSet<ManifestEntry?> unchanged = [.. inventory.Whole, .. inventory.Lost.Select(lost => lost.Entry)];
        var (next, size) = (0, _parts.Options.RangesOfPage);
        List<ManifestEntry> entries = [];
        foreach (var page in former.Entries.Where(entry => entry.IsPage))
        {
            var inside = ranges.Skip(next).TakeWhile(range => range.End <= page.End).ToList();
            next += inside.Count;
            if (inside.LastOrDefault()?.End == page.End && inside.TrueForAll(unchanged.Contains))
            {
                entries.Add(page);
            }
            else
            {
                await PutPagesAsync(inside).ConfigureAwait(false);
            }
        }

        var tail = next + (Math.Max(0, ranges.Count - next - 1) / size * size);
        await PutPagesAsync(ranges[next..tail]).ConfigureAwait(false);
        return [.. entries, .. ranges[tail..]];

        async Task PutPagesAsync(List<ManifestEntry> paged)
        {
            foreach (var some in paged.Chunk(size))
            {
                entries.Add(await Writer.PutPageAsync([.. some]).ConfigureAwait(false));
            }
        }
    }

    /// <summary>Divides the pointer's offsets into whole ranges, remnants, and gaps.</summary>
    private async Task<List<Part>> PlanAsync()
    {
        var from = inventory.Lost[0].Entry?.Base ?? Offset.Zero;
        // The keys of a lost page may have their tombstones in later ranges.
        var upTo = inventory.Lost.Max(lost =>
            lost.Kind == ObjectKind.Page ? Offset.Max(lost.End, pointer.CleanedBelow) : lost.End
        );
        var listing = await PartitionListing.OfAsync(_bucket, _id, pointer, from, upTo).ConfigureAwait(false);
        var remains = new Remains(_parts, _bucket, _id, pointer, listing, Suspects);
        List<Part> parts = [.. inventory.Whole.Select(range => new Part(range.Base, range.End) { Whole = range })];
        foreach (var lost in inventory.Lost)
        {
            var next = lost.Start;
            foreach (var remnant in await remains.OfAsync(lost, _nowMs).ConfigureAwait(false))
            {
                parts.AddRange(next < remnant.Start ? [new Part(next, remnant.Start) { Lost = lost }] : []);
                parts.Add(new Part(remnant.Start, remnant.End) { Lost = lost, Remnant = remnant });
                next = remnant.End;
                _inheritedBelow = remnant.Object.Id.Version < pointer.Since ? next : _inheritedBelow;
            }

            parts.AddRange(next < lost.End ? [new Part(next, lost.End) { Lost = lost }] : []);
        }

        return [.. parts.OrderBy(part => part.Start)];
    }

    /// <summary>
    /// Local records below the cleaned offset have values whose tombstones the bucket may have dropped. So the log also
    /// replaces all ranges from there to the cleaned offset, and the cleaner goes over them again.
    /// </summary>
    private List<Part> WithDirtyTail(List<Part> parts)
    {
        var first = parts.FindIndex(part => part is { Whole: null, Remnant: null } && part.End > _local.Start);
        var last = parts.FindLastIndex(part => part.Start < pointer.CleanedBelow);
        var from = first < 0 ? pointer.End : Offset.Max(parts[first].Start, _local.Start);
        if (
            from >= pointer.CleanedBelow
            || parts[last].End > _local.End
            || MetadataVersions.Of(_parts.Image()) < MetadataVersions.Backups
        )
        {
            return parts;
        }

        _cleanedBelow = from;
        return [.. parts[..first], parts[first] with { End = parts[last].End }, .. parts[(last + 1)..]];
    }

    private async Task<List<ManifestEntry>> RangesOfAsync(Part part)
    {
        if (part.Whole is { } whole)
        {
            return [whole];
        }

        // A slow repair ends early, or the next fence would refuse it. The next one does the rest.
        if (_hasSaved && IsLate && !GivesUp && KeptEntryOrNull(part, part.Start, part.End) is { } later)
        {
            return [later];
        }

        if (part.Remnant is { } remnant && await SaveAsync(remnant).ConfigureAwait(false) is { } saved)
        {
            _hasSaved = true;
            // The cleaner finds out again what the tombstones and markers wait for.
            return
            [
                saved.Base < _cleanedBelow ? saved with { Removals = PendingRemovals.None with { AtMs = 0 } } : saved,
            ];
        }

        var from = Offset.Max(part.Start, Offset.Max(_local.Start, _cleanedBelow));
        var isLocal = from < part.End && part.End <= _local.End && (from == part.Start || from == _local.Start);
        List<ManifestEntry> ranges = [];
        if (!isLocal || part.Start < from)
        {
            ranges.Add(await LoseAsync(part, part.Start, isLocal ? from : part.End).ConfigureAwait(false));
        }

        while (isLocal && from < part.End && (!_hasSaved || !IsLate || from < pointer.CleanedBelow || GivesUp))
        {
            var range = await _local.ReadAsync(from, part.End, Writer.NewId()).ConfigureAwait(false);
            ranges.Add(await PutAsync(range ?? EmptyRange(from, part.End, isGivenUp: false)).ConfigureAwait(false));
            (from, _hasSaved) = (ranges[^1].End, true);
        }

        if (isLocal && from < part.End)
        {
            ranges.Add(await LoseAsync(part, from, part.End).ConfigureAwait(false));
        }

        return ranges;
    }

    /// <returns>Null if it is damaged after all, or if nothing tells how its transactions have ended.</returns>
    private async Task<ManifestEntry?> SaveAsync(Remnant remnant)
    {
        if (remnant.IsRange)
        {
            return remnant.Object;
        }

        var blocks = remnant.Blocks.Where(
            (block, place) =>
                (block.End > remnant.Start || place == remnant.Blocks.Length - 1)
                && (place == 0 || remnant.Blocks[place - 1].End < remnant.End)
        );
        var bytes = await Inventory
            .OrNullAsync(() => _bucket.GetBlocksAsync(_id, remnant.Object, [.. blocks]))
            .ConfigureAwait(false);
        if (bytes is null)
        {
            return null;
        }

        var data = Between(bytes, remnant.Start, remnant.End);
        if (data.IsEmpty)
        {
            return await PutAsync(EmptyRange(remnant.Start, remnant.End, isGivenUp: false)).ConfigureAwait(false);
        }

        // The cleaner has left no aborted record.
        var aborted = remnant.End <= pointer.CleanedBelow ? [] : remnant.Aborted?.ToList();
        aborted ??= await FindAbortedAsync(data, remnant.Start, remnant.End).ConfigureAwait(false);
        if (aborted is null)
        {
            return null;
        }

        var (id, blockBytes) = (Writer.NewId(), _parts.Options.BlockBytes);
        return await PutAsync(RangeObjects.Of(id, remnant.Start, data, aborted, blockBytes, _nowMs, remnant.End))
            .ConfigureAwait(false);
    }

    private static ReadOnlyMemory<byte> Between(byte[] batches, Offset from, Offset upTo)
    {
        var (start, end) = (0, 0);
        for (var reader = new RecordBatchReader(batches); reader.MoveNext() && reader.Header.NextOffset <= upTo; )
        {
            end += reader.Header.SizeInBytes;
            start = reader.Header.NextOffset <= from ? end : start;
        }

        return batches.AsMemory(start..end);
    }

    private async Task<List<AbortedTransaction>?> FindAbortedAsync(ReadOnlyMemory<byte> data, Offset start, Offset end)
    {
        var (finder, next, place) = (new AbortFinder(data), end, _later.Count - 1);
        for (; !finder.IsDone && place >= 0 && !IsLost(_later[place]); next = _later[place--].End)
        {
            finder.ReadLater(await RangeHistory.DownloadAsync(_bucket, _id, _later[place]).ConfigureAwait(false));
        }

        while (!finder.IsDone && _local.Start <= next && next < _local.End)
        {
            var range = await _local.ReadAsync(next, _local.End, default).ConfigureAwait(false);
            finder.ReadLater(range?.Data ?? default);
            next = range?.Entry.End ?? _local.End;
        }

        if (!finder.IsDone && !GivesUp)
        {
            return null;
        }

        var withdrawn = finder.HasMirrored
            ? (await WithdrawnLaterAsync().ConfigureAwait(false)).Union(AbortFinder.WithdrawnBy(data))
            : [];
        return
        [
            .. finder
                .Finish(end)
                .Concat(withdrawn.Where(run => run.LastOffset >= start && run.FirstOffset < end))
                .OrderBy(aborted => aborted.LastOffset),
        ];
    }

    private async Task<IEnumerable<AbortedTransaction>> WithdrawnLaterAsync()
    {
        // A log remembers the runs that it has records of. The bucket has the markers of the others.
        _withdrawn ??= [.. log.Partition.View.Aborted.Withdrawn];
        for (; _searched < _later.Count; _searched++)
        {
            if (!IsLost(_later[_searched]))
            {
                var batches = await RangeHistory.DownloadAsync(_bucket, _id, _later[_searched]).ConfigureAwait(false);
                _withdrawn.UnionWith(AbortFinder.WithdrawnBy(batches));
            }
        }

        return _withdrawn;
    }

    private bool IsLost(ManifestEntry range) => range.IsHole || inventory.Lost.Any(lost => lost.Entry == range);

    private static ManifestEntry? KeptEntryOrNull(Part part, Offset start, Offset end) =>
        part.Lost is { Entry.IsPage: false } lost && (start, end) == (lost.Start, lost.End) ? lost.Entry : null;

    private async Task<ManifestEntry> LoseAsync(Part part, Offset start, Offset end)
    {
        if (GivesUp)
        {
            _hasSaved = true;
            _parts.Events.GivenUp(log.Partition.Topic, _id.Partition, start, end - 1);
            return await PutAsync(EmptyRange(start, end, isGivenUp: true)).ConfigureAwait(false);
        }

        // The entry stays, so that an operator can put its objects back.
        if (KeptEntryOrNull(part, start, end) is { } kept)
        {
            return kept;
        }

        // Retention takes a hole no earlier than it would have taken the records.
        var timeMs = (part.Lost!.Entry ?? _later.LastOrDefault(range => range.RetainedFromMs >= 0))?.RetainedFromMs
            ?? _nowMs;
        return new ManifestEntry(IsPage: false, Writer.NewId(), start, end, Bytes: 0, ListBytes: 1, -1, timeMs, timeMs);
    }

    /// <summary>Has one batch without records, as compaction leaves them. Only one that was given up has no epoch.</summary>
    private RangeObjects EmptyRange(Offset start, Offset end, bool isGivenUp)
    {
        var batch = new byte[RecordBatchHeader.Size];
        RecordBatchHeader.WriteWithCrc(
            batch,
            new RecordBatchHeader
            {
                BaseOffset = end - 1,
                BatchLength = RecordBatchHeader.Size - RecordBatchHeader.LogOverhead,
                LeaderEpoch = isGivenUp
                    ? LeaderEpoch.None
                    : inventory.Manifest?.EpochAt(end - 1) ?? log.Partition.Log.EpochAt(end - 1),
                Magic = RecordBatchHeader.CurrentMagic,
                Crc = 0,
                Attributes = 0,
                LastOffsetDelta = 0,
                BaseTimestamp = -1,
                MaxTimestamp = -1,
                ProducerId = -1,
                ProducerEpoch = -1,
                BaseSequence = -1,
                RecordCount = 0,
            }
        );
        return RangeObjects.Of(Writer.NewId(), start, batch, [], _parts.Options.BlockBytes, _nowMs);
    }

    private async Task<ManifestEntry> PutAsync(RangeObjects range)
    {
        History.NoteEpochs(range.Data);
        await Writer.PutRangeAsync(range).ConfigureAwait(false);
        return range.Entry;
    }

    /// <summary>The epochs and the producers of the lost manifest.</summary>
    private async Task<Manifest> RecallAsync(List<ManifestEntry> ranges)
    {
        var link = pointer.Manifest!;
        var epochs = await History
            .EpochsAsync(ranges.FindAll(range => !range.IsHole), new EpochStart(link.EndEpoch, link.End - 1))
            .ConfigureAwait(false);
        var recent = ranges[(ranges.FindLastIndex(range => range.IsHole || range.Base < _inheritedBelow) + 1)..];
        return new Manifest([], epochs, await History.ProducersAsync(recent, _nowMs).ConfigureAwait(false));
    }

    /// <summary>The present pointer, and what the leader has uploaded during the repair. A busy one would else always come first.</summary>
    private async Task<(TierPointer Now, PartitionInventory? Added)> CatchUpAsync()
    {
        var now = log.Pointer;
        var added =
            now.Revision != pointer.Revision && now.Rewrites == pointer.Rewrites && now.Start < pointer.End
                ? await new Inventory(_bucket, _id, now) { From = pointer.End }
                    .TakeAsync()
                    .ConfigureAwait(false)
                : null;
        return now.Revision == pointer.Revision || added is { Lost: [] }
            ? (now, added)
            : throw new IOException("The partition has changed in the bucket meanwhile.");
    }

    /// <summary>Offsets of the pointer. It is a gap unless it is a whole range or a remnant.</summary>
    private sealed record Part(Offset Start, Offset End)
    {
        public ManifestEntry? Whole { get; init; }

        public LostObject? Lost { get; init; }

        public Remnant? Remnant { get; init; }
    }
}
