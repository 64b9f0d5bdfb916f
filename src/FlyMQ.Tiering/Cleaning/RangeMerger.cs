using System.Buffers;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Tiering.Cleaning;

/// <summary>
/// Joins cleaned neighbours into ranges of the usual size, and uploads them. A range that is neither changed nor joined
/// keeps its objects. Its methods throw <see cref="ObjectStoreException"/>.
/// </summary>
internal sealed class RangeMerger(ObjectWriter writer, TierParts parts, LogConfig config)
{
    private readonly ArrayBufferWriter<byte> _data = new();
    private readonly List<CleanedRange> _joined = [];

    /// <summary>The finished ranges, in their order.</summary>
    public List<ManifestEntry> Ranges { get; } = [];

    public long UploadedBytes { get; private set; }

    /// <summary>No batch waits for its upload. The ranges that wait cannot be finished then.</summary>
    public bool IsEmpty => _data.WrittenCount == 0;

    /// <summary>Retention goes by a range's newest record. If young ranges could always join, the oldest would never expire.</summary>
    public bool IsOfOtherPeriod(ManifestEntry next) =>
        config is { Delete: true, RetentionMs: >= 0 }
        && _joined is [.., var last]
        && PeriodOf(last.Source) != PeriodOf(next);

    public async Task AddAsync(CleanedRange range)
    {
        if (!range.Data.IsEmpty && _data.WrittenCount + range.Data.Length > parts.Options.RangeBytes)
        {
            await FinishAsync().ConfigureAwait(false);
        }

        _joined.Add(range);
        _data.Write(range.Data.Span);
    }

    /// <summary>Ends the range that is being joined, unless it <see cref="IsEmpty"/>.</summary>
    public async Task FinishAsync()
    {
        if (IsEmpty)
        {
            return;
        }

        var entry = _joined is [{ IsChanged: false } only] ? only.Source : await UploadAsync().ConfigureAwait(false);
        Ranges.Add(
            entry with
            {
                Removals = _joined.Aggregate(PendingRemovals.None, (all, each) => all.And(each.Removals)),
            }
        );
        _joined.Clear();
        _data.ResetWrittenCount();
    }

    private async Task<ManifestEntry> UploadAsync()
    {
        var retainedFromMs = _joined.Max(each => each.Source.RetainedFromMs);
        var range = RangeObjects.Of(
            writer.NewId(),
            _joined[0].Source.Base,
            _data.WrittenMemory,
            _joined.SelectMany(each => each.Aborted),
            parts.Options.BlockBytes,
            retainedFromMs,
            _joined[^1].Source.End
        );
        await writer.PutRangeAsync(range).ConfigureAwait(false);
        UploadedBytes += range.Data.Length;
        return range.Entry with { RetainedFromMs = retainedFromMs };
    }

    private long PeriodOf(ManifestEntry range) =>
        range.RetainedFromMs / Math.Max(1, Math.Min(config.SegmentMs, config.RetentionMs));
}
