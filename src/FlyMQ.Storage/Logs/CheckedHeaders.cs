using System.Buffers;
using FlyMQ.Base.Files;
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

    /// <summary>A marker has 78 bytes.</summary>
    private const int ControlBytes = 1024;

    /// <summary>The headers of all batches that reach beyond an offset. Reads files while it is enumerated.</summary>
    /// <exception cref="DamagedLogException">A batch is damaged or missing.</exception>
    public static IEnumerable<CheckedBatch> From(LogState log, Offset offset)
    {
        while (log.Hold(offset) is { } held)
        {
            using var part = held;
            // The journal's checksums have covered the tail.
            var batches = part.Segment is { } segment
                ? Of(segment, offset, part.End, log.Cleaner.Progress.GapsBelow)
                : [new CheckedBatch(part.Header, part.Header.IsControl ? part.Batch : default)];
            foreach (var batch in batches)
            {
                yield return batch;
            }

            offset = part.End;
        }
    }

    private static IEnumerable<CheckedBatch> Of(Segment segment, Offset from, Offset end, Offset gapsBelow)
    {
        var size = segment.Size;
        var (next, position) = (from, from <= segment.BaseOffset ? 0 : segment.Locate(from)?.Position ?? size);
        if (position < size)
        {
            using var use = segment.UseLog();
            var (headers, control) = (new HeaderReader(segment, use.File, size), new byte[ControlBytes]);
            try
            {
                // The settler may have added batches since the segment's end was read.
                while (position < size && next != end)
                {
                    var header = headers.HeaderAt(position);
                    var kept = control.AsMemory(
                        0,
                        header.IsControl && header.SizeInBytes <= ControlBytes ? header.SizeInBytes : 0
                    );
                    // No checksum covers base offset and length. The neighbours of the batch confirm them.
                    if (
                        header.BaseOffset > Offset.Max(next, gapsBelow)
                        || header.NextOffset > end
                        || !(
                            (next >= gapsBelow && IsPlain(header))
                            || HasRightChecksum(use.File, position, header, headers.Buffered.Span, kept.Span)
                        )
                    )
                    {
                        throw new DamagedLogException(segment.LogPath, position);
                    }

                    yield return new CheckedBatch(header, kept);
                    (next, position) = (header.NextOffset, position + header.SizeInBytes);
                }
            }
            finally
            {
                headers.Dispose();
            }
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

    /// <summary>Reads in pieces, because a damaged length may be that of the whole segment.</summary>
    /// <param name="buffered">The beginning of the batch, which is not read again.</param>
    /// <param name="copy">Gets the batch, unless it is empty.</param>
    private static bool HasRightChecksum(
        IFile file,
        long position,
        in RecordBatchHeader header,
        ReadOnlySpan<byte> buffered,
        Span<byte> copy
    )
    {
        var done = Math.Min(buffered.Length, header.SizeInBytes);
        var sum = Crc32C.Append(uint.MaxValue, buffered[RecordBatchHeader.CrcCoverageStart..done]);
        buffered[..Math.Min(done, copy.Length)].CopyTo(copy);
        var buffer = ArrayPool<byte>.Shared.Rent(Math.Min(PieceBytes, header.SizeInBytes - done));
        try
        {
            while (done < header.SizeInBytes)
            {
                var piece = copy.IsEmpty
                    ? buffer.AsSpan(0, Math.Min(buffer.Length, header.SizeInBytes - done))
                    : copy[done..];
                if (file.Read(piece, position + done) < piece.Length)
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
