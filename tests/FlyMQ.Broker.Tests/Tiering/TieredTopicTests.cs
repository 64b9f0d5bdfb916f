using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Replication.Local;
using FlyMQ.TestKit.Wire;
using FlyMQ.Tiering;

namespace FlyMQ.Broker.Tests.Tiering;

/// <summary>A tiered topic's keys, its life, and an outage of its bucket.</summary>
public sealed class TieredTopicTests
{
    private const string Topic = "orders";

    [Theory]
    [InlineData("local.retention.ms=5 remote.copy.lag.ms=6", "remote.copy.lag.ms=6 exceeds local.retention.ms=5.")]
    [InlineData(
        "local.retention.bytes=5 remote.copy.lag.bytes=6",
        "remote.copy.lag.bytes=6 exceeds local.retention.bytes=5."
    )]
    [InlineData(
        "retention.ms=1000 local.retention.ms=1001",
        "local.retention.ms=1001 keeps more than retention.ms=1000."
    )]
    [InlineData(
        "retention.bytes=1000 local.retention.bytes=-1",
        "local.retention.bytes=-1 keeps more than retention.bytes=1000."
    )]
    public async Task Keys_that_do_not_go_with_tiering_are_refused_for_a_new_topic_and_for_a_tiered_one(
        string keys,
        string message
    )
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var client = await broker.ConnectAsync();
        (string, string)[] configs = [.. keys.Split(' ').Select(key => (key.Split('=')[0], key.Split('=')[1]))];

