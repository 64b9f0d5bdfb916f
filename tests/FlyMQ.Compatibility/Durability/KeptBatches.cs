using System.Collections.Concurrent;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Durability;

/// <summary>Large batches that stay in the journal's files, through kills, a backup and the deletion of their topic.</summary>
[Trait("needs", "linux")]
public sealed class KeptBatches
{
    private const string Topic = "large";
    private const int Partitions = 3,
        RecordsBetweenKills = 150;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<TopicPartitionOffset, int> _acknowledged = [];
    private int _sent;

    [Fact]
    [Trait("long", "kills")]
    public async Task Kept_records_outlive_kills_come_back_from_a_backup_and_go_with_their_topic()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Assert.SkipUnless(
            new DriveInfo(Path.GetTempPath()).DriveFormat is "ext3" or "ext4" or "xfs",
            "Batches are kept only on ext4 and XFS."
        );
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync(
            new BrokerSettings
            {
                FlyMQ = new Dictionary<string, string>
                {
                    ["storage.journal_file_bytes"] = "1MiB",
                    ["storage.journal_bytes"] = "8MiB",
                    ["storage.write_once_bytes_per_second"] = "0",
                    ["topics.segment_bytes"] = "2MiB",
                },
            }
        );
        using (var admin = AdminOf(broker))
        {
            await admin.CreateTopicsAsync([new TopicSpecification { Name = Topic, NumPartitions = Partitions }]);
        }

        for (var kills = 8; kills > 0; kills--)
        {
            await KillUnderLoadAsync(broker);
            await broker.StartAgainAsync();
            Verify(broker);
        }

        var backup = Path.Combine(broker.Folder, "backup");
        string[] arguments = ["backup", backup, "--data_dir", broker.DataFolder];
        (await ProgramRun.OfAsync(SuiteEnvironment.FlyMQBinary, arguments)).Succeeded();
        var restoring = new BrokerSettings { Prepare = folder => Directory.Move(backup, folder) };
        await using (var restored = await BrokerProcess.StartAsync(restoring))
        {
            Verify(restored);
        }

        using var deleting = AdminOf(broker);
        await deleting.DeleteTopicsAsync([Topic]);
        await Until.TrueAsync("the kept files are deleted", () =>
            Directory
                .GetFiles(Path.Combine(broker.DataFolder, "journal", "kept"))
                .All(path => Path.GetFileName(path) == "backup-pin")
        );
    }

    private static IAdminClient AdminOf(BrokerProcess broker) =>
        new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address }).Build();

    private static byte[] ValueOf(int number)
    {
        var value = new byte[40_000 + (number % 7 * 9000)];
        new Random(number).NextBytes(value);
        return value;
    }

    private async Task KillUnderLoadAsync(BrokerProcess broker)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = broker.Address,
            EnableIdempotence = true,
            LingerMs = 0,
            BatchSize = 100_000,
        };
        using var producer = new ProducerBuilder<Null, byte[]>(config).SetLogHandler((_, _) => { }).Build();
        using var end = new CancellationTokenSource();
        var due = _acknowledged.Count + RecordsBetweenKills;
        var load = Task.WhenAll(Enumerable.Range(0, Partitions).Select(ProduceAsync));
        try
        {
            await Until.TrueAsync("batches are kept", () =>
                load.IsCompleted
                || (
                    _acknowledged.Count >= due
                    && Directory
                        .EnumerateFiles(Path.Combine(broker.DataFolder, "topics", $"{Topic}-0"), "*.places")
                        .Any()
                )
            );
            await broker.KillAsync();
        }
        finally
        {
            await end.CancelAsync();
        }

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => load);

        async Task ProduceAsync(int partition)
        {
            while (true)
            {
                var number = Interlocked.Increment(ref _sent);
                var message = new Message<Null, byte[]> { Value = ValueOf(number) };
                var result = await producer.ProduceAsync(new TopicPartition(Topic, partition), message, end.Token);
                _acknowledged[result.TopicPartitionOffset] = number;
            }
        }
    }

    private void Verify(BrokerProcess broker)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = broker.Address,
            GroupId = "check",
            EnableAutoCommit = false,
            CheckCrcs = true,
            FetchWaitMaxMs = 10,
        };
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(config).Build();
        consumer.Assign(Enumerable.Range(0, Partitions).Select(p => new TopicPartitionOffset(Topic, p, 0)));
        var missing = new Dictionary<TopicPartitionOffset, int>(_acknowledged);
        while (missing.Count > 0)
        {
            var record = consumer.Consume(Patience);
            Assert.True(record is not null, $"{missing.Count} acknowledged records are missing.");
            Assert.True(
                !missing.Remove(record.TopicPartitionOffset, out var number)
                    || record.Message.Value.AsSpan().SequenceEqual(ValueOf(number)),
                $"{record.TopicPartitionOffset} is not what was written."
            );
        }
    }
}
