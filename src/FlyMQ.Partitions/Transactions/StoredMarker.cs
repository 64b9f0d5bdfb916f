using System.Buffers;
using FlyMQ.Files;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Transactions;

/// <summary>What the record of a transaction marker says.</summary>
internal readonly record struct StoredMarker(bool Aborts, int CoordinatorEpoch)
{
    /// <summary>A marker of which the log has only the header. It has none of the transaction's records then.</summary>
    private static readonly StoredMarker Gone = new(Aborts: false, CoordinatorEpoch: -1);

    /// <returns>Null if the batch is no marker.</returns>
    public static StoredMarker? Of(in ReadOnlySequence<byte> batch, in RecordBatchHeader header)
    {
        if (!TransactionIndex.IsMarker(header))
        {
            return null;
        }

        var bytes = batch.IsSingleSegment ? batch.First : batch.ToArray();
        return ControlRecord.TryReadMarker(bytes, header, out var commits, out var coordinatorEpoch)
            ? new StoredMarker(!commits, coordinatorEpoch)
            : Gone;
    }

    /// <summary>The same for a batch in a log. May read files.</summary>
    /// <exception cref="IOException">The marker cannot be read.</exception>
    public static StoredMarker? Read(IPartitionLog log, in RecordBatchHeader header)
    {
        if (!TransactionIndex.IsMarker(header))
        {
            return null;
        }

        var read = log.Read(header.BaseOffset, header.NextOffset, header.SizeInBytes, atLeastOneBatch: true);
        using var records = read.Records;
        if (records is null)
        {
            return read.Fault switch
            {
                LogFault.None or LogFault.OffsetOutOfRange => Gone,
                LogFault.TooManyOpenFiles => throw new NoHandleException(read.Fault.Describe(log)),
                _ => throw new IOException($"The marker at offset {header.BaseOffset} cannot be read."),
            };
        }

        var bytes = new ArrayBufferWriter<byte>(records.Length);
        records.CopyTo(bytes);
        var batch = new ReadOnlySequence<byte>(bytes.WrittenMemory);
        if (RecordBatchValidator.ValidateFrame(batch, out var stored) != RecordBatchFault.None)
        {
            throw new IOException($"The marker at offset {header.BaseOffset} is damaged.");
        }

        return stored.BaseOffset == header.BaseOffset ? Of(batch, stored) : Gone;
    }

    private sealed class NoHandleException(string message) : StorageShortageException(message);
}
