using System.Buffers.Binary;
using System.Globalization;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Protocol;

namespace FlyMQ.Admin.Browsing;

/// <summary>Answers with batches as they are stored. It opens none, so its work does not grow with their records.</summary>
internal sealed class BatchBrowser(AdminCall call, TopicImage topic, RecordQuery query)
{
    private const int AnswerBytes = 4 << 20,
        UsualPartitionBytes = 1 << 20;

    /// <summary>The server copies what it is given, so an answer goes to it in pieces.</summary>
    private const int PieceBytes = 256 << 10;

    private readonly List<ReadOnlyMemory<byte>> _batches = [];

    public static QueryParameter[] Parameters { get; } =
    [
        .. RecordQuery.Parameters.Where(p => p.Name is "partition" or "from" or "until" or "isolation" or "wait_ms"),
        new(
            "at",
            "Partitions with their offsets, like 0:4711,2:0. Without it the answer has only the offsets of from and until."
        ),
        new("topic_id", "That of the first answer. A topic that was created anew is refused."),
        new("partition_bytes", $"The most bytes of a partition; {UsualPartitionBytes} by default.", "integer"),
    ];

    public async Task AnswerAsync()
    {
        var id = KafkaUuid.ToText(topic.Id);
        if (call.Text("topic_id") is { } asked && asked != id)
        {
            throw ApiException.Bad($"The topic {topic.Name} was deleted and created anew.");
        }

        var partitions = call.Parsed("at", OffsetsOf, "partitions with their offsets, like 0:4711,2:0") is { } offsets
            ? await FetchAsync(offsets)
            : await RangesAsync();
        var index = JsonSerializer.SerializeToUtf8Bytes(
            new BatchIndex(id, topic.Partitions.Length, partitions),
            AdminBodies.Default.BatchIndex
        );
        var size = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(size, index.Length);
        await WriteAsync([size, index, .. _batches]);
    }

    private static OrderedDictionary<int, long> OffsetsOf(string text)
    {
        OrderedDictionary<int, long> offsets = [];
        foreach (var pair in text.Split(','))
        {
            if (
                pair.Split(':') is not [var first, var second]
                || !int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
                || !long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
                || !offsets.TryAdd(partition, offset)
            )
            {
                throw new FormatException($"{pair} is malformed, or repeats a partition.");
            }
        }

        return offsets;
    }

    private async Task<List<PartitionBatches>> RangesAsync()
    {
        var (ranges, ends) = await new RecordBrowser(call, topic, query).RangesAsync();
        return ranges.ConvertAll(r => new PartitionBatches(
            r.Partition,
            r.Low,
            ends[r.Partition],
            Bytes: 0,
            r.High == OffsetRange.Open ? null : r.High
        ));
    }

    private async Task<List<PartitionBatches>> FetchAsync(OrderedDictionary<int, long> offsets)
    {
        if ((query.From ?? query.Until) is not null || !query.HasAllPartitions)
        {
            throw ApiException.Bad("at goes with none of from, until and partition.");
        }

        var bytes = call.Number("partition_bytes", 1, int.MaxValue) ?? UsualPartitionBytes;
        var leaders = call.Kafka.ByLeader(topic, AskedPartitions.Of(topic, offsets.Keys)).Count;
        var (fetched, starts) = await new TopicFetch(call, topic, query.ReadsCommitted).FetchAsync(
            offsets.Select(at => (at.Key, at.Value, bytes)),
            Math.Max(AnswerBytes / leaders, UsualPartitionBytes),
            query.Wait
        );
        List<PartitionBatches> partitions = [.. starts.Select(s => new PartitionBatches(s.Key, s.Value, s.Value, 0))];
        foreach (var data in fetched)
        {
            var batches = FetchedBatches.Of(data);
            _batches.AddRange(batches.Visible.Select(batch => batch.Bytes));
            partitions.Add(
                new PartitionBatches(
                    data.PartitionIndex,
                    batches.Reached ?? offsets[data.PartitionIndex],
                    query.ReadsCommitted ? data.LastStableOffset : data.HighWatermark,
                    batches.Visible.Sum(batch => batch.Bytes.Length)
                )
            );
        }

        return partitions;
    }

    private async Task WriteAsync(List<ReadOnlyMemory<byte>> parts)
    {
        var response = call.Http.Response;
        (response.ContentType, response.ContentLength) = (AdminPaths.BatchesType, parts.Sum(part => (long)part.Length));
        await response.StartAsync(call.Aborted);
        var unflushed = 0;
        foreach (var part in parts)
        {
            for (var at = 0; at < part.Length; at += PieceBytes)
            {
                var piece = part.Slice(at, Math.Min(PieceBytes, part.Length - at));
                piece.CopyTo(response.BodyWriter.GetMemory(piece.Length));
                response.BodyWriter.Advance(piece.Length);
                if ((unflushed += piece.Length) >= PieceBytes)
                {
                    unflushed = 0;
                    await response.BodyWriter.FlushAsync(call.Aborted);
                }
            }
        }

        await response.BodyWriter.FlushAsync(call.Aborted);
    }
}
