using System.Buffers;
using FlyMQ.Admin.Routing;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Admin.Browsing;

/// <summary>
/// Produces the records of one request. All are checked before the first is sent. No batch is sent twice, and after a
/// partition's first error its other records are not sent, so that their order holds.
/// </summary>
internal sealed class RecordProducer(AdminCall call, TopicImage topic, IReadOnlyList<NewRecord> records)
{
    /// <summary>Later versions name topics by id.</summary>
    private const short ProduceVersion = 11;

    private const int MaxRequestBytes = 4 << 20;

    /// <summary>The most bytes that the lengths, the offset and the time of a record take, and those of a header.</summary>
    private const int RecordOverhead = 36,
        HeaderOverhead = 10;

    private readonly int _maxBatchBytes = call.Parts.Configs.TopicConfig(call.Image, topic).MaxMessageBytes;
    private readonly ProducedRecord[] _results = new ProducedRecord[records.Count];
    private ApiException? _firstError;

    public async Task<ProduceResult> ProduceAsync()
    {
        if (records.Count == 0)
        {
            throw ApiException.Bad("records is empty.");
        }

        var (now, sticky) = (call.Parts.Time.GetUtcNow().ToUnixTimeMilliseconds(), AnyPartition());
        var batches = records
            .Select((r, i) => Decode(r, i, now, sticky))
            .GroupBy(r => r.Partition)
            .ToDictionary(p => p.Key, p => new Queue<Batch>(BatchesOf(p)));
        if (!call.DryRun)
        {
            // This waits for leaders that are new or have moved, which a produce could not safely do by trying again.
            await call.Kafka.OffsetsAsync(topic, batches.Keys, ListOffsetsTimestamp.Earliest);
            await Task.WhenAll(
                call.Kafka.ByLeader(topic, batches.Keys)
                    .Select(led => SendAllAsync(led.Key, led.ToDictionary(p => p, p => batches[p])))
            );
        }

        var failed = _results.Count(r => r.Error is not null);
        return failed == records.Count ? throw _firstError! : new ProduceResult(call.DryRun, failed, _results);
    }

    // All records without a key go to one partition, so that they are read in their order.
    private int AnyPartition()
    {
        var led = Enumerable
            .Range(0, topic.Partitions.Length)
            .Where(p => topic.Partitions[p].HasLeader)
            .DefaultIfEmpty()
            .ToList();
        return led[Random.Shared.Next(led.Count)];
    }

    private Decoded Decode(NewRecord? record, int index, long now, int sticky)
    {
        try
        {
            if (
                record is null
                || record.Truncated
                || record.Timestamp < -1
                || record.Headers?.Any(h => h is null) == true
            )
            {
                throw new FormatException(
                    record is { Truncated: true }
                        ? "Its value was truncated when it was read."
                        : "It or one of its headers is null, or its timestamp is below -1."
                );
            }

            var (key, value) = (
                RecordBytes.FromText(record.Key, record.KeyEncoding),
                RecordBytes.FromText(record.Value, record.ValueEncoding)
            );
            var partition = record.Partition
                ?? (key is null ? sticky : Murmur2.PartitionOf(key, topic.Partitions.Length));
            if (topic.PartitionOrNull(partition) is null)
            {
                throw new FormatException(
                    $"The topic has no partition {partition}. It has 0 to {topic.Partitions.Length - 1}."
                );
            }

            _results[index] = new ProducedRecord(partition, Offset: null);
            return new Decoded(
                index,
                partition,
                record.Timestamp ?? now,
                key,
                value,
                [.. record.Headers?.Select(HeaderOf) ?? []]
            );
        }
        catch (FormatException error)
        {
            throw ApiException.Bad($"Record {index + 1} is not accepted, so none was written. {error.Message}");
        }
    }

    private static RecordHeader HeaderOf(HeaderInfo header) =>
        new(
            "",
            RecordBytes.FromText(header.Value, header.ValueEncoding) is { } value ? value : (ReadOnlyMemory<byte>?)null
        )
        {
            RawKey = RecordBytes.FromText(header.Key, header.KeyEncoding),
        };

