using FlyMQ.Records;
using FlyMQ.Storage.Retention;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>Looks things up in a log: records by their time, the place of a batch, and how long retention will keep it. Any thread.</summary>
internal sealed class LogSearch(LogState state, PartitionLogMetrics metrics, TimeProvider time)
{
    private WriteRate? _writeRate;

    /// <inheritdoc cref="IPartitionLog.FindByTimestamp"/>
    public TimestampedOffset? FindByTimestamp(long timestampMs, Offset upTo, long maxBytes) => Below(upTo, new LogContents(state, maxBytes).FindByTimestamp(timestampMs, state.StartOffset));

    /// <inheritdoc cref="IPartitionLog.FindMaxTimestamp"/>
    public TimestampedOffset? FindMaxTimestamp(Offset upTo, long maxBytes) => Below(upTo, new LogContents(state, maxBytes).FindMaxTimestamp(state.StartOffset, upTo));

    /// <inheritdoc cref="IPartitionLog.BytesBelow"/>
    public long BytesBelow(Offset offset)
    {
        lock (state.Gate)
        {
            var index = state.Tail.IndexOf(offset);
            return index < state.Tail.Count ? state.Tail[index].BytesBefore : state.BytesAppended;
        }
    }

    /// <inheritdoc cref="IPartitionLog.EstimateBytesFrom"/>
    public long EstimateBytesFrom(Offset offset)
    {
        lock (state.Gate)
        {
            if (offset > state.TailStartOffset)
            {
                return state.BytesAppended - BytesBelow(offset);
            }

            var (bytes, segments) = (BytesFrom(offset), state.Segments);
            for (var i = 0; i < segments.Length && segments[i].BaseOffset < offset; i++)
            {
                var end = state.EndOf(i);
                bytes += offset < end ? (long)((double)segments[i].Size * (end - offset) / (end - segments[i].BaseOffset)) : 0;
            }

            return bytes;
        }
    }

    /// <inheritdoc cref="IPartitionLog.BytesFrom"/>
    public long BytesFrom(Offset offset)
    {
        lock (state.Gate)
        {
            if (offset > state.TailStartOffset)
            {
                return 0;
            }

            var (bytes, segments) = (state.SizeInBytes, state.Segments);
            for (var i = 0; i < segments.Length && segments[i].BaseOffset < offset; i++)
            {
                bytes -= segments[i].Size;
            }

            return Math.Max(0, bytes);
        }
    }

    /// <inheritdoc cref="IPartitionLog.AgedBelow"/>
    public Offset AgedBelow(Offset from, long ageMs, long newerBytes, long nowMs)
    {
        (Segment[] Segments, Offset End, long Bytes, bool IsSettled) now;
        lock (state.Gate)
        {
            now = (state.Segments, state.TailStartOffset, state.SizeInBytes, state.Tail.Count == 0);
        }

        var limits = new LogConfig { RetentionMs = ageMs, RetentionBytes = newerBytes };
        var aged = RetentionRules.Expired(now.Segments, limits, from, now.End, now.End, now.Bytes, nowMs, now.IsSettled);
        return Offset.Max(from, aged < now.Segments.Length ? now.Segments[aged].BaseOffset : now.End);
    }

    /// <inheritdoc cref="IPartitionLog.Locate"/>
    public BatchPlace? Locate(Offset offset, bool mayReadFiles)
    {
        for (var next = Offset.Max(offset, state.StartOffset); ;)
        {
            Segment segment;
            Offset segmentEnd;
            lock (state.Gate)
            {
                if (state.IsDeleted || next >= state.EndOffset)
                {
                    return null;
                }

                if (next >= state.TailStartOffset)
                {
                    var index = state.Tail.IndexOf(next);
                    if (index == state.Tail.Count)
                    {
                        return null;
                    }

                    ref readonly var batch = ref state.Tail[index];
                    RecordBatchHeader.TryRead(batch.Bytes.Span, out var header);
                    return BatchPlace.Of(header, batch.RetentionTimestampMs);
                }

                if (!mayReadFiles || !state.TryRetainSegmentOf(next, out segment, out segmentEnd))
                {
                    return null;
                }
            }

            using var held = new SegmentReference(segment);
            try
            {
                if (segment.Peek(next) is { } peeked)
                {
                    return BatchPlace.Of(peeked.Header, peeked.RetentionTimestampMs);
                }
            }
            catch (IOException)
            {
                return null;
            }

            next = segmentEnd;
        }
    }

    /// <inheritdoc cref="IPartitionLog.RetentionHeadroomSeconds"/>
    public double? RetentionHeadroomSeconds(Offset offset, BatchPlace place, LogConfig config)
    {
        if (!config.Delete || config is { RetentionMs: < 0, RetentionBytes: < 0 })
        {
            return null;
        }

        SegmentOutlook outlook;
        lock (state.Gate)
        {
            outlook = OutlookOf(Offset.Max(offset, state.StartOffset), place.SegmentMaxTimestampMs, config);
            _writeRate ??= config.RetentionBytes < 0 ? null : new WriteRate(time);
        }

        return RetentionRules.HeadroomSeconds(config, outlook, _writeRate?.Look(metrics.BytesWritten), time.GetUtcNow().ToUnixTimeMilliseconds());
    }

    // Under the gate. A segment that ends within the tail counts as the last one. The settler begins the next one within half a second.
    private SegmentOutlook OutlookOf(Offset offset, long knownMaxTimestampMs, LogConfig config)
    {
        var behind = state.SizeInBytes;
        var maxTimestampMs = knownMaxTimestampMs;
        if (offset < state.TailStartOffset)
        {
            foreach (var segment in state.Segments)
            {
                if (segment.BaseOffset > offset)
                {
                    break;
                }

                behind -= segment.Size;
                // The one that is appended to grows younger.
                maxTimestampMs = Math.Max(knownMaxTimestampMs, Math.Max(segment.MaxTimestampMs, segment.UntimedAppendMs));
            }
        }

        return offset < Offset.Min(state.NextSegment.BaseOffset, state.TailStartOffset)
            ? new SegmentOutlook(maxTimestampMs, behind, Roll: null)
            : new SegmentOutlook(maxTimestampMs, BytesBehind: 0, state.NextSegment.RollOf(config));
    }

    private static TimestampedOffset? Below(Offset upTo, TimestampedOffset? found) => found is { } record && record.Offset < upTo ? record : null;

    private readonly struct SegmentReference(Segment segment) : IDisposable
    {
        public void Dispose() => segment.Release();
    }
}
