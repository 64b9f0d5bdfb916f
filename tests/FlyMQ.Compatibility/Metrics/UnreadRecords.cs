using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Metrics;

/// <summary>Real groups that leave records unread: where they have no offset, where records are deleted, and where their offset is beyond the end.</summary>
[Trait("long", "observability")]
public sealed class UnreadRecords
{
    private const string Topic = "orders", Lag = "flymq_consumer_group_lag";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Partition_without_an_offset_counts_from_where_the_group_would_begin()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync();
        using var admin = Admin(broker);
        await admin.CreateTopicsAsync([new TopicSpecification { Name = Topic, NumPartitions = 3, ReplicationFactor = 1 }]);
        await ProduceAsync(broker, (0, 5), (1, 100), (2, 50));

        using (var early = Consumer(broker, "early", AutoOffsetReset.Earliest))
        {
            early.Subscribe(Topic);
            Assert.NotNull(early.Consume(Patience));
            // It has been given records of all partitions, and has committed one of them.
            early.Commit([new TopicPartitionOffset(Topic, 0, 1)]);
            await CheckAsync("early", 4, 100, 50);
            early.Close();
        }

        await CheckAsync("early", 4, 100, 50);

        // This group was never meant to read what was there before it. librdkafka commits only partitions that it has consumed from.
        using (var late = Consumer(broker, "late", AutoOffsetReset.Latest))
        {
            late.Subscribe(Topic);
            ConsumeResult<Ignore, byte[]>? consumed = null;
            await Until.TrueAsync(
                "the group reads from the end",
                async () =>
                {
                    await ProduceAsync(broker, (0, 1));
                    return (consumed = late.Consume(TimeSpan.FromMilliseconds(100))) is not null;
                },
                Patience);
            Assert.True(consumed!.Offset >= 5);
            late.Commit([new TopicPartitionOffset(Topic, 0, late.QueryWatermarkOffsets(new TopicPartition(Topic, 0), Patience).High)]);
            await CheckAsync("late", 0, null, null);
            await ProduceAsync(broker, (2, 3));
            await CheckAsync("late", 0, null, 3);
            late.Close();
        }

        await CheckAsync("late", 0, null, 3);

        // Nobody has read the new partition, because both groups are away.
        await admin.CreatePartitionsAsync([new PartitionsSpecification { Topic = Topic, IncreaseTo = 4 }]);
        await ProduceAsync(broker, (3, 7));
        await CheckAsync("late", 0, null, 3, 7);
        var scrape = await Scrape.OfAsync(broker.MetricsPort);
        Assert.Equal(7, scrape[Lag, Labels("early", 3)]);
        Assert.InRange(scrape["flymq_consumer_group_lag_seconds", Labels("early", 1)], 0, 10 * Patience.TotalSeconds);
        Assert.Equal(0, scrape["flymq_consumer_group_uncommitted_partitions", ("group", "early")]);

