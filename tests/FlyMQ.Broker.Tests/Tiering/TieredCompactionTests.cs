using Confluent.Kafka;
using FlyMQ.Broker.Tests.Sharing;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Wire;
using ErrorCode = FlyMQ.Protocol.ErrorCode;

namespace FlyMQ.Broker.Tests.Tiering;

/// <summary>A compacted topic is cleaned in the bucket.</summary>
public sealed class TieredCompactionTests
{
    private const string Topic = "accounts";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private static readonly (string, string)[] Compacted =
    [
        ("remote.storage.enable", "true"),
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0"),
        ("delete.retention.ms", "0"),
    ];

    [Fact]
    public async Task A_real_client_reads_the_last_committed_value_of_each_key_and_nothing_else()
    {
        Librdkafka.EnsureLoaded();
        await using var broker = await TieredBroker.StartAsync();
        await using var admin = await broker.ConnectAsync();
        await admin.CreateAsync(Topic, 1, Compacted);
        var partition = broker.PartitionOf(Topic);
        var written = WriteTransactions(broker.Address.ToString());
        await TieredBroker.UntilAsync(
            () => partition.View is var view && view.LastStableOffset == view.EndOffset,
            "the last marker"
        );
        var last = await admin.AppendAsync(Topic, Batches.Of("last"));
        (string, string?)[] model =
        [
            .. written.Where(
                (record, i) => record.Value is not null && written.FindLastIndex(r => r.Key == record.Key) == i
            ),
            ("key", "last"),
        ];

        // The last segment is closed for it, and so is uploaded and cleaned.
        await TieredBroker.SetAsync(admin, Topic, ("max.compaction.lag.ms", "1"));
        await TieredBroker.UntilAsync(
            () =>
                partition.Log.StartOffset.Value > last
                && partition.SkippedBetween(default, new(last + 1)) == last + 1 - model.Length,
            "the removal of the local files and the tombstones"
        );

        var reading = new ConsumerConfig
        {
            BootstrapServers = broker.Address.ToString(),
            GroupId = "readers",
            EnableAutoCommit = false,
            CheckCrcs = true,
            MaxPartitionFetchBytes = 300,
            FetchWaitMaxMs = 20,
        };
        using var consuming = Librdkafka.DestroyAtEnd(
            new ConsumerBuilder<string, string?>(reading).SetLogHandler((_, _) => { }).Build(),
            out var consumer
        );
        consumer.Assign(new TopicPartitionOffset(Topic, 0, Offset.Beginning));
        Assert.Equal(
            model,
            model.Select(_ => consumer.Consume(Patience).Message).Select(read => (read.Key, read.Value))
        );
        Assert.InRange(partition.Cleaning!.BytesRemoved, broker.PointerOf(Topic).Bytes, long.MaxValue);

        var (error, message) = await TieredBroker.SetAsync(admin, Topic, ("remote.storage.enable", "false"));
        Assert.Equal(ErrorCode.InvalidConfig, error);
        Assert.Contains("the last values of their keys", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_share_group_gets_the_records_that_are_left()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(broker);
        await TieredBroker.SetAsync(scene.Admin, scene.Topic, Compacted);
        foreach (var record in (string[])["a=1", "b=1", "a=2", "c=1", "c=2", "b=2", "b=3", "d=1"])
        {
            await scene.ProduceAsync(record);
        }

        broker.PartitionOf(scene.Topic).Log.EndSegment();
        await scene.ProduceAsync("e=local");
        await TieredBroker.UntilAsync(() => broker.PartitionOf(scene.Topic).View.LocalStartOffset.Value == 8, "a pass");

        var (worker, got) = (await scene.JoinAsync(), "");
        while (!got.EndsWith("local", StringComparison.Ordinal))
        {
            var next = await worker.FetchAsync();
            Assert.NotEmpty(next);
            got += $" {next}";
        }

        Assert.Equal(" a=2 c=2 b=3 d=1 e=local", got);
    }

    /// <returns>The committed records, in their order.</returns>
    private static List<(string Key, string? Value)> WriteTransactions(string servers)
    {
        var writing = new ProducerConfig
        {
            BootstrapServers = servers,
            TransactionalId = "writer",
            CompressionType = CompressionType.Lz4,
            BatchNumMessages = 7,
            RetryBackoffMs = 10,
            LingerMs = 0,
        };
        using var producing = Librdkafka.DestroyAtEnd(
            new ProducerBuilder<string, string?>(writing).SetLogHandler((_, _) => { }).Build(),
            out var producer
        );
        producer.InitTransactions(Patience);
        var random = new Random(1);
        List<(string Key, string? Value)> committed = [];
        for (var transaction = 0; transaction < 6; transaction++)
        {
            (string Key, string? Value)[] records =
            [
                .. Enumerable
                    .Range(0, 100)
                    .Select(i =>
                        (
                            $"key {random.Next(80)}",
                            random.Next(4) == 0 ? null : $"{transaction}/{i} {random.NextInt64()}"
                        )
                    ),
            ];
            producer.BeginTransaction();
            Array.ForEach(records, record => producer.Produce(Topic, new() { Key = record.Key, Value = record.Value }));
            producer.Flush(Patience);
            (transaction % 2 == 1 ? (Action<TimeSpan>)producer.AbortTransaction : producer.CommitTransaction)(Patience);
            committed.AddRange(transaction % 2 == 1 ? [] : records);
        }

        return committed;
    }
}