    private IEnumerable<Batch> BatchesOf(IEnumerable<Decoded> ofPartition)
    {
        using var builder = new RecordBatchBuilder();
        List<int> indexes = [];
        foreach (var record in ofPartition)
        {
            var atMost =
                RecordOverhead
                + (record.Key?.Length ?? 0)
                + (record.Value?.Length ?? 0)
                + record.Headers.Sum(h => HeaderOverhead + h.RawKey!.Length + (h.Value?.Length ?? 0));
            if (indexes.Count > 0 && builder.UncompressedSize + atMost > Math.Min(_maxBatchBytes, MaxRequestBytes))
            {
                yield return new Batch(builder.Build(), indexes);
                builder.Reset();
                indexes = [];
            }

            builder.Append(record.Timestamp, record.Key, record.Value, record.Headers);
            indexes.Add(record.Index);
            if (builder.UncompressedSize > _maxBatchBytes)
            {
                yield return Compressed(record);
                builder.Reset();
                indexes = [];
            }
        }

        if (indexes.Count > 0)
        {
            yield return new Batch(builder.Build(), indexes);
        }
    }

    // The topic's limit is about compressed batches, so a record that was read may fit only in that form.
    private Batch Compressed(Decoded record)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Gzip };
        var bytes = builder.Append(record.Timestamp, record.Key, record.Value, record.Headers).Build();
        return bytes.Length <= _maxBatchBytes
            ? new Batch(bytes, [record.Index])
            : throw ApiException.Of(
                ErrorCode.MessageTooLarge,
                "",
                $"Record {record.Index + 1} takes {bytes.Length} bytes even when compressed, so none was written. "
                    + $"The topic's max.message.bytes is {_maxBatchBytes}."
            );
    }

    private async Task SendAllAsync(int node, Dictionary<int, Queue<Batch>> partitions)
    {
        while (partitions.Values.Any(p => p.Count > 0))
        {
            var bytes = 0;
            var sent = partitions
                .Where(p => p.Value.Count > 0)
                .TakeWhile(p => (bytes += p.Value.Peek().Bytes.Length) - p.Value.Peek().Bytes.Length < MaxRequestBytes)
                .ToList();
            var data = sent.ConvertAll(p => new ProduceRequest.PartitionProduceData
            {
                Index = p.Key,
                Records = new ReadOnlySequence<byte>(p.Value.Peek().Bytes),
            });
            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = KafkaRequests.TimeoutMs,
                TopicData = [new() { Name = topic.Name, PartitionData = data }],
            };
            try
            {
                ApiException.ThrowIf(
                    node == PartitionImage.NoLeader ? ErrorCode.LeaderNotAvailable : ErrorCode.None,
                    KafkaRequests.About(topic, sent[0].Key)
                );
                foreach (
                    var answer in (await call.Kafka.AskAsync(request, node, ProduceVersion))
                        .Responses[0]
                        .PartitionResponses
                )
                {
                    Note(answer, partitions[answer.Index]);
                }
            }
            catch (ApiException error)
            {
                // Other leaders may have written theirs, and the client has to learn which.
                sent.ForEach(p => Fail(p.Value, error));
            }
        }
    }

    private void Note(ProduceResponse.PartitionProduceResponse answer, Queue<Batch> batches)
    {
        if (answer.ErrorCode != ErrorCode.None)
        {
            var message = answer.RecordErrors.FirstOrDefault()?.BatchIndexErrorMessage ?? answer.ErrorMessage;
            Fail(batches, ApiException.Of(answer.ErrorCode, KafkaRequests.About(topic, answer.Index), message));
            return;
        }

        foreach (var (i, index) in batches.Dequeue().Indexes.Index())
        {
            _results[index] = new ProducedRecord(answer.Index, answer.BaseOffset + i);
        }
    }

    private void Fail(Queue<Batch> batches, ApiException error)
    {
        _firstError ??= error;
        foreach (var index in batches.SelectMany(b => b.Indexes))
        {
            _results[index] = _results[index] with { Error = error.Message };
        }

        batches.Clear();
    }

    private sealed record Decoded(
        int Index,
        int Partition,
        long Timestamp,
        byte[]? Key,
        byte[]? Value,
        RecordHeader[] Headers
    );

    /// <param name="Indexes">The places of its records in the request.</param>
    private sealed record Batch(byte[] Bytes, List<int> Indexes);
}
