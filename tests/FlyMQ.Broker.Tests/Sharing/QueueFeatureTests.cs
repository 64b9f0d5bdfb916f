using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>Dead letters, back-off, delays, expiry and order by key, over the wire.</summary>
public sealed class QueueFeatureTests(ShareBroker broker) : IClassFixture<ShareBroker>
{
    private const string Rejected = "Offset rejected by client.";

    [Fact]
    public async Task A_dead_letter_has_its_record_with_its_headers_and_loses_only_a_value_that_is_too_large()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        await scene.UseDeadLettersAsync(copies: true, ("max.message.bytes", "1000"));
        var worker = await scene.JoinAsync();
        var batch = ShareScene.BatchOf(
            ["k=v|trace:1", "ok", $"big={new string('x', 1000)}|trace:2"],
            codec: CompressionType.Lz4
        );
        await scene.Admin.AppendAsync(scene.Topic, batch);
        await worker.FetchAsync();

        await worker.TryAcknowledgeAsync((0, 2, [(sbyte)Reject, (sbyte)Accept, (sbyte)Reject]));

        await scene.UntilProgressAsync(3, 0);
        Assert.Equal(
            ["k=v|trace:1" + scene.Letter(0, 1, Rejected), "big=|trace:2" + scene.Letter(2, 1, Rejected)],
            await scene.LettersAsync()
        );
    }

    [Fact]
    public async Task A_letter_waits_for_its_topic_and_outlives_its_leader()
    {
        await using var own = new ShareBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await scene.Admin.CreateAsync("dlq.unwilling");
        await scene.SetAsync("errors.deadletterqueue.topic.name=dlq.unwilling");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a", "b");
        await worker.FetchAsync(maxRecords: 1);
        await worker.AcknowledgeAsync(Reject, 0);
        var before = own.Sharing.Shares.All.Single();

        await own.BeginNewLifeAsync();
        await Until.TrueAsync(
            () => Task.FromResult(before.HasEnded && before.Partition.View.IsLeader),
            "the next leader"
        );
        Assert.Equal("b", await worker.FetchAsync());
        Assert.Equal((0, 2), await scene.ProgressAsync());
        await scene.UseDeadLettersAsync(copies: false);

        await scene.UntilProgressAsync(1, 1);
        Assert.EndsWith(
            scene.Letter(0, 1, Rejected),
            Assert.Single(await scene.LettersAsync()),
            StringComparison.Ordinal
        );
        Assert.Equal(0, (await scene.Admin.ListOffsetAsync("dlq.unwilling", -1)).Offset);
    }

    [Fact]
    public async Task Others_pass_a_record_during_its_back_off()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.retry.backoff.ms=60");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a");
        await worker.FetchAsync();
        foreach (var (waitMs, expected) in ((int, string)[])[(60, "a#2"), (120, "a#3")])
        {
            var releasedMs = Batches.NowMs();
            await worker.AcknowledgeAsync(Release, 0);
            Assert.Equal(expected, await worker.FetchAsync());
            Assert.InRange(Batches.NowMs(), releasedMs + waitMs, long.MaxValue);
        }

        await scene.SetAsync("share.retry.backoff.ms=300000");
        await worker.AcknowledgeAsync(Release, 0);
        await scene.ProduceAsync("b");
        Assert.Equal("b", await worker.FetchAsync());
    }

    [Fact]
    public async Task A_header_delays_its_record_and_is_no_lag_meanwhile()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.delay.max.ms=3600000");
        var worker = await scene.JoinAsync();
        var (nowMs, never) = (Batches.NowMs(), $"|flymq-deliver-at:{Batches.NowMs() + 86_400_000}");
        string[] records =
        [
            $"far{never}",
            "plain",
            $"last{never}|flymq-deliver-at:1000000000000",
            "zero|flymq-deliver-at:0",
        ];
        await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf(records, codec: CompressionType.Zstd));
        await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf([$"cut{never}"], nowMs - 3_600_000));

        Assert.Equal("plain last zero cut", await worker.FetchAsync());
        await worker.AcknowledgeAsync(Accept, 1, 4);
        Assert.Equal((0, 0), await LagOfAsync(scene));
        Assert.Equal((0, 1), await scene.ProgressAsync());

        var dueMs = Batches.NowMs() + 100;
        await scene.ProduceAsync($"soon|flymq-deliver-at:{dueMs}");
        Assert.Equal("soon", await worker.FetchAsync());
        Assert.InRange(Batches.NowMs(), dueMs, long.MaxValue);
    }

    [Fact]
    public async Task The_lag_in_seconds_is_that_of_the_oldest_record_counted_from_its_due_time()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.delay.max.ms=36000000");
        var worker = await scene.JoinAsync();
        var nowMs = Batches.NowMs();
        await scene.Admin.AppendAsync(
            scene.Topic,
            ShareScene.BatchOf([$"late|flymq-deliver-at:{nowMs - 3_600_000}"], nowMs - 18_000_000)
        );
        await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf(["stuck"], nowMs - 7_200_000));
        await scene.ProduceAsync("quick");
        Assert.Equal("late stuck quick", await worker.FetchAsync());

        await worker.AcknowledgeAsync(Accept, 2);
        Assert.Equal((2, 2), await LagOfAsync(scene));
        await worker.AcknowledgeAsync(Accept, 1);
        Assert.Equal((1, 1), await LagOfAsync(scene));
    }

    [Fact]
    public async Task A_delayed_record_joins_the_lag_while_no_worker_runs()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.retry.backoff.ms=200");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a");
        await worker.FetchAsync();
        await worker.AcknowledgeAsync(Release, 0);
        await worker.CloseAsync();

        await Until.TrueAsync(async () => await LagOfAsync(scene) == (1, 0), "the record is due");
    }

    [Fact]
    public async Task A_node_without_memory_delivers_late_and_loses_nothing()
    {
        await using var own = new ShareBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        var worker = await scene.JoinAsync();
        var memory = own.Sharing.Parts.Memory;
        memory.Change(memory.Limit * 3 / 2, payer: "");
        await scene.ProduceAsync([.. Enumerable.Range(0, 300).Select(n => $"{n}")]);

        Assert.Equal(string.Join(' ', Enumerable.Range(0, 256)), await worker.FetchAsync(isExact: false));
        await worker.GetsNothingAsync();
        await worker.AcknowledgeAsync(Accept, 0);
        Assert.Equal("256", await worker.FetchAsync());
    }

    [Fact]
    public async Task A_full_window_reads_no_further()
    {
        await using var scene = await ShareScene.OpenAsync(
            broker,
            "share.order=key",
            "share.partition.max.waiting.records=100"
        );
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync([.. Enumerable.Range(0, 101).Select(n => $"hot={n}"), "cold=0"]);

        Assert.Equal("hot=0", await worker.FetchAsync());
        await worker.GetsNothingAsync();
        await worker.AcknowledgeAsync(Accept, 0);
        Assert.Equal(["hot=1", "cold=0"], [await worker.FetchAsync(maxRecords: 1), await worker.FetchAsync()]);
    }

    [Fact]
    public async Task A_key_waits_for_its_predecessor_and_others_pass()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.order=key");
        var (first, second) = (await scene.JoinAsync(), await scene.JoinAsync());
        await scene.ProduceAsync("a=1", "a=2", "b=1", "none", "none");

        Assert.Equal("a=1 b=1 none none", await first.FetchAsync());
        await second.GetsNothingAsync();
        await first.AcknowledgeAsync(Release, 0);
        Assert.Equal("a=1#2", await second.FetchAsync());
        var waiting = first.FetchAsync();
        await second.AcknowledgeAsync(Reject, 0);
        Assert.Equal("a=2", await waiting);
    }

    [Fact]
    public async Task Order_that_is_turned_on_holds_for_records_that_were_read_before()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a=1", "a=2", "b=1");
        await worker.FetchAsync();

        await scene.SetAsync("share.order=key");
        await worker.AcknowledgeAsync(Release, 1, 2);
        Assert.Equal("b=1#2", await worker.FetchAsync());

        await scene.SetAsync("share.order=none");
        Assert.Equal("a=2#2", await worker.FetchAsync());
    }

    [Fact]
    public async Task An_expired_record_dies_undelivered_and_a_redrive_brings_it_back()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.record.ttl.ms=600000");
        await scene.UseDeadLettersAsync(copies: false);
        var worker = await scene.JoinAsync();
        await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf(["stale"], Batches.NowMs() - 600_000));
        await scene.ProduceAsync("fresh");

        Assert.Equal("fresh", await worker.FetchAsync());
        await scene.UntilProgressAsync(1, 1);
        Assert.Equal([scene.Letter(0, 0, "Record expired.")], await scene.LettersAsync());

        var letters = new LetterList(default, 0, 3, [(0, 0), (1, 1), (2, -1)]) { Listed = [0] };
        var redrive = new RedriveShare(new ShareKey(scene.Group, new TopicIdPartition(scene.TopicId, 0)), letters);
        var redriven = await broker.Sharing.Leaders.RedriveAsync(redrive, default);
        Assert.Equal(ErrorCode.None, redriven.Error);
        Assert.Equal([RedriveOutcome.Redriven, RedriveOutcome.Unfinished, RedriveOutcome.Deleted], redriven.Outcomes);
        Assert.Equal("stale", await worker.FetchAsync());
    }

    /// <summary>The lag of the metrics.</summary>
    private async Task<(long Records, int Hours)> LagOfAsync(ShareScene scene)
    {
        var lags = await broker.Broker.LagsAsync(
            await broker.Broker.GroupsAsync(default),
            broker.Metadata.Image,
            default
        );
        var lag = lags.Groups.Single(group => group.Group == scene.Group).Partitions.Single();
        return lag.Seconds is { } seconds ? (lag.Records, (int)(seconds / 3600)) : await LagOfAsync(scene);
    }
}
