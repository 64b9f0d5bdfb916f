using Confluent.Kafka;
using FlyMQ.Broker.Tests.Sharing;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Wire;
using ErrorCode = FlyMQ.Protocol.ErrorCode;

namespace FlyMQ.Broker.Tests.Tiering;

/// <summary>Clients notice nothing of the seam between the bucket and the disk.</summary>
public sealed class TieredReadTests
{
    private const string Topic = "orders";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_real_client_reads_the_committed_records_of_both_tiers()
    {
        Librdkafka.EnsureLoaded();
        await using var broker = await TieredBroker.StartAsync();
        await using var admin = await broker.ConnectAsync();
        await admin.CreateAsync(Topic, 1, TieredBroker.Tiered);
        var servers = broker.Address.ToString();
        List<string> committed = [];
        var writing = new ProducerConfig
        {
            BootstrapServers = servers,
            TransactionalId = "writer",
            BatchNumMessages = 5,
            RetryBackoffMs = 10,
            LingerMs = 0,
        };
        using var producing = Librdkafka.DestroyAtEnd(
            new ProducerBuilder<Null, string>(writing).SetLogHandler((_, _) => { }).Build(),
            out var producer
        );
        producer.InitTransactions(Patience);
        for (var transaction = 0; transaction < 6; transaction++)
        {
            producer.BeginTransaction();
            string[] values = [.. Enumerable.Range(0, 60).Select(i => $"{transaction}/{i} {new string('x', 40)}")];
            Array.ForEach(values, value => producer.Produce(Topic, new() { Value = value }));
            producer.Flush(Patience);
            (transaction % 2 == 0 ? (Action<TimeSpan>)producer.AbortTransaction : producer.CommitTransaction)(Patience);
            committed.AddRange(transaction % 2 == 0 ? [] : values);
        }

        await TieredBroker.UntilAsync(
            () => broker.PartitionOf(Topic).View is var view && view.LastStableOffset == view.EndOffset,
            "the last marker"
        );
        await broker.TierAsync(admin, Topic);

        var reading = new ConsumerConfig
        {
            BootstrapServers = servers,
            GroupId = "readers",
            EnableAutoCommit = false,
            CheckCrcs = true,
            MaxPartitionFetchBytes = 300,
            FetchWaitMaxMs = 20,
        };
        using var consuming = Librdkafka.DestroyAtEnd(
            new ConsumerBuilder<Ignore, string>(reading).SetLogHandler((_, _) => { }).Build(),
            out var consumer
        );
        consumer.Assign(new TopicPartitionOffset(Topic, 0, Offset.Beginning));
        Assert.Equal(
            [.. committed, "local"],
            Enumerable.Range(0, committed.Count + 1).Select(_ => consumer.Consume(Patience).Message.Value)
        );
        Assert.Contains(broker.Store.Objects.Keys, key => key.EndsWith(".page", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Offsets_are_found_by_time_and_by_kind_in_both_tiers_and_after_a_deletion()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        var (random, laterMs) = (new Random(1), Batches.NowMs() + 600_000);
        long[] times = [.. Enumerable.Range(0, 600).Select(i => 1000L + (10 * i) + random.Next(300))];
        (times[100], times[101], times[400]) = (laterMs + 2, 1, laterMs + 1);
        foreach (var batch in times.Chunk(4))
        {
            await client.AppendAsync(Topic, Batches.At(batch));
        }

        await broker.TierAsync(client, Topic);
        await TieredBroker.UntilAsync(
            () => broker.PartitionOf(Topic).View.Tier!.Bounds.End.Value == 601,
            "the last upload"
        );

        Assert.Equal([601, 0, 100, 600, 600, 601], await KindsAsync());
        await CompareSearchesAsync(start: 0);

        // The new start lies inside a batch, just after its greatest timestamp.
        var deleted = await client.AskAsync(
            new DeleteRecordsRequest
            {
                TimeoutMs = 10_000,
                Topics = [new() { Name = Topic, Partitions = [new() { Offset = 101 }] }],
            }
        );
        Assert.Equal(
            (ErrorCode.None, 101),
            (deleted.Topics[0].Partitions[0].ErrorCode, deleted.Topics[0].Partitions[0].LowWatermark)
        );
        Assert.Equal([601, 101, 400, 600, 600, 601], await KindsAsync());
        await CompareSearchesAsync(start: 101);
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await client.FetchAsync(Words.Fetch(Topic, 100))).ErrorCode);

        async Task<List<long>> KindsAsync()
        {
            List<long> offsets = [];
            for (var kind = -1; kind >= -6; kind--)
            {
                offsets.Add((await client.ListOffsetAsync(Topic, kind)).Offset);
            }

            return offsets;
        }

        async Task CompareSearchesAsync(int start)
        {
            foreach (var timeMs in (long[])[0, 1500, 1990, 2100, 3333, 4999, 9000, laterMs + 2, laterMs + 3])
            {
                var (found, offset) = (
                    await client.ListOffsetAsync(Topic, timeMs),
                    Array.FindIndex(times, start, each => each >= timeMs)
                );
                Assert.Equal(
                    (ErrorCode.None, offset, offset < 0 ? -1 : times[offset]),
                    (found.ErrorCode, found.Offset, found.Timestamp)
                );
            }
        }
    }

