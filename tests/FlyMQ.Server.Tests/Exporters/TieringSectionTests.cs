using System.IO.Pipelines;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Observability.Prometheus;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Exporters;

public sealed class TieringSectionTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-tiering-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_cluster_without_tiered_topics_has_no_series() =>
        Assert.Empty(await LinesAsync(null, ClusterImage.Empty, new PartitionSet()));

    [Fact]
    public async Task A_leader_tells_what_the_bucket_has_what_waits_for_it_and_what_has_failed()
    {
        var (id, time, logger) = (new TopicIdPartition(Guid.NewGuid(), 0), TimeProvider.System, NullLogger.Instance);
        var image = ImageWith(id) with
        {
            Tiers = new()
            {
                Stranger = new(9, Guid.NewGuid()),
                CatalogAtMs = time.GetUtcNow().AddDays(-1).ToUnixTimeMilliseconds(),
            },
        };
        var options = new LogStoreOptions { DataDir = _folder.FullName, MinFreeBytes = 0 };
        await using var logs = LogStore.Open(OsFiles.Instance, options, _ => new LogConfig(), time, logger);
        await logs.CreateAsync(id, "orders", new LogConfig());
        var (partition, partitions) = (new Partition(logs.Find(id)!, new(), new(), time, logger), new PartitionSet());
        partitions.Add(partition);
        partitions.Traffic.Of(id.TopicId, 1);
        partition.Lead(new LeaderEpoch(0));
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(1000, null, new byte[100]).Build();
        partition.Append(new(batch), new AppendOptions(1));
        var tiers = new NodeTiers(
            new TierParts
            {
                NodeId = 1,
                Store = null,
                Prefix = "",
                Options = new(),
                Producers = new(),
                Image = () => image,
                ProposeAsync = _ => throw new NotSupportedException(),
                OnDiskAsync = _ => throw new NotSupportedException(),
                Discard = (_, _) => throw new NotSupportedException(),
                PauseAsync = _ => Task.CompletedTask,
                Time = time,
                NewId = Guid.NewGuid,
                Events = new TieringEvents(logger, time),
            }
        );
        var topic = image.TopicsById[id.TopicId] with
        {
            Pointers = [new TierPointer(1, 1) { Bytes = 4711, Sources = [new("old/", id.TopicId)] }],
        };
        tiers.Configure(
            partition,
            topic,
            new ConfigResolver(1, new Dictionary<string, string>()).TopicConfig(image, topic)
        );
        tiers.Logs()[0].LagMs = 2500;
        tiers.Parts.Events.Failed(TierWork.Catalog, new ObjectStoreException(ObjectFault.Missing, ""));

        var lines = await LinesAsync(tiers, image, partitions);

        var age = Assert.Single(lines, line =>
            line.StartsWith("flymq_tiering_catalog_age_seconds ", StringComparison.Ordinal)
        );
        Assert.InRange(
            double.Parse(age.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture),
            86_400,
            90_000
        );
        Assert.Equal(
            [
                """flymq_tiering_remote_bytes{topic="orders"} 4711""",
                $$"""flymq_tiering_upload_lag_bytes{topic="orders"} {{batch.Length}}""",
                """flymq_tiering_upload_lag_seconds{topic="orders"} 2.5""",
                """flymq_tiering_restoring_partitions{topic="orders"} 1""",
                """flymq_tiering_failures_total{work="upload"} 0""",
                """flymq_tiering_failures_total{work="download"} 0""",
                """flymq_tiering_failures_total{work="catalog"} 1""",
                """flymq_tiering_failures_total{work="sweep"} 0""",
                """flymq_tiering_failures_total{work="groups"} 0""",
                """flymq_tiering_failures_total{work="copy"} 0""",
                """flymq_tiering_failures_total{work="compaction"} 0""",
                """flymq_tiering_failures_total{work="check"} 0""",
                """flymq_tiering_failures_total{work="repair"} 0""",
                "flymq_tiering_cache_bytes 0",
                "flymq_tiering_bad_objects_total 1",
                "flymq_tiering_lost_offsets 0",
                age,
                "flymq_tiering_stranger 1",
                "flymq_tiering_max_lag_seconds 3600",
            ],
            lines
        );
    }

    private static ClusterImage ImageWith(TopicIdPartition id)
    {
        var configs = ClusterImage.NoConfigs.Add("remote.storage.enable", "true");
        MetadataCommand[] commands =
        [
            new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false),
            new CreateTopics(
                Guid.NewGuid(),
                [
                    new NewTopic(
                        id.TopicId,
                        "orders",
                        false,
                        [
                            [1],
                        ],
                        configs
                    ),
                ]
            ),
        ];
        return commands.Aggregate(ClusterImage.Empty, (image, command) =>
            MetadataStateMachine.Apply(image, command).Image
        );
    }

    private static async Task<string[]> LinesAsync(NodeTiers? tiers, ClusterImage image, PartitionSet partitions)
    {
        using var bytes = new MemoryStream();
        var writer = PipeWriter.Create(bytes);
        var page = new ExpositionWriter(writer, ExpositionFormat.Text);
        await new TieringSection(() => tiers).WriteAsync(
            new ScrapeView(TopicSnapshot.Take(image, partitions), []),
            page,
            default
        );
        await page.EndAsync(default);
        await writer.CompleteAsync();
        return [.. Encoding.UTF8.GetString(bytes.ToArray()).Split('\n').Where(line => line is [not '#', ..])];
    }
}
