using System.Buffers.Binary;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Mirroring;

/// <summary>
/// Aborts a run of transactions that a mirror's source has committed. It is stored as an abort marker with the two offsets
/// after its value. Clients skip the run, because only an abort marker ends an aborted transaction for them.
/// </summary>
/// <param name="First">The first record of the run.</param>
/// <param name="Last">Its last commit marker. The producer has no abort marker in between.</param>
public readonly record struct Withdrawal(long ProducerId, short ProducerEpoch, Offset First, Offset Last)
{
    private const int MarkerBytes = 6,
        ValueBytes = MarkerBytes + (2 * sizeof(long));

    /// <summary>The run as a fetch lists it.</summary>
    public AbortedTransaction Aborted => new(ProducerId, First, Last, First);

    /// <param name="marker">A batch that is known to be an abort marker.</param>
    /// <returns>Null for an ordinary one.</returns>
    public static Withdrawal? Of(ReadOnlySpan<byte> marker, in RecordBatchHeader header)
    {
        if (!MirroredProducers.Contains(header.ProducerId) || header.Compression != CompressionType.None)
        {
            return null;
        }

        var records = new RecordReader(header, marker[RecordBatchHeader.Size..]);
        if (!records.MoveNext() || records.Current.Value is not { Length: ValueBytes } value)
        {
            return null;
        }

        var first = new Offset(BinaryPrimitives.ReadInt64BigEndian(value[MarkerBytes..]));
        var last = new Offset(BinaryPrimitives.ReadInt64BigEndian(value[^sizeof(long)..]));
        return first >= Offset.Zero && first < last && last < header.BaseOffset
            ? new Withdrawal(header.ProducerId, header.ProducerEpoch, first, last)
            : null;
    }

    public byte[] ToBatch(long timestampMs)
    {
        var (key, value) = (new byte[4], new byte[ValueBytes]);
        BinaryPrimitives.WriteInt16BigEndian(key.AsSpan(2), (short)ControlRecordType.Abort);
        BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(MarkerBytes), First.Value);
        BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(^sizeof(long)), Last.Value);
        using var builder = new RecordBatchBuilder
        {
            IsControl = true,
            IsTransactional = true,
            ProducerId = ProducerId,
            ProducerEpoch = ProducerEpoch,
        };
        return builder.Append(timestampMs, key, value).Build();
    }
}
