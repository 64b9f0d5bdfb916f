using System.Buffers;
using System.Text;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;

namespace FlyMQ.Queues.Sessions;

/// <summary>
/// Decodes one partition of a fetch's answer. Each acquired offset gets a lock: with a job if it has a record, or else
/// with an answer. Batches may also have records that are not acquired, which are skipped.
/// </summary>
internal sealed class AcquiredRecords
{
    private const int MaxOpenedBytes = 256 << 20;

    private readonly ShareSession _session;
    private readonly TopicIdPartition _partition;
    private readonly string _topic;
    private readonly Queue<ShareFetchResponse.AcquiredRecords> _ranges;

    // All acquired offsets below this one have their locks.
    private long _next;

    public AcquiredRecords(ShareSession session, Guid topicId, string topic, ShareFetchResponse.PartitionData data)
    {
        (_session, _partition, _topic) = (session, new TopicIdPartition(topicId, data.PartitionIndex), topic);
        _ranges = new(data.AcquiredRecords.OrderBy(range => range.FirstOffset));
        var bytes = (data.Records as SequenceRecordsSource)?.Records ?? ReadOnlySequence<byte>.Empty;
        try
        {
            var batches = new RecordBatchReader(bytes.IsSingleSegment ? bytes.First : bytes.ToArray());
            while (_ranges.Count > 0 && batches.MoveNext())
            {
                Read(batches.Current, batches.Header);
            }
        }
        catch (CorruptRecordException e)
        {
            Damage = e.Message;
        }

        // A gap is final, so only offsets that the batches show to be empty are called one.
        AnswerBelow(long.MaxValue, AcknowledgeType.Release);
    }

    public List<RecordLock> Locks { get; } = [];

    public List<QueueJob> Jobs { get; } = [];

    /// <summary>Why some records could not be read. Null if all could.</summary>
    public string? Damage { get; private set; }

    private void Read(ReadOnlyMemory<byte> batch, in RecordBatchHeader header)
    {
        if (Crc32C.Compute(batch.Span[RecordBatchHeader.CrcCoverageStart..]) != header.Crc)
        {
            // The header's offsets cannot be trusted either, so the rest of the answer is given up.
            throw new CorruptRecordException(RecordBatchFault.ChecksumMismatch);
        }

        AnswerBelow(header.BaseOffset.Value, AcknowledgeType.Gap);
        var others = AcknowledgeType.Gap;
        try
        {
            if (!header.IsControl && _ranges.TryPeek(out var range) && range.FirstOffset < header.NextOffset.Value)
            {
                using var opened = OpenedBatch.Open(batch, header, MaxOpenedBytes);
                for (var records = opened.Records; _ranges.Count > 0 && records.MoveNext(); )
                {
                    Read(records.Current);
                }
            }
        }
        catch (CorruptRecordException e)
        {
            (Damage, others) = (e.Message, AcknowledgeType.Release);
        }

        AnswerBelow(header.NextOffset.Value, others);
    }

    private void Read(in Record record)
    {
        var offset = record.Offset.Value;
        AnswerBelow(offset, AcknowledgeType.Gap);
        if (offset < _next || !_ranges.TryPeek(out var range) || offset < range.FirstOffset)
        {
            return;
        }

        List<KeyValuePair<string, byte[]?>>? headers = null;
        foreach (var header in record.Headers)
        {
            var value = header.IsValueNull ? null : header.Value.ToArray();
            (headers ??= []).Add(new(Encoding.UTF8.GetString(header.Key), value));
        }

        var job = new QueueJob(_session, new RecordLock(_partition, offset, offset))
        {
            Topic = _topic,
            TimestampMs = record.TimestampMs,
            Key = record.IsKeyNull ? null : record.Key.ToArray(),
            Value = record.IsValueNull ? null : record.Value.ToArray(),
            Headers = (IReadOnlyList<KeyValuePair<string, byte[]?>>?)headers ?? [],
            DeliveryCount = range.DeliveryCount,
        };
        Jobs.Add(job);
        Locks.Add(job.Lock);
        _next = offset + 1;
    }

    /// <summary>Answers the acquired offsets below <paramref name="end"/> that have no lock yet.</summary>
    private void AnswerBelow(long end, AcknowledgeType answer)
    {
        while (_ranges.TryPeek(out var range))
        {
            var (first, last) = (Math.Max(_next, range.FirstOffset), Math.Min(end - 1, range.LastOffset));
            if (first <= last)
            {
                Locks.Add(new RecordLock(_partition, first, last) { Answer = answer });
                _next = last + 1;
            }

            if (range.LastOffset >= end)
            {
                return;
            }

            _ranges.Dequeue();
        }
    }
}
