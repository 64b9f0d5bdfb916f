using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// A log's batches in the order of their offsets, for readers that may need more than one. A batch never changes, but the settler moves it from the tail into a
/// segment at any time. So a reader goes by offsets alone: for each step the log says once, under its gate, which part holds the next offset, and that part is
/// held until the reader is done with it. No batch is missed between two looks, and no more than one part is kept from being freed.
/// </summary>
/// <param name="state">The log.</param>
/// <param name="maxBytes">The memory that a batch from a segment and its codec may take. A search that needs more throws a <see cref="SearchMemoryException"/>.</param>
internal sealed class LogContents(LogState state, long maxBytes = long.MaxValue)
{
    /// <summary>The headers of all batches that reach beyond an offset. Reads files while it is enumerated.</summary>
    /// <exception cref="DamagedLogException"/>
    public IEnumerable<RecordBatchHeader> HeadersFrom(Offset offset)
    {
        while (state.Hold(offset) is { } held)
        {
            using var part = held;
            foreach (var header in HeadersOf(part, offset))
            {
                yield return header;
                offset = header.NextOffset;
            }

            offset = Offset.Max(offset, part.End);
        }
    }

    /// <summary>The first record at or above an offset that is not older than a time (ms since 1970).</summary>
    /// <exception cref="DamagedLogException"/>
    public TimestampedOffset? FindByTimestamp(long timestampMs, Offset from)
    {
        for (var next = from; state.Hold(next, timestampMs) is { } held; next = Offset.Max(next, held.End))
        {
            using var part = held;
            if (FirstSince(timestampMs, part, from) is { } record)
            {
                return record;
            }
        }

        return null;
    }

    /// <summary>The first of the records between two offsets that have the greatest timestamp; where none has a timestamp, the first record.</summary>
    /// <exception cref="DamagedLogException"/>
    public TimestampedOffset? FindMaxTimestamp(Offset from, Offset upTo)
    {
        var ofCutBatch = GreatestOfCutBatch(from, out var next);
        var greatestMs = ofCutBatch?.TimestampMs;
        Offset? holder = null;
        while (next < upTo && state.Hold(next, greatestMs ?? long.MinValue) is { } held)
        {
            using var part = held;
            if (part.Segment is null && part.End > upTo)
            {
                break;
            }

            var timestampMs = MaxTimestampOf(part, next, upTo);
            if (greatestMs is null || timestampMs > greatestMs)
            {
                (greatestMs, holder) = (timestampMs, next);
            }

            next = Offset.Max(next, part.End);
        }

        return holder is { } offset ? FindByTimestamp(greatestMs!.Value, offset) : ofCutBatch;
    }

    /// <summary>DeleteRecords may have cut a batch in two. Its header describes the whole batch, so its records have to be read.</summary>
    /// <param name="from">The first offset that counts.</param>
    /// <param name="next">The offset from which on batches are whole.</param>
    private TimestampedOffset? GreatestOfCutBatch(Offset from, out Offset next)
    {
        next = from;
        if (state.Hold(from) is not { } held)
        {
            return null;
        }

        using var part = held;
        if (part.Segment is not { } segment)
        {
            next = part.Header.BaseOffset < from ? part.End : from;
            return next > from ? GreatestOf(part.Batch, part.Header, from, maxBytes) : null;
        }

        if (segment.Locate(from) is not { } cut || cut.Header.BaseOffset >= from)
        {
            return null;
        }

        next = cut.Header.NextOffset;
        using var batch = Read(segment, cut.Position, cut.Header);
        return GreatestOf(batch.WrittenMemory, cut.Header, from, maxBytes - batch.Length);
    }

    private static IEnumerable<RecordBatchHeader> HeadersOf(LogPart part, Offset from)
    {
        if (part.Segment is { } segment)
        {
            return segment.Locate(from) is { } first ? segment.Headers(first.Position) : [];
        }

        return [part.Header];
    }

