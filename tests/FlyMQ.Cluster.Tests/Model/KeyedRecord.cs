using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A record of a compacted topic. Its key is one byte.</summary>
/// <param name="Value">Its first bytes; null in a tombstone.</param>
internal readonly record struct KeyedRecord(long Offset, byte Key, long? Value, long TimestampMs)
{
    public static List<KeyedRecord> AllOf(ReadOnlyMemory<byte> batch, in RecordBatchHeader header)
    {
        List<KeyedRecord> records = [];
        using var opened = OpenedBatch.Open(batch, header, int.MaxValue);
        foreach (var record in opened.Records)
        {
            long? value = record.IsValueNull ? null : BitConverter.ToInt64(record.Value);
            records.Add(new KeyedRecord(record.Offset.Value, record.Key[0], value, record.TimestampMs));
        }

        return records;
    }
}
