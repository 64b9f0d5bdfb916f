using System.Buffers;
using System.Text;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Testing.Reading;

/// <summary>Decodes a partition's answer to a fetch as a consumer does: without markers and aborted transactions.</summary>
internal static class FetchedRecords
{
    private const int MaxOpenedBytes = 256 << 20;

    /// <returns>The records from one offset up to another, and the offset after the last whole batch.</returns>
    public static (List<FlyMQRecord> Records, long Next) Of(FetchResponse.PartitionData data, long from, long end)
    {
        var bytes = (data.Records as SequenceRecordsSource)?.Records.ToArray() ?? [];
        var aborted = new AbortedBatches(data);
        List<FlyMQRecord> records = [];
        var next = from;
        for (var batches = new RecordBatchReader(bytes); next < end && batches.MoveNext(); )
        {
            var header = batches.Header;
            next = header.NextOffset.Value;
            if (!aborted.IsAborted(batches.Current, header) && !header.IsControl)
            {
                using var opened = OpenedBatch.Open(batches.Current, header, MaxOpenedBytes);
                foreach (var record in opened.Records)
                {
                    if (record.Offset.Value >= from && record.Offset.Value < end)
                    {
                        records.Add(CopyOf(record, data.PartitionIndex));
                    }
                }
            }
        }

        return (records, next);
    }

    private static FlyMQRecord CopyOf(in Record record, int partition)
    {
        List<KeyValuePair<string, byte[]?>> headers = [];
        foreach (var header in record.Headers)
        {
            headers.Add(new(Encoding.UTF8.GetString(header.Key), header.IsValueNull ? null : header.Value.ToArray()));
        }

        return new FlyMQRecord
        {
            Partition = partition,
            Offset = record.Offset.Value,
            TimestampMs = record.TimestampMs,
            Key = record.IsKeyNull ? null : record.Key.ToArray(),
            Value = record.IsValueNull ? null : record.Value.ToArray(),
            Headers = headers,
        };
    }
}
