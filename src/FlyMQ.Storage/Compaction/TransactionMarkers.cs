using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>Finds the markers that end transactions (KIP-98).</summary>
internal static class TransactionMarkers
{
    /// <returns>Null for any other batch.</returns>
    /// <exception cref="CorruptRecordException"/>
    public static ControlRecordType? TypeOf(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        if (!header.IsControl || header.Compression != CompressionType.None)
        {
            return null;
        }

        var records = new RecordReader(header, batch[RecordBatchHeader.Size..]);
        return
            records.MoveNext()
            && ControlRecord.TryReadType(records.Current.Key, out var type)
            && type is ControlRecordType.Abort or ControlRecordType.Commit
            ? type
            : null;
    }

    /// <summary>The headers between two offsets, each with its marker's type. Of other batches it reads nothing more.</summary>
    /// <exception cref="IOException"/>
    public static IEnumerable<(RecordBatchHeader Header, ControlRecordType? Marker)> Scan(
        LogState log,
        Offset from,
        Offset upTo
    )
    {
        while (from < upTo && log.Hold(from) is { } held)
        {
            using var part = held;
            foreach (var batch in part.Segment is { } segment ? Scan(segment, from) : [InTail(part)])
            {
                if (batch.Header.NextOffset > upTo)
                {
                    yield break;
                }

                yield return batch;
                from = batch.Header.NextOffset;
            }

            from = Offset.Max(from, part.End);
        }
    }

    private static (RecordBatchHeader Header, ControlRecordType? Marker) InTail(LogPart part) =>
        (part.Header, TypeOf(part.Batch.Span, part.Header));

    private static IEnumerable<(RecordBatchHeader Header, ControlRecordType? Marker)> Scan(Segment segment, Offset from)
    {
        if (segment.Locate(from) is not var (position, _))
        {
            yield break;
        }

        foreach (var header in segment.Headers(position))
        {
            yield return (header, header.IsControl ? Read(segment, position, header) : null);
            position += header.SizeInBytes;
        }
    }

    private static ControlRecordType? Read(Segment segment, long position, in RecordBatchHeader header)
    {
        var batch = new byte[header.SizeInBytes];
        // One wrong bit could turn a commit into an abort.
        return segment.Read(batch, position) == batch.Length && SegmentReader.HasRightChecksum(batch, header)
            ? TypeOf(batch, header)
            : throw new DamagedLogException(segment.LogPath, position);
    }
}
