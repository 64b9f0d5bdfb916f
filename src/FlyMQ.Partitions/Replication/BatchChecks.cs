using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Replication;

/// <summary>Finds damage in stored batches before it spreads to other replicas.</summary>
internal static class BatchChecks
{
    /// <summary>Checks lengths, checksums and the order of offsets. Records are not opened.</summary>
    /// <param name="from">The offset that the first batch has to reach beyond.</param>
    /// <param name="log">The log that they were read from. Checksums leave out offset and epoch, which it knows.</param>
    /// <returns>What is wrong; null if nothing is.</returns>
    public static string? FindFault(ReadOnlyMemory<byte> batches, Offset from, IPartitionLog? log = null)
    {
        for (var isFirst = true; !batches.IsEmpty; isFirst = false)
        {
            if (
                !RecordBatchHeader.TryRead(batches.Span, out var header)
                || header.Magic != RecordBatchHeader.CurrentMagic
                || header.BatchLength < RecordBatchHeader.Size - RecordBatchHeader.LogOverhead
                || header.BatchLength > batches.Length - RecordBatchHeader.LogOverhead
            )
            {
                return $"no whole batch stands at offset {from}";
            }

            if (Crc32C.Compute(batches.Span[RecordBatchHeader.CrcCoverageStart..header.SizeInBytes]) != header.Crc)
            {
                return $"the batch at offset {from} has a wrong checksum";
            }

            if ((isFirst ? header.NextOffset <= from : header.BaseOffset < from) || !Fits(header, log))
            {
                return $"the batch at offset {from} has a wrong offset or leader epoch";
            }

            from = header.NextOffset;
            batches = batches[header.SizeInBytes..];
        }

        return null;
    }

    /// <summary>Finds offsets without a batch. A segment that has lost its end between two batches shows nothing else.</summary>
    /// <param name="batches">Whole ones, which were read for the offsets <paramref name="from"/> to <paramref name="upTo"/>.</param>
    public static string? FindGap(ReadOnlyMemory<byte> batches, Offset from, Offset upTo, Partition partition)
    {
        from = Offset.Max(from, partition.Log.GapsBelow);
        for (var reader = new RecordBatchReader(batches); reader.MoveNext() && reader.Header.BaseOffset <= from; )
        {
            from = Offset.Max(from, reader.Header.NextOffset);
        }

        return from < upTo ? $"the batch at offset {from} is missing" : null;
    }

    // In this order, because the epochs of deleted records are forgotten after the start has risen.
    private static bool Fits(in RecordBatchHeader header, IPartitionLog? log) =>
        log is null
        || (header.NextOffset <= log.EndOffset && log.EpochAt(header.NextOffset - 1) == header.LeaderEpoch)
        || header.NextOffset <= log.StartOffset;
}

/// <summary>Copies what a log has read into memory that is already there. One instance serves many copies.</summary>
public sealed class RecordsCopier : IBufferWriter<byte>
{
    private Memory<byte> _rest;

    /// <returns>Null when the batches are whole; else what is wrong with them.</returns>
    /// <exception cref="StorageShortageException">The process has no file handle left.</exception>
    public string? CopyAndCheck(Partition partition, in LogRead read, Offset from, Memory<byte> destination)
    {
        try
        {
            _rest = destination;
            read.Records!.CopyTo(this);
            return read.ReadsFiles
                ? BatchChecks.FindFault(destination, from, partition.Log)
                    ?? BatchChecks.FindGap(destination, from, read.NextOffset, partition)
                : null;
        }
        catch (RecordsGoneException e)
        {
            // The cleaner has replaced a segment whose file could not be kept open. The next read finds the new one.
            throw new TooManyOpenFilesException(e.Message, e);
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            return e.Message;
        }
        finally
        {
            _rest = default;
        }
    }

    public void Advance(int count) => _rest = _rest[count..];

    public Memory<byte> GetMemory(int sizeHint = 0) => _rest;

    public Span<byte> GetSpan(int sizeHint = 0) => _rest.Span;
}
