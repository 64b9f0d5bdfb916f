using System.Text;
using System.Text.RegularExpressions;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.ApacheTools;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Compaction;

/// <summary>Compacted topics as real clients, Kafka's tools and Prometheus see them.</summary>
public sealed class CompactedTopics
{
    private const string Topic = "accounts";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly Dictionary<string, string> QuickCleaner = new() { ["storage.cleaner_backoff_ms"] = "100" };
    private static readonly (string, string)[] Partition = [("topic", Topic), ("partition", "0")];

    private readonly KeyedRecords _written = new(Topic);

    [Fact]
    public async Task The_last_record_of_each_key_outlives_a_kill_and_metrics_count_records()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync();
        await using var client = new ConfluentClient(broker);
        var backoff = new ConfigEntry
        {
            Name = "log.cleaner.backoff.ms",
            Value = "100",
            IncrementalOperation = AlterConfigOpType.Set,
        };
        await client.Admin.IncrementalAlterConfigsAsync(
            new() { [new() { Type = ResourceType.Broker, Name = "1" }] = [backoff] }
        );
        var kept = await FillAndCleanAsync(broker, client);
        var cleaned = await Scrape.OfAsync(broker.MetricsPort);
        Assert.True(cleaned["flymq_cleaner_removed_bytes_total", ("topic", Topic)] > 0);
        Assert.Equal(0, cleaned["flymq_cleaner_uncleanable_partitions"]);

        await broker.KillAsync();
        await broker.StartAgainAsync();
        await Until.TrueAsync("a group commits", () => Task.Run(() => TryCommit(broker, "billing", 0)), Patience);

