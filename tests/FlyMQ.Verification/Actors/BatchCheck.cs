using FlyMQ.Records;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Actors;

/// <summary>Checks a batch's content record by record. Pure.</summary>
internal static class BatchCheck
{
    private const int MaxBatchBytes = 16 << 20;

    /// <summary>Reads a whole batch of one partition.</summary>
    /// <param name="partition">Where it was read.</param>
    /// <param name="bytes">The batch as the broker gave it.</param>
    /// <param name="header">Its header.</param>
    /// <returns>The address of its first record; null when anything in it is wrong, which has then been reported.</returns>
    public static RecordAddress? Read(PartitionLedger partition, ReadOnlyMemory<byte> bytes, in RecordBatchHeader header)
    {
        if (Crc32C.Compute(bytes.Span[RecordBatchHeader.CrcCoverageStart..]) != header.Crc)
        {
            partition.Report(Wrong.Damaged, header.BaseOffset.Value, $"a batch with the checksum {header.Crc:x8}", "bytes with another");
            return null;
        }

        using var opened = OpenedBatch.Open(bytes, header, MaxBatchBytes);
        var first = default(RecordAddress);
        var count = 0;
        var erased = partition.ErasedOf(header);
        foreach (var record in opened.Records)
        {
            var offset = header.BaseOffset.Value + erased + count;
            if (!RecordAddress.TryRead(record.Value, out var address))
            {
                partition.Report(Wrong.Damaged, offset, "a value that a producer made", $"{record.Value.Length} other bytes");
                return null;
            }

            first = count == 0 ? address : first;
            if (address.Topic != partition.Topic.Number || address.Incarnation != partition.Topic.Incarnation || address.Partition != partition.Index)
            {
                partition.Report(Wrong.Place, offset, $"a record of topic {partition.Topic.Number}, incarnation {partition.Topic.Incarnation}, partition {partition.Index}", $"{address}");
                return null;
            }

            if (address != first with { Sequence = first.Sequence + count } || record.Offset.Value != offset || (record.TimestampMs != -1 && record.TimestampMs != address.SentMs))
            {
                partition.Report(Wrong.Damaged, offset, $"record {count} after {first}", $"{address} at {record.Offset} with the timestamp {record.TimestampMs}");
                return null;
            }

            count++;
        }

        return first;
    }
}
