using System.Numerics;
using FlyMQ.Records;
using FlyMQ.Storage.Retention;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>The segment that new batches belong to, which the settler may have yet to make. Says when the next one begins. Touched under the log's gate only.</summary>
/// <param name="id">The log, from which the jitter of its segments follows.</param>
public sealed class NextSegment(TopicIdPartition id)
{
    private readonly uint _seed = BitOperations.Crc32C(Crc32C.Compute(id.TopicId.ToByteArray()), (uint)id.Partition);
    private long _bytes;
    private long _firstTimestampMs = -1;
    private bool _isEnded;

    /// <summary>The first offset of the segment that new batches belong to.</summary>
    public Offset BaseOffset { get; private set; }

    /// <summary>
    /// A segment begins where the one before it ends, although its first offsets may have no record: then every offset has its segment, and none begins behind the log's end.
    /// Offsets in a segment are stored as 32 bits, which bounds the gap.
    /// </summary>
    public static Offset BaseAfter(Offset end, Offset firstBatch) => firstBatch - end < int.MaxValue / 2 ? end : firstBatch;

    /// <summary>True when a batch does not belong to this segment any more.</summary>
    /// <param name="config">The log's limits.</param>
    /// <param name="size">The bytes of the batch.</param>
    /// <param name="next">The offset after the batch.</param>
    /// <param name="timestampMs">The time of the batch that retention goes by.</param>
    /// <param name="onlyBySize">There are enough small segments.</param>
    public bool IsDue(LogConfig config, int size, Offset next, long timestampMs, bool onlyBySize) =>
        next - BaseOffset > int.MaxValue
        || (_bytes > 0
            && (_isEnded
                || _bytes + size > config.SegmentBytes
                || (!onlyBySize && (IsIndexFull(config) || IsBeyondSegmentTime(config, timestampMs)))));

    /// <summary>True if the segment's first batch is from a time or before, ms since 1970.</summary>
    public bool HasBatchSince(long timeMs) => _bytes > 0 && _firstTimestampMs >= 0 && _firstTimestampMs <= timeMs;

    /// <summary>New batches belong to a segment without any.</summary>
    public void Begin(Offset baseOffset) => Restore(baseOffset, bytes: 0, firstTimestampMs: -1);

    /// <summary>The segment takes no further batch, unless it is empty.</summary>
    public void End() => _isEnded = _bytes > 0;

    public void Add(int size, long timestampMs)
    {
        if (_firstTimestampMs < 0)
        {
            _firstTimestampMs = timestampMs;
        }

        _bytes += size;
    }

    public void Restore(Offset baseOffset, long bytes, long firstTimestampMs) => (BaseOffset, _bytes, _firstTimestampMs, _isEnded) = (baseOffset, bytes, firstTimestampMs, false);

    /// <summary>The log was cut: new batches belong to an older segment, or to this one, which is shorter.</summary>
    public void CutTo(Offset baseOffset, long bytes) => (BaseOffset, _bytes) = (baseOffset, bytes);

    /// <summary>The timestamp of a segment's first batch, ms since 1970; −1 when new batches belong to another segment, or there is none.</summary>
    public long FirstTimestampOf(Segment? segment) => segment?.BaseOffset == BaseOffset ? _firstTimestampMs : -1;

    /// <summary>How long the segment lasts until the next one begins.</summary>
    public SegmentRoll RollOf(LogConfig config)
    {
        var rollsAtMs = _firstTimestampMs < 0 ? double.PositiveInfinity : _firstTimestampMs + (double)MaxAgeMs(config);
        return new SegmentRoll(Math.Max(0, config.SegmentBytes - _bytes), rollsAtMs);
    }

    private long MaxAgeMs(LogConfig config) => config.SegmentMs - JitterMs(Math.Min(config.SegmentJitterMs, config.SegmentMs));

    // Each segment has another jitter, as in Kafka. A checksum chooses it, so a restart does not change it.
    private long JitterMs(long most) => most > 0 ? (long)((Int128)most * BitOperations.Crc32C(_seed, (ulong)BaseOffset.Value) >> 32) : 0;

    private bool IsIndexFull(LogConfig config) => ((_bytes / Math.Max(1, config.IndexIntervalBytes)) + 2) * OffsetEntry.Size > config.SegmentIndexBytes;

    private bool IsBeyondSegmentTime(LogConfig config, long timestampMs) => _firstTimestampMs >= 0 && timestampMs - _firstTimestampMs > MaxAgeMs(config);
}