    [Fact]
    public async Task Leader_epochs_end_where_they_did_before_their_records_left_the_disk()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        List<int> epochs = [];
        for (var life = 0; life < 3; life++)
        {
            await client.AppendAsync(Topic, Batches.Of("a", "b"));
            epochs.Add(broker.PartitionOf(Topic).View.LeaderEpoch.Value);
            await broker.BeginNewLifeAsync();
            var epoch = broker.Metadata.Image.TopicOrNull(Topic)!.Partitions[0].LeaderEpoch;
            await TieredBroker.UntilAsync(
                () => broker.PartitionOf(Topic).View is { IsLeader: true } view && view.LeaderEpoch == epoch,
                "the new epoch"
            );
        }

        await broker.TierAsync(client, Topic);
        await client.FetchAsync(Words.Fetch(Topic, 5));

        foreach (var (index, epoch) in epochs.Index())
        {
            var asked = new OffsetForLeaderEpochRequest
            {
                Topics =
                [
                    new() { Topic = Topic, Partitions = [new() { CurrentLeaderEpoch = -1, LeaderEpoch = epoch + 1 }] },
                ],
            };
            var end = (await client.AskAsync(asked)).Topics[0].Partitions[0];
            Assert.Equal((epoch, 2 * (index + 1)), (end.LeaderEpoch, end.EndOffset));
        }

        Assert.Equal(epochs[0], (await client.ListOffsetAsync(Topic, -2)).LeaderEpoch);
    }

    [Fact]
    public async Task All_fifty_partitions_of_a_fetch_advance_through_a_small_cache_and_only_one_batch_exceeds_the_limit()
    {
        await using var broker = await TieredBroker.StartAsync(options => options with { CacheBytes = 60_000 });
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(Topic, 50, TieredBroker.Tiered);
        var unread = Enumerable.Range(0, 50).ToDictionary(index => index, index => $"{index}".PadRight(5000));
        foreach (var (index, value) in unread)
        {
            await client.AppendAsync(Topic, Batches.Of(value), index);
        }

        await broker.TierAsync(client, Topic);

        while (unread.Count > 0)
        {
            var request = Words.Fetch(Topic, 0, maxBytes: 1000);
            request.Topics[0].Partitions =
            [
                .. unread.Keys.Select(index => new FetchRequest.FetchPartition
                {
                    Partition = index,
                    PartitionMaxBytes = 1000,
                    CurrentLeaderEpoch = -1,
                }),
            ];
            var answers = (await client.AskAsync(request, 12)).Responses[0].Partitions;
            Assert.All(answers, answer => Assert.Equal(ErrorCode.None, answer.ErrorCode));
            var filled = answers.FindAll(answer => answer.Records!.Length > 0);
            Assert.InRange(filled.Count, 0, 1);
            foreach (var answer in filled)
            {
                Assert.Equal([unread[answer.PartitionIndex]], answer.Values());
                unread.Remove(answer.PartitionIndex);
            }
        }
    }

    [Fact]
    public async Task A_slow_bucket_delays_no_local_partition_and_its_download_outlives_the_fetch()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(Topic, 2, TieredBroker.Tiered);
        await client.AppendAsync(Topic, Batches.Of("old"));
        await broker.TierAsync(client, Topic);
        broker.Store.HoldData();

        var both = Words.Fetch(Topic, 0);
        (both.MaxWaitMs, both.MinBytes) = (60_000, 1);
        both.Topics[0]
            .Partitions.Add(
                new()
                {
                    Partition = 1,
                    PartitionMaxBytes = 1000,
                    CurrentLeaderEpoch = -1,
                }
            );
        var answers = (await client.AskAsync(both, 12)).Responses[0].Partitions;
        Assert.Equal(
            [(ErrorCode.None, ""), (ErrorCode.None, "local")],
            answers.Select(answer => (answer.ErrorCode, string.Concat(answer.Values())))
        );

        both.Topics[0].Partitions.RemoveAt(1);
        var waiting = client.FetchAsync(both);
        broker.Store.ReleaseData();
        Assert.Equal("old", (await waiting).Values()[0]);
    }

    [Fact]
    public async Task A_share_group_gets_tiered_records_and_its_lag_has_their_age()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var scene = await ShareScene.OpenAsync(broker);
        await TieredBroker.SetAsync(scene.Admin, scene.Topic, TieredBroker.Tiered);
        await scene.Admin.AppendAsync(
            scene.Topic,
            ShareScene.BatchOf(["old"], Batches.NowMs() - (long)TimeSpan.FromHours(5.5).TotalMilliseconds)
        );
        await TieredBroker.UntilAsync(() => broker.PointerOf(scene.Topic).End.Value == 1, "the first upload");
        await broker.TierAsync(scene.Admin, scene.Topic);
        await scene.Admin.CommitAsync("behind", scene.Topic, 0);

        Assert.Equal("old", await (await scene.JoinAsync()).FetchAsync(maxRecords: 1));

        var lags = await broker.Broker.LagsAsync(
            await broker.Broker.GroupsAsync(default),
            broker.Metadata.Image,
            default
        );
        var lag = lags.Groups.Single(group => group.Group == "behind").Partitions.Single();
        Assert.Equal((2, 5), (lag.Records, (int)(lag.Seconds!.Value / 3600)));
    }
}
