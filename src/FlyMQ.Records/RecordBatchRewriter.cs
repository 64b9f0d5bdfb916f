using System.Buffers;
using FlyMQ.Records.Compression;

namespace FlyMQ.Records;

/// <summary>
/// The cases in which a leader does not store what it was sent: append time (KIP-32) and a topic's own <c>compression.type</c>.
/// </summary>
public static class RecordBatchRewriter
{
    /// <summary>
    /// Makes a batch say when it was appended: attribute bit, max timestamp, CRC. The records keep their deltas (nobody reads them then).
    /// </summary>
    /// <returns>The batch's new header.</returns>
    public static RecordBatchHeader SetAppendTime(Span<byte> batch, in RecordBatchHeader header, long appendTimeMs)
        => RecordBatchHeader.WriteWithCrc(batch[..header.SizeInBytes], WithAppendTime(header, appendTimeMs));

    /// <summary>
    /// Copies a batch to the end of <paramref name="destination"/> with another codec, or another time, or both. The records go from one codec to the other piece by piece, so that memory is
    /// needed for the new batch only, however much the records are decompressed.
    /// </summary>
    /// <param name="batch">A batch that has been judged valid, its records included.</param>
    /// <param name="header">Its header.</param>
    /// <param name="recordBytes">The length of its records when they are not compressed.</param>
    /// <param name="target">The codec to have.</param>
    /// <param name="level">See <see cref="RecordCompression.Compress"/>.</param>
    /// <param name="appendTimeMs">Null to keep create times.</param>
    /// <param name="destination">Empty, or the fault leaves unfinished bytes at its end.</param>
    /// <param name="rewritten">The new header.</param>
    /// <exception cref="BufferLimitException">The new batch is larger than <paramref name="destination"/> may become.</exception>
    public static RecordBatchFault TryRewrite(
        in ReadOnlySequence<byte> batch,
        in RecordBatchHeader header,
        long recordBytes,
        CompressionType target,
        int? level,
        long? appendTimeMs,
        PooledBuffer destination,
        out RecordBatchHeader rewritten)
    {
        rewritten = appendTimeMs is { } now ? WithAppendTime(header, now) : header;
        var start = destination.Length;
        if (target == header.Compression)
        {
            foreach (var piece in batch)
            {
                destination.Write(piece.Span);
            }

            rewritten = RecordBatchHeader.WriteWithCrc(destination.WrittenForPatch[start..], rewritten);
            return RecordBatchFault.None;
        }

        destination.GetSpan(RecordBatchHeader.Size)[..RecordBatchHeader.Size].Clear();
        destination.Advance(RecordBatchHeader.Size);
        using (var writer = PieceWriter.Open(target, level, recordBytes, destination))
        {
            var fault = Copy(batch.Slice(RecordBatchHeader.Size, header.SizeInBytes - RecordBatchHeader.Size), header.Compression, recordBytes, writer);
            if (fault != RecordBatchFault.None)
            {
                return fault;
            }

            writer.End();
        }

        rewritten = rewritten with
        {
            BatchLength = destination.Length - start - RecordBatchHeader.LogOverhead,
            Attributes = RecordBatchHeader.ComposeAttributes(target, rewritten.TimestampType, header.IsTransactional, header.IsControl),
        };
        rewritten = RecordBatchHeader.WriteWithCrc(destination.WrittenForPatch[start..], rewritten);
        return RecordBatchFault.None;
    }

    private static RecordBatchFault Copy(in ReadOnlySequence<byte> records, CompressionType codec, long maxBytes, PieceWriter writer)
    {
        if (codec == CompressionType.None)
        {
            foreach (var piece in records)
            {
                writer.Write(piece.Span);
            }

            return RecordBatchFault.None;
        }

        using var reader = PieceReader.Open(codec, maxBytes);
        if (reader is null)
        {
            return RecordBatchFault.UnknownCompression;
        }

        using var source = new JoinedBytes(records);
        while (true)
        {
            var fault = reader.TryRead(source.Span, out var piece);
            if (fault != RecordBatchFault.None || piece.IsEmpty)
            {
                return fault;
            }

            writer.Write(piece);
        }
    }

    private static RecordBatchHeader WithAppendTime(in RecordBatchHeader header, long appendTimeMs) => header with
    {
        Attributes = (short)(header.Attributes | ((int)TimestampType.LogAppendTime << 3)),
        MaxTimestamp = appendTimeMs,
    };
}