    private static long MaxTimestampOf(LogPart part, Offset from, Offset upTo)
    {
        if (part.Segment is not { } segment)
        {
            return part.Header.MaxTimestamp;
        }

        // The greatest timestamp of the whole segment may belong to a batch outside of the range: the log may start inside of the segment, and the settler adds to
        // it. Then the headers inside of the range are read.
        var greatestMs = segment.FindMaxTimestampMs();
        var endsInRange = part.End <= upTo && !part.MayGrow;
        return segment.BaseOffset >= from && (endsInRange || segment.LocateTimestamp(greatestMs, from)?.Header.NextOffset <= upTo)
            ? greatestMs
            : segment.MaxTimestampBetween(from, upTo);
    }

    private TimestampedOffset? FirstSince(long timestampMs, LogPart part, Offset from)
    {
        if (part.Segment is not { } segment)
        {
            return FirstSince(timestampMs, part.Batch, part.Header, from, maxBytes);
        }

        if (segment.FindMaxTimestampMs() < timestampMs)
        {
            return null;
        }

        // A batch may be as young as its header says for the sake of a record that is deleted.
        for (var next = from; segment.LocateTimestamp(timestampMs, next) is { } found; next = found.Header.NextOffset)
        {
            using var batch = Read(segment, found.Position, found.Header);
            if (FirstSince(timestampMs, batch.WrittenMemory, found.Header, from, maxBytes - batch.Length) is { } record)
            {
                return record;
            }
        }

        return null;
    }

    private TimestampedOffset? FirstSince(long timestampMs, ReadOnlyMemory<byte> batch, in RecordBatchHeader header, Offset from, long codecBytes)
    {
        using var records = new RecordWalker(new ReadOnlySequence<byte>(batch), header, long.MaxValue, maxCodecBytes: codecBytes);
        while (records.MoveNext())
        {
            if (Current(records, header) is var record && record.TimestampMs >= timestampMs && record.Offset >= from)
            {
                return record;
            }
        }

        return records.Fault == RecordBatchFault.None ? null : throw FailureOf(records.Fault);
    }

    private TimestampedOffset? GreatestOf(ReadOnlyMemory<byte> batch, in RecordBatchHeader header, Offset from, long codecBytes)
    {
        TimestampedOffset? greatest = null;
        using var records = new RecordWalker(new ReadOnlySequence<byte>(batch), header, long.MaxValue, maxCodecBytes: codecBytes);
        while (records.MoveNext())
        {
            if (Current(records, header) is var record && record.Offset >= from && (greatest is null || record.TimestampMs > greatest.Value.TimestampMs))
            {
                greatest = record;
            }
        }

        return records.Fault == RecordBatchFault.None ? greatest : throw FailureOf(records.Fault);
    }

    private Exception FailureOf(RecordBatchFault fault) => fault == RecordBatchFault.DecompressionLimitExceeded ? new SearchMemoryException(maxBytes) : new CorruptRecordException(fault);

    private static TimestampedOffset Current(in RecordWalker records, in RecordBatchHeader header) => new(
        header.BaseOffset + records.OffsetDelta,
        // KIP-32: with append time every record has the batch's; the deltas are still the producer's.
        header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp
            // Headers and indexes have −1 for every negative timestamp. Records must agree, or a search for the greatest would open each batch of the log.
            : Math.Max(-1, header.BaseTimestamp + records.TimestampDelta),
        header.LeaderEpoch);

    private PooledBuffer Read(Segment segment, long position, in RecordBatchHeader header)
    {
        var size = header.SizeInBytes;
        var batch = size <= maxBytes - RecordWalker.OrdinaryCodecBytes ? new PooledBuffer(size, size) : throw new SearchMemoryException(maxBytes);
        try
        {
            batch.Advance(segment.Read(batch.GetSpan(size)[..size], position));
            return batch.Length == size ? batch : throw new DamagedLogException(segment.LogPath, position);
        }
        catch
        {
            batch.Dispose();
            throw;
        }
    }
}
