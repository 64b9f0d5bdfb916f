using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Logs;

namespace FlyMQ.Partitions.Transactions;

/// <summary>What the record of a transaction marker says.</summary>
public readonly record struct StoredMarker(bool Aborts, int CoordinatorEpoch)
{
    /// <summary>A marker of which the log has only the header. It has none of the transaction's records then.</summary>
    private static readonly StoredMarker Gone = new(Aborts: false, CoordinatorEpoch: -1);

    /// <summary>The committed transactions that it aborts too; null for an ordinary marker.</summary>
    public Withdrawal? Withdraws { get; init; }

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
            {
                Withdraws = commits ? null : Withdrawal.Of(bytes.Span, header),
            }
            : Gone;
    }

    /// <inheritdoc cref="Of(in ReadOnlySequence{byte}, in RecordBatchHeader)"/>
    public static StoredMarker? Of(in CheckedBatch batch) =>
        Of(new ReadOnlySequence<byte>(batch.Control), batch.Header);

    /// <summary>The batches after a snapshot, with their markers. Reads files while it is enumerated.</summary>
    /// <param name="log">Has the markers, if they do not come with the batches.</param>
    public static IEnumerable<(RecordBatchHeader Batch, StoredMarker? Marker)> Among(
        RecoveredProducers recovered,
        IPartitionLog? log
    ) =>
        recovered.Checked?.Select(batch => (batch.Header, Of(batch)))
        ?? recovered.Batches.Select(header => (header, log is null ? null : Read(log, header)));

    /// <exception cref="IOException">The marker cannot be read.</exception>
    private static StoredMarker? Read(IPartitionLog log, in RecordBatchHeader header)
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
