using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Durability;

/// <summary>
/// <c>flymq backup</c> beside a broker that reuses its journal, compacts, deletes segments, and creates and deletes topics.
/// Transaction N writes N to four topics, so a backup of one moment ends with the same N in all of them.
/// </summary>
public sealed class BackupUnderLoad
{
    private const int Keys = 7;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly string Padding = new(' ', 100_000);
    private int _committed;

    [Fact]
    [Trait("long", "backup")]
    public async Task A_backup_has_every_transaction_up_to_one_moment_after_its_beginning()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync(
            new BrokerSettings
            {
                FlyMQ = new Dictionary<string, string>
                {
                    ["storage.journal_file_bytes"] = "2MiB",
                    ["storage.journal_bytes"] = "32MiB",
                    ["storage.retention_check_interval_ms"] = "1000",
                    ["storage.cleaner_backoff_ms"] = "50",
                    ["topics.segment_bytes"] = "1MiB",
                },
            }
        );
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address }).Build();
        await admin.CreateTopicsAsync([
            Topic("debits"),
            Topic("credits"),
            Topic("latest", "cleanup.policy", "compact"),
            Topic("recent", "retention.bytes", "3000000"),
        ]);

        using var end = new CancellationTokenSource();
        Task[] load = [Task.Run(() => Commit(broker, end.Token)), RecreateTopicAsync(broker, admin, end.Token)];
        List<(string Folder, int Committed)> backups = [];
        try
        {
            while (backups.Count < 6)
            {
                var due = Volatile.Read(ref _committed) + (backups.Count == 0 ? 100 : 10);
                await Until.TrueAsync("more is committed", () =>
                    Volatile.Read(ref _committed) >= due || load[0].IsCompleted
                );
                backups.Add((Path.Combine(broker.Folder, $"backup-{backups.Count}"), Volatile.Read(ref _committed)));
                (
                    await ProgramRun.OfAsync(
                        SuiteEnvironment.FlyMQBinary,
                        ["backup", backups[^1].Folder, "--data_dir", broker.DataFolder]
                    )
                ).Succeeded();
            }
        }
        finally
        {
            await end.CancelAsync();
            await Task.WhenAll(load);
        }

        foreach (var (folder, committed) in backups)
        {
            await CheckAsync(folder, committed);
        }
    }

    private static TopicSpecification Topic(string name, string key = "retention.ms", string value = "-1") =>
        new()
        {
            Name = name,
            NumPartitions = 1,
            Configs = new() { [key] = value },
        };

    private static IProducer<Null, string> Producer(BrokerProcess broker) =>
        new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = broker.Address, LingerMs = 0 }
        ).Build();

    private static IProducer<int, string> Transactional(BrokerProcess broker)
    {
        var producer = new ProducerBuilder<int, string>(
            new ProducerConfig
            {
                BootstrapServers = broker.Address,
                TransactionalId = "ledger",
                LingerMs = 0,
            }
        ).Build();
        producer.InitTransactions(Patience);
        return producer;
    }

    private void Commit(BrokerProcess broker, CancellationToken end)
    {
        using var producer = Transactional(broker);
        for (var number = 0; !end.IsCancellationRequested; number = Interlocked.Increment(ref _committed))
        {
            producer.BeginTransaction();
            producer.Produce("debits", new() { Value = $"{number}" });
            producer.Produce("latest", new() { Key = number % Keys, Value = $"{number}{Padding}" });
            producer.Produce("recent", new() { Value = $"{number}{Padding}" });
            producer.Produce("credits", new() { Value = $"{number}" });
            producer.CommitTransaction(Patience);
        }
    }

    private static async Task RecreateTopicAsync(BrokerProcess broker, IAdminClient admin, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            await admin.CreateTopicsAsync([Topic("passing")]);
            using (var producer = Producer(broker))
            {
                await producer.ProduceAsync("passing", new() { Value = "gone soon" }, CancellationToken.None);
            }

            await admin.DeleteTopicsAsync(["passing"]);
        }
    }

    private static async Task CheckAsync(string backup, int committed)
    {
        await using var restored = await BrokerProcess.StartAsync(
            new BrokerSettings { Prepare = folder => Directory.Move(backup, folder) }
        );
        // This ends the transaction that was open.
        Transactional(restored).Dispose();
        using var consumer = new ConsumerBuilder<Ignore, string>(
            new ConsumerConfig
            {
                BootstrapServers = restored.Address,
                GroupId = "check",
                EnablePartitionEof = true,
                CheckCrcs = true,
                FetchWaitMaxMs = 10,
                EnableAutoCommit = false,
            }
        ).Build();

        var debits = Read(consumer, "debits");
        List<int> all = [.. Enumerable.Range(0, Math.Max(committed, debits.Count))];
        Assert.Equal(all, debits);
        Assert.Equal(all, Read(consumer, "credits"));
        Assert.Equal(all.TakeLast(Keys), Read(consumer, "latest").TakeLast(Keys));
        var recent = Read(consumer, "recent");
        Assert.Equal(all.TakeLast(Math.Max(20, recent.Count)), recent);

        var page = await Metrics.Scrape.OfAsync(restored.MetricsPort);
        Assert.Equal(0, page["flymq_partitions_offline"]);
        Assert.Equal(0, page["flymq_storage_stray_logs"]);
        var cli = Path.Combine(Repository.Root, "src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli");
        (await ProgramRun.OfAsync(cli, ["audit", "verify", "--data-dir", restored.DataFolder])).Succeeded();
    }

    private static List<int> Read(IConsumer<Ignore, string> consumer, string topic)
    {
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        List<int> numbers = [];
        while (consumer.Consume(Patience) is { IsPartitionEOF: false } record)
        {
            numbers.Add(int.Parse(record.Message.Value, CultureInfo.InvariantCulture));
        }

        return numbers;
    }
}
