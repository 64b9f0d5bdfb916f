using System.Buffers;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Mirroring;

/// <summary>Checks the batches that a mirror's source has sent, and compares them with copies. Pure.</summary>
public static class SourceBatches
{
    private const int MagicPosition = 16;
    private const int KnownAttributes = 0x7F;

    /// <summary>No log gets this far, and sums of such offsets do not overflow.</summary>
    public const long MaxOffset = 1L << 62;

    /// <summary>Checks batches, and gives them this cluster's producer ids in place. Records are not opened.</summary>
    /// <param name="from">The offset that was asked for.</param>
    /// <param name="fault">What is wrong with the batch after the sound ones. One that is cut off is no fault.</param>
    /// <returns>The sound batches at the beginning.</returns>
    public static ReadOnlyMemory<byte> Accept(
        Memory<byte> batches,
        Offset from,
        MirroredProducers producers,
        out RecordBatchFault fault
    )
    {
        var length = 0;
        while (TryCheck(batches[length..], out var header, out fault))
        {
            var isInOrder = length == 0 ? header.NextOffset > from : header.BaseOffset >= from;
            if (!isInOrder || header.BaseOffset.Value is < 0 or >= MaxOffset)
            {
                fault = RecordBatchFault.InconsistentCount;
                break;
            }

            if (header.HasProducerId)
            {
                var renamed = header with { ProducerId = producers.IdOf(header.ProducerId) };
                RecordBatchHeader.WriteWithCrc(batches.Span.Slice(length, header.SizeInBytes), renamed);
            }

            (length, from) = (length + header.SizeInBytes, header.NextOffset);
        }

        return batches[..length];
    }

    /// <summary>Whether two batches can be the same one. Compaction may have taken records from either.</summary>
    /// <param name="maxOpenedBytes">Records that are larger when decompressed are not compared.</param>
    public static bool AreSame(ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> second, int maxOpenedBytes)
    {
        RecordBatchHeader.TryRead(first.Span, out var one);
        RecordBatchHeader.TryRead(second.Span, out var other);
        if (IdentityOf(one) != IdentityOf(other))
        {
            return false;
        }

        if (one.Crc == other.Crc || one.RecordCount == 0 || other.RecordCount == 0)
        {
            return true;
        }

        OpenedBatch.TryOpen(new ReadOnlySequence<byte>(first), one, maxOpenedBytes, out var left);
        using (left)
        {
            OpenedBatch.TryOpen(new ReadOnlySequence<byte>(second), other, maxOpenedBytes, out var right);
            using (right)
            {
                return left is null || right is null || AgreeWhereBothHaveRecords(left.Records, right.Records);
            }
        }
    }

    /// <summary>A batch without records for a range of offsets, like those that compaction leaves.</summary>
    public static byte[] EmptyBatch(Offset from, Offset upTo)
    {
        var batch = new byte[RecordBatchHeader.Size];
        var header = default(RecordBatchHeader) with
        {
            BaseOffset = from,
            BatchLength = RecordBatchHeader.Size - RecordBatchHeader.LogOverhead,
            Magic = RecordBatchHeader.CurrentMagic,
            LastOffsetDelta = checked((int)(upTo - from - 1)),
            BaseTimestamp = -1,
            MaxTimestamp = -1,
            ProducerId = -1,
            ProducerEpoch = -1,
            BaseSequence = -1,
        };
        RecordBatchHeader.WriteWithCrc(batch, header);
        return batch;
    }

    private static (Offset, int, long, short, int) IdentityOf(in RecordBatchHeader batch) =>
        (batch.BaseOffset, batch.LastOffsetDelta, batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence);

    private static bool AgreeWhereBothHaveRecords(RecordReader left, RecordReader right)
    {
        try
        {
            var hasBoth = left.MoveNext() && right.MoveNext();
            while (hasBoth)
            {
                var one = left.Current;
                var other = right.Current;
                var differs =
                    one.Offset == other.Offset
                    && !(
                        one.TimestampMs == other.TimestampMs
                        && one.Key.SequenceEqual(other.Key)
                        && one.Value.SequenceEqual(other.Value)
                    );
                if (differs)
                {
                    return false;
                }

                hasBoth = one.Offset <= other.Offset ? left.MoveNext() : right.MoveNext();
            }

            return true;
        }
        catch (CorruptRecordException)
        {
            // Their checksums differ, and nothing shows that compaction is the reason.
            return false;
        }
    }

    /// <returns>False without a fault if no whole batch is left.</returns>
    private static bool TryCheck(ReadOnlyMemory<byte> rest, out RecordBatchHeader header, out RecordBatchFault fault)
    {
        var hasHeader = RecordBatchHeader.TryRead(rest.Span, out header);
        fault = rest.Span switch
        {
            { Length: <= MagicPosition } => RecordBatchFault.None,
            var bytes when bytes[MagicPosition] < RecordBatchHeader.CurrentMagic => RecordBatchFault.OldFormat,
            var bytes when bytes[MagicPosition] > RecordBatchHeader.CurrentMagic => RecordBatchFault.UnknownMagic,
            _ when hasHeader && header.BatchLength < RecordBatchHeader.Size - RecordBatchHeader.LogOverhead =>
                RecordBatchFault.ImpossibleLength,
            _ => RecordBatchFault.None,
        };
        if (
            fault != RecordBatchFault.None
            || !hasHeader
            || header.BatchLength > rest.Length - RecordBatchHeader.LogOverhead
        )
        {
            return false;
        }

        fault = FaultOf(rest[..header.SizeInBytes], header);
        return fault == RecordBatchFault.None;
    }

    private static RecordBatchFault FaultOf(ReadOnlyMemory<byte> batch, in RecordBatchHeader header) =>
        header switch
        {
            _ when Crc32C.Compute(batch.Span[RecordBatchHeader.CrcCoverageStart..]) != header.Crc =>
                RecordBatchFault.ChecksumMismatch,
            _ when (header.Attributes & ~KnownAttributes) != 0 => RecordBatchFault.UnknownAttributes,
            { Compression: > CompressionType.Zstd } => RecordBatchFault.UnknownCompression,
            { LastOffsetDelta: < 0 } or { RecordCount: < 0 } => RecordBatchFault.InconsistentCount,
            _ when header.RecordCount - 1 > header.LastOffsetDelta => RecordBatchFault.InconsistentCount,
            { IsControl: true, RecordCount: > 0 } when !IsReadableControl(batch, header) =>
                RecordBatchFault.MalformedRecords,
            _ => RecordBatchFault.None,
        };

    // The partition reads a marker under its lock, and after it has appended it.
    private static bool IsReadableControl(ReadOnlyMemory<byte> batch, in RecordBatchHeader header)
    {
        try
        {
            return header.Compression == CompressionType.None
                && (ControlRecord.TryReadMarker(batch, header, out _, out _) || !header.IsTransactional);
        }
        catch (CorruptRecordException)
        {
            return false;
        }
    }
}
