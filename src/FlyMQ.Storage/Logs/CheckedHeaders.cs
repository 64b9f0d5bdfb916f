using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Reads the headers that producers are restored from, and yields only those that are known to be intact. Nobody else
/// may have checked them: a single node has no scrubber, and that of a cluster skips deleted records.
/// </summary>
internal static class CheckedHeaders
{
    private const int PieceBytes = 256 << 10;

    /// <summary>The headers of all batches that reach beyond an offset. Reads files while it is enumerated.</summary>
    /// <exception cref="DamagedLogException">A batch is damaged or missing.</exception>
    public static IEnumerable<RecordBatchHeader> From(LogState log, Offset offset)
    {
        while (log.Hold(offset) is { } held)
        {
            using var part = held;
            // The journal's checksums have covered the tail.
            var headers = part.Segment is { } segment
                ? Of(segment, offset, part.End, log.Cleaner.Progress.GapsBelow)
                : [part.Header];
            foreach (var header in headers)
            {
                yield return header;
            }

            offset = part.End;
        }
    }

    private static IEnumerable<RecordBatchHeader> Of(Segment segment, Offset from, Offset end, Offset gapsBelow)
    {
        var (next, position) = (from, segment.Locate(from)?.Position ?? segment.Size);
        foreach (var header in segment.Headers(position))
        {
            if (next == end)
            {
                // The settler has added this batch since the segment's end was read.
                yield break;
            }

            // No checksum covers base offset and length. The neighbours of the batch confirm them.
            if (
                header.BaseOffset > Offset.Max(next, gapsBelow)
                || header.NextOffset > end
                || !((next >= gapsBelow && IsPlain(header)) || HasRightChecksum(segment, position, header))
            )
            {
                throw new DamagedLogException(segment.LogPath, position);
            }

            yield return header;
            (next, position) = (header.NextOffset, position + header.SizeInBytes);
        }

        if (end > Offset.Max(next, gapsBelow))
        {
            throw new DamagedLogException(segment.LogPath, position);
        }
    }

    // Several fields agree that the batch has no producer, so its records need not be read.
    private static bool IsPlain(in RecordBatchHeader header) =>
        header is { ProducerId: -1, ProducerEpoch: -1, BaseSequence: -1, IsTransactional: false, IsControl: false }
        && header.RecordCount == header.LastOffsetDelta + 1;

    // In pieces, because a damaged length may be that of the whole segment.
    private static bool HasRightChecksum(Segment segment, long position, in RecordBatchHeader header)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(Math.Min(PieceBytes, header.SizeInBytes));
        try
        {
            var sum = uint.MaxValue;
            for (var done = RecordBatchHeader.CrcCoverageStart; done < header.SizeInBytes; )
            {
                var piece = buffer.AsSpan(0, Math.Min(buffer.Length, header.SizeInBytes - done));
                if (segment.Read(piece, position + done) < piece.Length)
                {
                    return false;
                }

                sum = Crc32C.Append(sum, piece);
                done += piece.Length;
            }

            return ~sum == header.Crc;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
