using System.Buffers.Binary;
using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Tiering.Cleaning;

/// <summary>
/// One pass of a leader over a partition in the bucket. It maps the keys of the dirty records, and then replaces the
/// ranges, oldest first. It goes in steps of an upload's size, because a sweep's fence ends all that takes long. Each
/// step is committed by itself, so a pass may end anywhere.
/// </summary>
internal sealed class BucketPass : IDisposable
{
    private readonly NodeTiers _tiers;
    private readonly LedTier _led;
    private readonly BucketPlan _plan;
    private readonly KeyMap _keys;
    private readonly int _maxOpenedBytes;
    private Offset _mappedBelow;
    private Offset _doneBelow;

    // The last step counts once its manifest is known to be committed. Else it is repeated.
    private (ManifestLink Link, Offset DoneBelow, long RemovedBytes)? _proposed;

    /// <exception cref="InsufficientMemoryException"/>
    public BucketPass(NodeTiers tiers, LedTier led, BucketPlan plan)
    {
        var options = tiers.Parts.Cleaner();
        (_tiers, _led, _plan, _maxOpenedBytes) = (tiers, led, plan, options.MaxOpenedBytes);
        (_mappedBelow, UpTo, BeganAtMs) = (plan.DirtyFrom, plan.DirtyUpTo, tiers.Parts.MonotonicMs());
        var secret = tiers.Parts.NewId().ToByteArray();
        var hash = new SipHash(
            BinaryPrimitives.ReadUInt64LittleEndian(secret),
            BinaryPrimitives.ReadUInt64LittleEndian(secret.AsSpan(8))
        );
        _keys = new KeyMap(options.KeyMapBytes, plan.DirtyRecords, plan.DirtyFrom, plan.DirtyUpTo, hash);
    }

    public long BeganAtMs { get; }

    /// <summary>The end of the records that it cleans. It falls when the map is full.</summary>
    public Offset UpTo { get; private set; }

    /// <summary>No step is left. A pass of one step does not wait for its commit, because it is cheap to repeat.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The bytes of records that it has downloaded and uploaded.</summary>
    public long MovedBytes { get; private set; }

    public long RemovedBytes { get; private set; }

    private Partition Partition => _led.Log.Partition;

    private Bucket Bucket => field ??= _tiers.BucketFor(TierWork.Compaction, Partition);

    private int RangesOfStep => _tiers.Parts.Options.RangesOfUpload;

    /// <param name="nowMs">The time of day, which has to be sure.</param>
    /// <returns>Null if the step has nothing to commit.</returns>
    /// <exception cref="IOException">The bucket has failed, or a batch cannot be opened.</exception>
    public async Task<TierChange?> StepAsync(TierPointer pointer, CompactionConfig config, long nowMs)
    {
        if (_proposed is var (link, below, removed) && link == _led.LastCleaned)
        {
            (_doneBelow, RemovedBytes) = (below, RemovedBytes + removed);
        }

        (_mappedBelow, _doneBelow) = (Offset.Max(_mappedBelow, pointer.Start), Offset.Max(_doneBelow, pointer.Start));
        _proposed = null;
        // A repair has made ranges dirty again that this pass takes for clean.
        if (Offset.Max(pointer.Start, pointer.CleanedBelow) < Offset.Max(_plan.DirtyFrom, Offset.Min(_doneBelow, UpTo)))
        {
            HasEnded = true;
            return null;
        }

        var manifest = pointer.HasRecords
            ? (await Bucket.GetManifestAsync(Partition.Id, pointer.Manifest!).ConfigureAwait(false)).From(pointer.Start)
            : Manifest.Empty;
        // The next manifest no longer counts as inherited.
        manifest = pointer.HasInheritedManifest ? manifest with { Producers = [] } : manifest;
        await MapAsync(manifest).ConfigureAwait(false);
        if (_mappedBelow < UpTo)
        {
            return null;
        }

        // A tombstone gets its horizon only after the commit that has removed the older values, however late that is.
        var rules = new CleaningRules(
            UpTo,
            ReadableUpTo: Offset.Max(pointer.End, Partition.View.LastStableOffset),
            CleanOnAll: pointer.CleanedBelow,
            CleanOnOthers: pointer.CleanedBelow,
            SnapshotAt: pointer.End,
            nowMs,
            config.DeleteRetentionMs,
            _maxOpenedBytes
        );
        return await ReplaceAsync(pointer, manifest, rules).ConfigureAwait(false);
    }

    public void Dispose() => _keys.Dispose();

    private async Task MapAsync(Manifest manifest)
    {
        var left = RangesOfStep;
        foreach (var entry in manifest.Entries.Where(entry => left > 0 && IsUnmapped(entry)))
        {
            var ranges = entry.IsPage ? await Bucket.GetPageAsync(Partition.Id, entry).ConfigureAwait(false) : [entry];
            foreach (var range in ranges.Where(range => left > 0 && IsUnmapped(range)))
            {
                Offset? full = null;
                await WorkOnAsync(range, (index, data) =>
                        full = RangeCleaner.MapKeys(_keys, index, data, _mappedBelow, UpTo, _maxOpenedBytes)
                    )
                    .ConfigureAwait(false);
                (_mappedBelow, UpTo, left) = (range.End, full ?? UpTo, left - 1);
            }
        }

        bool IsUnmapped(ManifestEntry entry) => _mappedBelow < Offset.Min(entry.End, UpTo);
    }

