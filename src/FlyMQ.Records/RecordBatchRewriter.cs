using System.Buffers;
using FlyMQ.Records.Compression;

namespace FlyMQ.Records;

/// <summary>
/// The cases in which a leader does not store what it was sent: append time (KIP-32) and a topic's own <c>compression.type</c>.
/// </summary>
public static class RecordBatchRewriter
{
    /// <summary>Puts another header before the records of a batch. The records are not copied, so the result is valid as long as <paramref name="batch"/> is.</summary>
    /// <param name="batch">A batch that has been judged valid.</param>
    /// <param name="header">The header to have. Its CRC is computed.</param>
    /// <param name="appendTimeMs">Null to keep create times.</param>
    /// <param name="rewritten">The new header.</param>
    public static ReadOnlySequence<byte> WithHeader(in ReadOnlySequence<byte> batch, in RecordBatchHeader header, long? appendTimeMs, out RecordBatchHeader rewritten)
    {
        var head = new byte[RecordBatchHeader.Size];
        var first = new Piece(head, 0);
        var last = first;
        foreach (var records in batch.Slice(RecordBatchHeader.Size, header.SizeInBytes - RecordBatchHeader.Size))
        {
            last = last.Append(records);
        }

        var joined = new ReadOnlySequence<byte>(first, 0, last, last.Memory.Length);
        rewritten = appendTimeMs is { } now ? WithAppendTime(header, now) : header;
        rewritten.Write(head);
        rewritten = rewritten with { Crc = Crc32C.Compute(joined.Slice(RecordBatchHeader.CrcCoverageStart)) };
        rewritten.Write(head);
        return joined;
    }

    /// <summary>
    /// Copies a batch to the end of <paramref name="destination"/> with another codec, and perhaps another time. The records go from one codec to the other piece by piece, so that memory is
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
    /// <param name="limit">The time that the codecs may take, and the clock for it; null for no limit.</param>
    /// <exception cref="BufferLimitException">The new batch is larger than <paramref name="destination"/> may become.</exception>
    /// <exception cref="TimeoutException"/>
    public static RecordBatchFault TryRewrite(
        in ReadOnlySequence<byte> batch,
        in RecordBatchHeader header,
        long recordBytes,
        CompressionType target,
        int? level,
        long? appendTimeMs,
        PooledBuffer destination,
        out RecordBatchHeader rewritten,
        (TimeSpan Length, TimeProvider Time)? limit = null)
    {
        rewritten = appendTimeMs is { } now ? WithAppendTime(header, now) : header;
        var start = destination.Length;
        destination.GetSpan(RecordBatchHeader.Size)[..RecordBatchHeader.Size].Clear();
        destination.Advance(RecordBatchHeader.Size);
        var codec = PieceWriter.Open(target, level, recordBytes, destination);
        using (var writer = limit is var (length, time) ? new TimedWriter(codec, time, length) : codec)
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
            // The size of gzip's result depends on where its input is cut. So the cuts must not be those that the network has made.
            const int pieceBytes = 64 << 10;
            for (var rest = records; !rest.IsEmpty;)
            {
                using var piece = new JoinedBytes(rest.Slice(0, Math.Min(pieceBytes, rest.Length)));
                writer.Write(piece.Span);
                rest = rest.Slice(piece.Span.Length);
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

    private sealed class Piece : ReadOnlySequenceSegment<byte>
    {
        public Piece(ReadOnlyMemory<byte> bytes, long position) => (Memory, RunningIndex) = (bytes, position);

        public Piece Append(ReadOnlyMemory<byte> bytes)
        {
            var next = new Piece(bytes, RunningIndex + Memory.Length);
            Next = next;
            return next;
        }
    }
}
