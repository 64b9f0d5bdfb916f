using System.Buffers.Binary;

namespace FlyMQ.Records;

/// <summary>The one record of a control batch (KIP-98): key = version int16, type int16; value = version int16, coordinator epoch int32.</summary>
public static class ControlRecord
{
    /// <summary>A batch that ends a transaction of a producer.</summary>
    public static byte[] BuildEndTransactionMarker(ControlRecordType type, long timestampMs, long producerId, short producerEpoch, int coordinatorEpoch)
    {
        var key = new byte[4];
        BinaryPrimitives.WriteInt16BigEndian(key.AsSpan(2), (short)type);
        var value = new byte[6];
        BinaryPrimitives.WriteInt32BigEndian(value.AsSpan(2), coordinatorEpoch);
        using var builder = new RecordBatchBuilder
        {
            IsControl = true,
            IsTransactional = true,
            ProducerId = producerId,
            ProducerEpoch = producerEpoch,
        };
        return builder.Append(timestampMs, key, value).Build();
    }

    /// <summary>Reads the record of a control batch. False unless it is a commit or abort marker.</summary>
    /// <exception cref="CorruptRecordException">The batch is damaged.</exception>
    public static bool TryReadMarker(ReadOnlyMemory<byte> batch, in RecordBatchHeader header, out bool commits, out int coordinatorEpoch)
    {
        (commits, coordinatorEpoch) = (false, -1);
        using var opened = OpenedBatch.Open(batch, header, int.MaxValue);
        var records = opened.Records.GetEnumerator();
        if (!records.MoveNext() || !TryReadType(records.Current.Key, out var type) || type is not (ControlRecordType.Commit or ControlRecordType.Abort))
        {
            return false;
        }

        commits = type == ControlRecordType.Commit;
        return TryReadCoordinatorEpoch(records.Current.Value, out coordinatorEpoch);
    }

    /// <summary>False when the bytes are not a control record of a version this code knows how to read.</summary>
    public static bool TryReadType(ReadOnlySpan<byte> key, out ControlRecordType type)
    {
        type = default;
        if (key.Length < 4 || BinaryPrimitives.ReadInt16BigEndian(key) < 0)
        {
            return false;
        }

        type = (ControlRecordType)BinaryPrimitives.ReadInt16BigEndian(key[2..]);
        return true;
    }

    /// <summary>The coordinator epoch of a commit or abort marker.</summary>
    public static bool TryReadCoordinatorEpoch(ReadOnlySpan<byte> value, out int coordinatorEpoch)
    {
        coordinatorEpoch = -1;
        return value.Length >= 6 && BinaryPrimitives.TryReadInt32BigEndian(value[2..], out coordinatorEpoch);
    }
}
