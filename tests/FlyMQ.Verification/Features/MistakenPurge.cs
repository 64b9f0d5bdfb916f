using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.TestKit.Clients;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;
using ErrorCode = FlyMQ.Protocol.ErrorCode;

namespace FlyMQ.Verification.Features;

/// <summary>
/// Purges a topic of the load, and restores it under another name as it was shortly before. The copy has to have the
/// ledger's batches, and to take records on all replicas.
/// </summary>
internal sealed class MistakenPurge(FeatureScene scene, TopicModel topic)
{
    private const short FetchVersion = 12;
    private const int LeastBatches = 30;

    /// <summary>A store may tell its times in whole seconds.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly string _copy = $"restored-{topic.Number}";

    /// <returns>The number of batches that were compared.</returns>
    public async Task<int> RunAsync()
    {
        await scene.Chaos.UntilAsync($"records in {topic.Name}", () =>
            topic.Partitions.Sum(partition => partition.Kept().Batches.Count) is < LeastBatches and var few
                ? $"only {few}"
                : null
        );
        var due = topic.Partitions.Select(partition => partition.Kept()).ToList();
        await UntilAsync("a later catalog", HasCatalogAfter(DateTimeOffset.UtcNow + Margin));
        var at = DateTimeOffset.UtcNow + Margin;
        await scene.Chaos.UntilAsync("that time to pass", () => DateTimeOffset.UtcNow > at + Margin ? null : "not yet");

        var later = topic.Partitions.Select(partition => partition.Kept().Batches).ToList();
        var starts = await StartsAsync();
        await PurgeAsync();
        // The sweep has to spare the purged objects.
        await UntilAsync("catalogs after the purge", HasCatalogAfter(DateTimeOffset.UtcNow + (6 * Margin)));
        scene.Cluster.Note($"restore of {topic.Name} at {at:O}");
        var time = at.UtcDateTime.ToString("s", CultureInfo.InvariantCulture);
        var restored = JsonNode.Parse(
            await scene.RunCliAsync("topics", "restore", topic.Name, "--as", _copy, "--at", $"{time}Z", "--output=json")
        )!;

        var compared = 0;
        foreach (var (index, point) in restored["partitions"]!.AsArray().Index())
        {
            var (start, end) = ((long)point!["start_offset"]!, (long)point["end_offset"]!);
            scene.Chaos.Require(
                start <= starts[index] && end >= due[index].End,
                $"the offsets {starts[index]} to {due[index].End} in {_copy}-{index}",
                $"{start} to {end}"
            );
            var found = await ReadAsync(index, start, end);
            foreach (var batch in due[index].Batches.Union(later[index]).Where(b => b.End > start && b.Base < end))
            {
                scene.Chaos.Require(
                    found.GetValueOrDefault(batch.Base) == batch.Crc,
                    $"{batch} in {_copy}-{index}",
                    "other bytes"
                );
                compared++;
            }

            await WriteAsync(index, end);
        }

        await UntilAsync($"all replicas of {_copy} in sync", async () =>
            (await PartitionsAsync(_copy)).All(partition => partition!["isr"]!.AsArray().Count == ClusterUnderTest.Size)
        );
        return compared;
    }

    private async Task<JsonNode> GetAsync(string path)
    {
        using var http = new HttpClient();
        var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{scene.Cluster.AdminPassword}"));
        http.DefaultRequestHeaders.Authorization = new("Basic", login);
        var address = new Uri($"http://127.0.0.1:{scene.Cluster[1].AdminPort}/api/v1/{path}");
        return JsonNode.Parse(await http.GetStringAsync(address))!;
    }

    private async Task<JsonArray> PartitionsAsync(string name) =>
        (await GetAsync($"topics/{name}/partitions"))["items"]!.AsArray();

    private async Task<long[]> StartsAsync() =>
        [.. (await PartitionsAsync(topic.Name)).Select(partition => (long)partition!["start_offset"]!)];

    private Func<Task<bool>> HasCatalogAfter(DateTimeOffset time) =>
        async () => (DateTimeOffset?)(await GetAsync("tiering"))["catalog_time"] > time;

    private async Task UntilAsync(string wanted, Func<Task<bool>> isMet)
    {
        for (var limit = DateTimeOffset.UtcNow + Patience; !await isMet(); await scene.Chaos.HoldAsync(500, 1000))
        {
            scene.Chaos.Require(DateTimeOffset.UtcNow < limit, wanted, $"none after {Patience}");
        }
    }

    private async Task PurgeAsync()
    {
        scene.Cluster.Note($"purge of {topic.Name}");
        foreach (var partition in topic.Partitions)
        {
            await scene.RunCliAsync(
                "topics",
                "purge",
                topic.Name,
                "-p",
                $"{partition.Index}",
                "--before",
                $"{partition.ChoosePurge()}",
                "--yes"
            );
        }
    }

    /// <returns>The checksums of the batches' bytes, by their first offsets.</returns>
    private async Task<Dictionary<long, uint>> ReadAsync(int partition, long from, long end)
    {
        Dictionary<long, uint> found = [];
        await UntilAsync($"the records of {_copy}-{partition}", async () =>
        {
            foreach (var node in ClusterUnderTest.Ids)
            {
                using var connection = await scene.Load.ConnectAsync("restored", node);
                while (
                    from < end
                    && connection is not null
                    && (await connection.AskAsync(FetchOf(partition, from), FetchVersion)).Responses[0].Partitions[0]
                        is { ErrorCode: ErrorCode.None, Records.Length: > 0 } answer
                )
                {
                    foreach (var batch in Reader.Batches(answer))
                    {
                        _ = RecordBatchHeader.TryRead(batch.Span, out var header);
                        scene.Chaos.Require(
                            header.BaseOffset.Value <= from,
                            $"offset {from} in {_copy}-{partition}",
                            $"{header.BaseOffset}"
                        );
                        found[header.BaseOffset.Value] = Crc32C.Compute(
                            batch.Span[RecordBatchHeader.CrcCoverageStart..]
                        );
                        from = header.NextOffset.Value;
                    }
                }
            }

            return from >= end;
        });
        return found;
    }

    private FetchRequest FetchOf(int partition, long offset) =>
        new()
        {
            MaxWaitMs = 100,
            MinBytes = 1,
            MaxBytes = 1 << 20,
            Topics =
            [
                new()
                {
                    Topic = _copy,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = offset,
                            PartitionMaxBytes = 1 << 20,
                        },
                    ],
                },
            ],
        };

    private async Task WriteAsync(int partition, long end)
    {
        ProducerConfig config = new()
        {
            BootstrapServers = scene.Bootstrap,
            EnableIdempotence = true,
            Acks = Acks.All,
            MessageTimeoutMs = (int)Patience.TotalMilliseconds,
        };
        var builder = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { });
        using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var producer);
        var written = await producer.ProduceAsync(new TopicPartition(_copy, partition), new() { Value = "after" });
        scene.Chaos.Require(
            written.Offset.Value == end,
            $"a new record at {end} of {_copy}-{partition}",
            $"{written.Offset}"
        );
        await ReadAsync(partition, end, end + 1);
    }
}