        // Null: the group has no series there, because it has nothing to read.
        async Task CheckAsync(string group, params long?[] expected)
        {
            var found = new double?[expected.Length];
            await Until.TrueAsync(
                $"the lag of {group}",
                async () =>
                {
                    var page = await Scrape.OfAsync(broker.MetricsPort);
                    found = [.. expected.Select((_, partition) => page.Find(Lag, Labels(group, partition)))];
                    return found.SequenceEqual(expected.Select(e => (double?)e));
                },
                Patience,
                () => string.Join(", ", found.Select(f => f?.ToString(System.Globalization.CultureInfo.InvariantCulture) ?? "none")));
        }
    }

    [Fact]
    public async Task Records_that_are_deleted_unread_are_counted_and_offsets_beyond_the_end_are_told()
    {
        const string Lost = "flymq_consumer_group_records_lost_total", BeyondEnd = "flymq_consumer_group_offset_beyond_end";
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = new Dictionary<string, string> { ["storage.retention_check_interval_ms"] = "100" } });
        using var admin = Admin(broker);
        await admin.CreateTopicsAsync(
            [new TopicSpecification { Name = Topic, NumPartitions = 1, ReplicationFactor = 1, Configs = new Dictionary<string, string> { ["retention.ms"] = "-1" } }]);
        await ProduceAsync(broker, (0, 10));
        await CommitAsync("behind", 2);
        await CommitAsync("ahead", 10);
        await CommitAsync("lost", 25);
        var scrape = await Scrape.OfAsync(broker.MetricsPort);
        Assert.Equal((0, 15), (scrape[Lag, Labels("lost", 0)], scrape[BeyondEnd, Labels("lost", 0)]));
        Assert.Single(scrape.Of(BeyondEnd));
        Assert.Empty(scrape.Of(Lost));

        await admin.DeleteRecordsAsync([new TopicPartitionOffset(Topic, 0, 6)]);
        await LostAsync(4);
        // The group goes on with the next record that is left. What it has lost stays lost.
        await CommitAsync("behind", 7);
        await admin.IncrementalAlterConfigsAsync(new Dictionary<ConfigResource, List<ConfigEntry>>
        {
            [new ConfigResource { Type = ResourceType.Topic, Name = Topic }] = [new ConfigEntry { Name = "retention.ms", Value = "1", IncrementalOperation = AlterConfigOpType.Set }],
        });
        await LostAsync(4 + 3);
        scrape = await Scrape.OfAsync(broker.MetricsPort);
        Assert.Equal(0, scrape[Lag, Labels("behind", 0)]);
        Assert.Single(scrape.Of(Lost));

        await admin.DeleteGroupsAsync(["behind"]);
        await Until.TrueAsync("the group's series go", async () => (await Scrape.OfAsync(broker.MetricsPort)).Of(Lost).Count == 0, Patience);

        Task LostAsync(long records) => Until.TrueAsync(
            $"{records} records are lost", async () => (await Scrape.OfAsync(broker.MetricsPort)).Find(Lost, Labels("behind", 0)) == records, Patience);

        // The first commit there is makes the topic of the offsets.
        Task CommitAsync(string group, long offset) => Until.TrueAsync(
            $"{group} has committed",
            () =>
            {
                using var committer = Consumer(broker, group, AutoOffsetReset.Error);
                try
                {
                    committer.Commit([new TopicPartitionOffset(Topic, 0, offset)]);
                    return Task.FromResult(true);
                }
                catch (KafkaException e) when (e.Error.Code is ErrorCode.NotCoordinatorForGroup or ErrorCode.GroupLoadInProgress)
                {
                    return Task.FromResult(false);
                }
            },
            Patience);
    }

    private static (string, string)[] Labels(string group, int partition) =>
        [("group", group), ("topic", Topic), ("partition", partition.ToString(System.Globalization.CultureInfo.InvariantCulture))];

    private static IAdminClient Admin(BrokerProcess broker) =>
        new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address }).SetLogHandler((_, _) => { }).Build();

    private static IConsumer<Ignore, byte[]> Consumer(BrokerProcess broker, string group, AutoOffsetReset reset) => new ConsumerBuilder<Ignore, byte[]>(new ConsumerConfig
    {
        BootstrapServers = broker.Address, GroupId = group, ClientId = group, EnableAutoCommit = false, AutoOffsetReset = reset,
    }).SetLogHandler((_, _) => { }).Build();

    private static async Task ProduceAsync(BrokerProcess broker, params (int Partition, int Records)[] counts)
    {
        using var producer = new ProducerBuilder<Null, byte[]>(new ProducerConfig { BootstrapServers = broker.Address, LingerMs = 0 }).SetLogHandler((_, _) => { }).Build();
        await Task.WhenAll(counts.SelectMany(c => Enumerable.Range(0, c.Records)
            .Select(_ => producer.ProduceAsync(new TopicPartition(Topic, c.Partition), new Message<Null, byte[]> { Value = new byte[100] }))));
    }
}