        Assert.Equal(kept, await ReadAsync(client, kept.Count));
        var scrape = await Scrape.OfAsync(broker.MetricsPort);
        Assert.Equal(
            (kept.Count, kept.Count, kept.Count, _written.EndOffset),
            (
                scrape["flymq_topic_messages_total", Partition],
                scrape["flymq_consumer_group_lag", [("group", "billing"), .. Partition]],
                scrape.Sum("flymq_messages_consumed_total", labels => labels["topic"] == Topic),
                scrape["flymq_topic_newest_offset", Partition]
            )
        );
    }

    [Fact]
    [Trait("long", "clients")]
    public async Task Aborted_records_and_their_markers_go_and_committed_ones_stay_visible()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = QuickCleaner });
        await using var client = new ConfluentClient(broker);
        await client.CreateTopicAsync(
            Topic,
            1,
            new Dictionary<string, string>(KeyedRecords.Eager) { ["delete.retention.ms"] = "0" }
        );
        var config = new ProducerConfig { BootstrapServers = broker.Address, TransactionalId = "payments" };
        using var producer = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Patience);

        await WriteAsync("a", "kept");
        producer.CommitTransaction(Patience);
        await WriteAsync("a", "aborted");
        producer.AbortTransaction(Patience);
        await WriteAsync("b", "old");
        producer.CommitTransaction(Patience);
        await WriteAsync("b", "new");
        producer.CommitTransaction(Patience);
        await UntilRecordsAsync(broker, 2);
        await Until.TrueAsync("only the marker that ends the log is left", () => MarkersInFiles(broker) == 1, Patience);
        await WriteAsync("a", "open");

        Assert.Equal(["kept", "new"], (await client.ReadAsync(Topic, 2, Patience)).Select(record => record.ValueText));
        producer.CommitTransaction(Patience);
        await UntilRecordsAsync(broker, 2);
        Assert.Equal(["new", "open"], (await client.ReadAsync(Topic, 2, Patience)).Select(record => record.ValueText));

        Task WriteAsync(string key, string value)
        {
            producer.BeginTransaction();
            return producer.ProduceAsync(Topic, new() { Key = key, Value = value });
        }
    }

    [Theory]
    [InlineData(ClientColumns.JavaClient)]
    [InlineData(ClientColumns.KafkaJs)]
    [InlineData(ClientColumns.KafkaPython)]
    [Trait("long", "clients")]
    public async Task Each_client_reads_thinned_and_empty_batches(string column)
    {
        ClientFactory.Require(column);
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = QuickCleaner });
        await using var writer = new ConfluentClient(broker);
        await using var reader = ClientFactory.Open(column, broker);

        // kafkajs has no other codec built in.
        var kept = await FillAndCleanAsync(broker, writer, [Codec.None, Codec.Gzip]);

        Assert.Equal(kept, await ReadAsync(reader, kept.Count));
    }

    [Fact]
    [Trait("long", "clients")]
    public Task Kafkajs_reads_past_a_long_row_of_empty_batches() => ReadPastEmptyBatchesAsync(ClientColumns.KafkaJs);

    [Theory]
    [InlineData(ClientColumns.Confluent)]
    [InlineData(ClientColumns.Kcat)]
    [InlineData(ClientColumns.KafkaPython)]
    [InlineData(ClientColumns.JavaClient)]
    [InlineData(ClientColumns.ApacheTools)]
    [Trait("long", "clients")]
    public Task Each_other_client_reads_past_a_long_row_of_empty_batches(string column) =>
        ReadPastEmptyBatchesAsync(column);

    [Fact]
    [Trait("long", "clients")]
    public async Task Kafka_dump_log_reads_cleaned_segments_and_their_indexes()
    {
        SuiteEnvironment.OnlyFlyMQ();
        JavaHelper.Require();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = QuickCleaner });
        await using var client = new ConfluentClient(broker);
        var kept = await FillAndCleanAsync(broker, client);
        Assert.Equal(0, await broker.StopAsync());
        var logs = Directory
            .GetFiles(Path.Combine(broker.DataFolder, "topics", $"{Topic}-0"), "*.log")
            .Order()
            .ToList();
        var indexes = logs.SelectMany(log =>
            (string[])[Path.ChangeExtension(log, "index"), Path.ChangeExtension(log, "timeindex")]
        );

        var run = await ToolProcess.RunAloneAsync(
            Tool.DumpLog,
            "--files",
            string.Join(',', logs.Concat(indexes)),
            "--print-data-log"
        );

        var dump = run.Succeeded().Output;
        Assert.Equal(
            kept.Select(record => record.Split(' ')[0]),
            run.Lines.Where(line => line.StartsWith("| offset: ", StringComparison.Ordinal))
                .Select(line => line.Split(' ')[2])
        );
        Assert.Contains(" count: 0 ", dump, StringComparison.Ordinal);
        Assert.Contains("deleteHorizonMs: OptionalLong[", dump, StringComparison.Ordinal);
        Assert.Contains(run.Lines, line => line.StartsWith("offset: ", StringComparison.Ordinal));
        Assert.DoesNotMatch("(?i)isvalid: false|mismatch|out of order|invalid bytes|not found", dump + run.Error);
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task A_node_that_was_away_or_wiped_leads_without_bringing_a_deleted_key_back()
    {
        await using var cluster = await ClusterProcesses.StartAsync(
            new Dictionary<string, string>(QuickCleaner) { ["replication.leader_rebalance_delay_ms"] = "0" }
        );
        await cluster.CreateTopicAsync(Topic, partitions: 1, new(KeyedRecords.Eager) { ["delete.retention.ms"] = "0" });
        await using var client = new ConfluentClient(cluster.Bootstrap);
        await _written.SendAsync(client, Enumerable.Range(1, 100));
        var id = (await cluster.UntilInSyncAsync(Topic))[0].Replicas[0];
        Assert.Equal(0, await cluster[id].StopAsync());
        await _written.SendAsync(client, Enumerable.Range(1, 60).Select(key => key % 2 == 0 ? key : -key));
        var leader = (await cluster.UntilAsync("another node leads", Topic, p => p.Leader > 0 && p.Leader != id))[
            0
        ].Leader;

        await UntilRecordsAsync(cluster[leader], 100);
        await _written.SendAsync(client, [100]);
        await UntilRecordsAsync(cluster[leader], 100);
        Assert.Equal(_written.Expected(withTombstones: true), await ReadAsync(client, 100));

        await ReturnAndLeadAsync();
        await Until.TrueAsync(
            "no node has a tombstone",
            () => cluster.Nodes.All(node => !HasInFiles(node, "key-59")),
            Patience
        );
        Assert.Equal(0, await cluster[id].StopAsync());
        Directory.Delete(Path.Combine(cluster[id].DataFolder, "topics", $"{Topic}-0"), recursive: true);
        await ReturnAndLeadAsync();

        async Task ReturnAndLeadAsync()
        {
            await cluster[id].StartAgainAsync();
            await cluster.UntilAsync("the node leads", Topic, p => p.Leader == id && p.InSyncReplicas.Length == 3);
            await UntilRecordsAsync(cluster[id], 70);
            Assert.Equal(_written.Expected(withTombstones: false), await ReadAsync(client, 70));
        }
    }

    private static async Task ReadPastEmptyBatchesAsync(string column)
    {
        const int Batches = 30;
        ClientFactory.Require(column == ClientColumns.ApacheTools ? ClientColumns.JavaClient : column);
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = QuickCleaner });
        await using var writer = new ConfluentClient(broker);
        // Each batch is a day younger than the last, and so begins a segment.
        await writer.CreateTopicAsync(
            Topic,
            1,
            new Dictionary<string, string>(KeyedRecords.Eager)
            {
                ["cleanup.policy"] = "compact,delete",
                ["retention.ms"] = $"{TimeSpan.FromDays(100).TotalMilliseconds}",
                ["segment.ms"] = "3600000",
            }
        );
        // The last five batches of each producer stay without records, because it may send them again.
        for (var first = 0; first < Batches; first += 5)
        {
            await using var producer = await writer.OpenProducerAsync(new() { Idempotent = true });
            foreach (var day in Enumerable.Range(first, 5))
            {
                var timestamp = DateTimeOffset.UtcNow.AddDays(day - Batches).ToUnixTimeMilliseconds();
                await producer.SendAsync(Topic, [TestRecord.Of("key", $"day-{day}") with { Timestamp = timestamp }]);
            }
        }

        await UntilRecordsAsync(broker, 1);

        Assert.Equal([$"day-{Batches - 1}"], await ReadFirstValueAsync(column, broker));
    }

    private static async Task<IEnumerable<string?>> ReadFirstValueAsync(string column, BrokerProcess broker)
    {
        if (column == ClientColumns.Kcat)
        {
            KcatProgram.Require();
            return await new KcatProgram(broker).ReadAsync(Topic);
        }

        if (column == ClientColumns.ApacheTools)
        {
            await using var tools = new ToolProcess();
            string[] arguments = ["--topic", Topic, "--from-beginning", "--max-messages", "1", "--timeout-ms", "60000"];
            return (await tools.RunAsync(broker, Tool.ConsoleConsumer, arguments)).Succeeded().Lines;
        }

        await using var reader = ClientFactory.Open(column, broker);
        return (await reader.ReadAsync(Topic, 1, TimeSpan.FromMinutes(1))).Select(record => record.ValueText);
    }

    private async Task<List<string>> FillAndCleanAsync(
        BrokerProcess broker,
        IKafkaClient client,
        Codec[]? codecs = null
    )
    {
        await client.CreateTopicAsync(Topic, partitions: 1, KeyedRecords.Eager);
        var random = new Random(1);
        await _written.SendAsync(client, Enumerable.Range(1, 300));
        foreach (var codec in codecs ?? Enum.GetValues<Codec>())
        {
            await _written.SendAsync(client, [1, 1], codec);
            await _written.SendAsync(client, [1, .. Enumerable.Range(0, 100).Select(_ => random.Next(-20, 99))], codec);
        }

        var kept = _written.Expected(withTombstones: true);
        await UntilRecordsAsync(broker, kept.Count);
        return kept;
    }

    private static Task UntilRecordsAsync(BrokerProcess broker, int records) =>
        Until.TrueAsync(
            $"the log has {records} records",
            async () =>
                (await Scrape.OfAsync(broker.MetricsPort)).Find("flymq_topic_messages_total", Partition) == records,
            Patience,
            () => broker.LogTail
        );

    private static async Task<IEnumerable<string>> ReadAsync(IKafkaClient client, int records) =>
        (await client.ReadAsync(Topic, records, Patience)).Select(KeyedRecords.Describe);

    private static bool HasInFiles(BrokerProcess node, string text) =>
        SegmentsOf(node)?.Contains(text, StringComparison.Ordinal) ?? true;

    // A marker's key has 4 bytes and its value 6, each after its length as a varint.
    private static int? MarkersInFiles(BrokerProcess node) =>
        SegmentsOf(node) is { } bytes ? Regex.Count(bytes, @"\x08\x00{3}[\x00\x01]\x0c") : null;

    /// <returns>Null if the cleaner has just replaced one.</returns>
    private static string? SegmentsOf(BrokerProcess node)
    {
        try
        {
            var logs = Directory.GetFiles(Path.Combine(node.DataFolder, "topics", $"{Topic}-0"), "*.log");
            return string.Concat(logs.Select(log => File.ReadAllText(log, Encoding.Latin1)));
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    private static bool TryCommit(BrokerProcess broker, string group, long offset)
    {
        var config = new ConsumerConfig { BootstrapServers = broker.Address, GroupId = group };
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(config).SetLogHandler((_, _) => { }).Build();
        try
        {
            consumer.Commit([new TopicPartitionOffset(Topic, 0, offset)]);
            return true;
        }
        catch (KafkaException e)
            when (e.Error.Code is ErrorCode.NotCoordinatorForGroup or ErrorCode.GroupLoadInProgress)
        {
            return false;
        }
    }
}