        Assert.Equal(
            (ErrorCode.InvalidConfig, message),
            await TryCreateAsync(client, [TieredBroker.Tiered[0], .. configs])
        );
        await client.CreateAsync(Topic, 1, TieredBroker.Tiered[0]);
        Assert.Equal((ErrorCode.InvalidConfig, message), await TieredBroker.SetAsync(client, Topic, configs));
    }

    [Fact]
    public async Task A_broker_without_a_bucket_refuses_tiering_and_starts_nothing_of_it()
    {
        await using var broker = new TestBroker();
        await broker.InitializeAsync();
        await using var client = await broker.ConnectAsync();
        var refusal = (
            ErrorCode.InvalidConfig,
            "Invalid value true for configuration remote.storage.enable: Tiered storage is disabled in the broker"
        );

        Assert.Equal(refusal, await TryCreateAsync(client, TieredBroker.Tiered));
        await client.CreateAsync(Topic);
        Assert.Equal(refusal, await TieredBroker.SetAsync(client, Topic, TieredBroker.Tiered));
        Assert.Null(broker.Tiering.Tiers);
    }

    [Fact]
    public async Task Tiering_is_switched_on_for_a_topic_with_records_and_off_only_with_consent()
    {
        await using var broker = await TieredBroker.StartAsync(options =>
            options with
            {
                TrashMs = 100,
                SweepIntervalMs = 500,
            }
        );
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic);
        await client.AppendAsync(Topic, Batches.Of("old"));

        Assert.Equal(ErrorCode.None, (await TieredBroker.SetAsync(client, Topic, TieredBroker.Tiered)).Error);
        await broker.TierAsync(client, Topic);
        Assert.Equal("old", await FirstValueAsync(client, 0));
        // A start must not apply retention before it knows what the bucket has.
        var configs = new ConfigResolver(TestBroker.NodeId, new Dictionary<string, string>());
        Assert.False(TopicConfigMapping.OfFoundLog(configs, broker.Metadata.Image, new(id, 0)).Delete);

        var (error, message) = await TieredBroker.SetAsync(client, Topic, ("remote.storage.enable", "false"));
        Assert.Equal(ErrorCode.InvalidConfig, error);
        Assert.Contains("remote.log.delete.on.disable=true", message, StringComparison.Ordinal);

        await TieredBroker.SetAsync(
            client,
            Topic,
            ("remote.storage.enable", "false"),
            ("remote.log.delete.on.disable", "true")
        );
        Assert.Equal(1, (await client.ListOffsetAsync(Topic, -2)).Offset);
        Assert.Equal("local", await FirstValueAsync(client, 1));
        await TieredBroker.UntilAsync(() => !broker.ObjectsOf(id).Any(), "the sweep");
    }

    [Fact]
    public async Task Retention_takes_tiered_records_and_without_a_trash_a_deleted_topic_leaves_no_object()
    {
        await using var broker = await TieredBroker.StartAsync(options =>
            options with
            {
                SweepIntervalMs = 500,
                TrashMs = 0,
            }
        );
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        await client.AppendAsync(Topic, Batches.At(1000, 2000));
        await TieredBroker.UntilAsync(() => broker.PointerOf(Topic).End.Value == 2, "the first upload");
        await client.AppendAsync(Topic, Batches.Of("young"));
        await broker.TierAsync(client, Topic);

        await TieredBroker.SetAsync(client, Topic, ("retention.ms", "3600000"));

        await Until.TrueAsync(async () => (await client.ListOffsetAsync(Topic, -2)).Offset == 2, "retention");
        Assert.Equal("young", await FirstValueAsync(client, 2));
        await client.DeleteAsync(Topic);
        await TieredBroker.UntilAsync(() => !broker.ObjectsOf(id).Any(), "the sweep");
    }

    [Fact]
    public async Task A_segment_waits_for_its_upload_until_it_is_old_enough_or_enough_bytes_follow_it()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(
            Topic,
            1,
            TieredBroker.Tiered[0],
            ("retention.ms", "-1"),
            ("remote.copy.lag.ms", "3600000"),
            ("remote.copy.lag.bytes", "5000")
        );
        var hourAgoMs = Batches.NowMs() - 3_601_000;

        await AppendSegmentsAsync(Batches.At(hourAgoMs), Batches.Of("young"), Batches.OfSize(3000), Batches.Of("a"));
        Assert.Equal(1, await NextEndAsync(after: 0));
        await AppendSegmentsAsync(Batches.OfSize(3000));
        Assert.Equal(2, await NextEndAsync(after: 1));
        await TieredBroker.SetAsync(client, Topic, ("remote.copy.lag.bytes", "0"));
        Assert.Equal(5, await NextEndAsync(after: 2));

        async Task AppendSegmentsAsync(params byte[][] batches)
        {
            foreach (var batch in batches)
            {
                broker.PartitionOf(Topic).Log.EndSegment();
                await client.AppendAsync(Topic, batch);
            }
        }

        async Task<long> NextEndAsync(long after)
        {
            await TieredBroker.UntilAsync(() => broker.PointerOf(Topic).End.Value > after, "an upload");
            return broker.PointerOf(Topic).End.Value;
        }
    }

    [Fact]
    public async Task The_upload_lag_counts_the_rest_of_a_segment_that_is_uploaded_in_part()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(Topic, 1, ("remote.storage.enable", "true"));
        await client.AppendAsync(Topic, Batches.Of("a"));
        var (log, tiered) = (broker.PartitionOf(Topic).Log, broker.Tiering.Tiers!.Logs().Single());
        await TieredBroker.UntilAsync(() => tiered.Bounds.End.Value == 1, "the upload");
        Assert.Equal(0, tiered.LagBytes);

        broker.Store.IsAway = true;
        await client.AppendAsync(Topic, Batches.Of("b"));
        await client.AppendAsync(Topic, Batches.Of("c"));

        Assert.Equal(2 * Batches.Of("a").Length, tiered.LagBytes);
        log.EndSegment();
        await TieredBroker.UntilAsync(() => log.TailStartOffset.Value == 3, "the segment");
        Assert.Equal(2 * Batches.Of("a").Length, tiered.LagBytes);
    }

    [Fact]
    public async Task In_an_outage_producers_go_on_files_stay_and_old_reads_get_a_storage_error()
    {
        await using var broker = await TieredBroker.StartAsync();
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(Topic, 1, TieredBroker.Tiered);
        await client.AppendAsync(Topic, Batches.Of("old"));
        await broker.TierAsync(client, Topic);
        var (log, events) = (broker.PartitionOf(Topic).Log, broker.Tiering.Tiers!.Parts.Events);

        Assert.False(events.HasFailed);

        broker.Store.IsAway = true;
        await client.AppendAsync(Topic, Batches.Of("during"));
        log.EndSegment();
        await client.AppendAsync(Topic, Batches.Of("later"));
        await TieredBroker.UntilAsync(() => events.FailuresOf(TierWork.Upload) >= 4, "failed uploads");
        Assert.True(events.HasFailed);

        Assert.Equal("during", await FirstValueAsync(client, 2));
        await Until.TrueAsync(
            async () => await ErrorAtStartAsync() is var error && error != ErrorCode.None,
            "an error"
        );
        Assert.Equal(ErrorCode.KafkaStorageError, (await client.ListOffsetAsync(Topic, 0)).ErrorCode);
        Assert.Equal(0, (await client.ListOffsetAsync(Topic, -2)).Offset);

        broker.Store.IsAway = false;
        await TieredBroker.UntilAsync(() => log.StartOffset.Value == 3, "local retention");
        Assert.Equal(("old", "during"), (await FirstValueAsync(client, 0), await FirstValueAsync(client, 2)));

        async Task<ErrorCode> ErrorAtStartAsync()
        {
            var error = (await client.FetchAsync(Words.Fetch(Topic, 0))).ErrorCode;
            Assert.True(error is ErrorCode.None or ErrorCode.KafkaStorageError, $"{error}");
            return error;
        }
    }

    private static async Task<string> FirstValueAsync(Client client, long offset)
    {
        string[] values = [];
        await Until.TrueAsync(
            async () => (values = (await client.FetchAsync(Words.Fetch(Topic, offset))).Values()).Length > 0,
            "records"
        );
        return values[0];
    }

    private static async Task<(ErrorCode, string?)> TryCreateAsync(Client client, (string Name, string Value)[] configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Topic,
            NumPartitions = 1,
            ReplicationFactor = 1,
            Configs =
            [
                .. configs.Select(c => new CreateTopicsRequest.CreatableTopicConfig { Name = c.Name, Value = c.Value }),
            ],
        };
        var created = (await client.AskAsync(new CreateTopicsRequest { Topics = [topic] })).Topics[0];
        return (created.ErrorCode, created.ErrorMessage);
    }
}