    private async Task<TierChange?> ReplaceAsync(TierPointer pointer, Manifest manifest, CleaningRules rules)
    {
        if (manifest.Entries.FirstOrDefault(entry => IsWanted(entry, _doneBelow, rules)) is not { } first)
        {
            HasEnded = true;
            return null;
        }

        var window = await ManifestWindow
            .OpenAsync(_tiers, Partition.Id, manifest, first, pointer.Start)
            .ConfigureAwait(false);
        var sources = window.Ranges.Where(range => IsWanted(range, _doneBelow, rules)).Take(RangesOfStep).ToList();
        // A small range before them is taken along, or each step would leave one.
        var small = window.Ranges.Where(range =>
            range.End == sources.FirstOrDefault()?.Base && range.Bytes < _tiers.Parts.Options.RangeBytes / 2
        );
        var writer = new ObjectWriter(_tiers, Bucket, Partition.Id);
        var replacing = await CleanAsync([.. small, .. sources], new RangeCleaner(rules, _keys, manifest), writer)
            .ConfigureAwait(false);
        var done = replacing is [.., var last] ? last.End : window.Ranges[^1].End;
        ImmutableArray<ManifestEntry> ranges =
        [
            .. window
                .Ranges.Except([.. small, .. sources.Where(source => source.End <= done)])
                .Concat(replacing)
                .OrderBy(range => range.Base),
        ];
        var cleaned = Offset.Max(pointer.CleanedBelow, Offset.Min(done, UpTo));
        var isLast = !manifest.Entries.Any(entry => IsWanted(entry, done, rules));
        var isChanged = !ranges.SequenceEqual(window.Ranges);
        if (!isChanged && cleaned == pointer.CleanedBelow)
        {
            (_doneBelow, HasEnded) = (done, isLast);
            return null;
        }

        var entries = isChanged ? await window.ReplaceAsync(ranges, writer).ConfigureAwait(false) : manifest.Entries;
        var (id, bytes) = await writer.PutManifestAsync(manifest with { Entries = entries }).ConfigureAwait(false);
        var link = pointer.Manifest! with
        {
            Id = id,
            Bytes = bytes,
            CleanedBelow = cleaned,
            Rewrites = pointer.Rewrites + 1,
        };
        var removed = window.Ranges.Sum(range => range.Bytes) - ranges.Sum(range => range.Bytes);
        (_proposed, HasEnded) = ((link, done, removed), isLast && _doneBelow == pointer.Start);
        RemovedBytes += HasEnded ? removed : 0;
        return new TierChange(Partition.Id, _led.Epoch, pointer.Revision, pointer.Start)
        {
            Manifest = link,
            Bytes = -removed,
        };
    }

    // Without dirty keys, only the ranges change whose tombstones or markers are due.
    private bool IsWanted(ManifestEntry entry, Offset from, CleaningRules rules) =>
        entry.End > from
        && entry.Base < UpTo
        && (_plan.DirtyFrom < UpTo || entry.Removals.AreDue(rules.NowMs, rules.CleanOnAll));

    /// <returns>The ranges that take the place of the sources, or of as many as the step has had time for.</returns>
    private async Task<List<ManifestEntry>> CleanAsync(
        List<ManifestEntry> sources,
        RangeCleaner cleaner,
        ObjectWriter writer
    )
    {
        var merger = new RangeMerger(writer, _tiers.Parts, Partition.Log.Config);
        for (var (place, isLate) = (0, false); place < sources.Count && !isLate; place++)
        {
            var source = sources[place];
            isLate = place > 0 && writer.IsLate;
            // A range that stays dirty in part joins none, or their bytes would count as dirty too.
            if (source.End > UpTo || merger.IsOfOtherPeriod(source))
            {
                await merger.FinishAsync().ConfigureAwait(false);
            }

            var isFollowed = !isLate && sources.ElementAtOrDefault(place + 1)?.Base == source.End;
            CleanedRange? cleaned = null;
            await WorkOnAsync(source, (index, data) =>
                    cleaned = cleaner.Clean(source, index, data, keepsLast: !isFollowed && merger.IsEmpty)
                )
                .ConfigureAwait(false);
            await merger.AddAsync(cleaned!).ConfigureAwait(false);
            await (isFollowed ? Task.CompletedTask : merger.FinishAsync()).ConfigureAwait(false);
        }

        MovedBytes += merger.UploadedBytes;
        return merger.Ranges;
    }

    private async Task WorkOnAsync(ManifestEntry range, Action<RangeIndex, byte[]> work)
    {
        _tiers.Parts.Stopping.ThrowIfCancellationRequested();
        var index = await Bucket.GetIndexAsync(Partition.Id, range).ConfigureAwait(false);
        var data = await Bucket.GetBlocksAsync(Partition.Id, range, index.Blocks).ConfigureAwait(false);
        MovedBytes += data.Length;
        await _tiers.Parts.OnDiskAsync(() => work(index, data)).ConfigureAwait(false);
    }
}
