using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>What a producer is told of a delay that cannot be honoured.</summary>
public sealed class DelayRefusalTests(ShareBroker broker) : IClassFixture<ShareBroker>
{
    private const long Hour = 3_600_000;

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    public async Task Each_record_at_fault_is_named_with_its_reason_and_nothing_is_stored(CompressionType codec)
    {
        await using var client = await broker.ConnectAsync();
        var (topic, nowMs) = ($"late-{codec}", Batches.NowMs());
        await client.CreateAsync(topic, 1, ("retention.ms", $"{Hour}"));
        string[] records =
        [
            $"last|flymq-deliver-at:{nowMs + Hour}",
            "word|flymq-deliver-at:soon",
            "plain",
            $"beyond|flymq-deliver-at:{nowMs + Hour + 1}",
            "iso|flymq-deliver-at:2999-01-01T00:00:00Z",
        ];

        var answer = await client.ProduceAsync(topic, ShareScene.BatchOf(records, nowMs, codec));

        Assert.Equal(ErrorCode.InvalidRecord, answer.ErrorCode);
        Assert.Equal([1, 3, 4], answer.RecordErrors.Select(error => error.BatchIndex));
        var reasons = answer.RecordErrors.ConvertAll(error => error.BatchIndexErrorMessage);
        Assert.Contains("is no time", reasons[0], StringComparison.Ordinal);
        Assert.Contains($"retention.ms of {Hour}", reasons[1], StringComparison.Ordinal);
        Assert.All(reasons, reason => Assert.Contains(DeliverAt.Forms, reason, StringComparison.Ordinal));
        Assert.Equal(0, await client.AppendAsync(topic, ShareScene.BatchOf(records[..1], nowMs, codec)));
    }

    [Theory]
    [InlineData("cleanup.policy", "delete", 1, false)]
    [InlineData("cleanup.policy", "compact,delete", 1, false)]
    [InlineData("cleanup.policy", "delete", -1, true)]
    [InlineData("cleanup.policy", "compact", 1000, true)]
    [InlineData("retention.ms", "-1", 1000, true)]
    [InlineData("message.timestamp.type", "LogAppendTime", 1, true)]
    [InlineData("message.timestamp.type", "LogAppendTime", 1000, false)]
    public async Task A_delay_is_measured_as_retention_measures_the_record(
        string key,
        string value,
        int dueInHours,
        bool isTaken
    )
    {
        await using var client = await broker.ConnectAsync();
        var (topic, nowMs) = ($"old-{Guid.NewGuid():N}", Batches.NowMs());
        await client.CreateAsync(topic, 1, (key, value));
        var batch = ShareScene.BatchOf([$"k=v|flymq-deliver-at:{nowMs + (dueInHours * Hour)}"], nowMs - (200 * Hour));

        Assert.Equal(
            isTaken ? ErrorCode.None : ErrorCode.InvalidRecord,
            (await client.ProduceAsync(topic, batch)).ErrorCode
        );
    }

    [Fact]
    public async Task A_dead_letter_keeps_a_delay_that_its_own_topic_would_refuse()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.delay.max.ms=0");
        await scene.UseDeadLettersAsync(copies: true, ("retention.ms", $"{Hour}"));
        var job = $"far|flymq-deliver-at:{Batches.NowMs() + (24 * Hour)}";
        await scene.ProduceAsync(job);
        var worker = await scene.JoinAsync();
        Assert.Equal("far", await worker.FetchAsync());

        await worker.AcknowledgeAsync(AcknowledgeType.Reject, 0, 0);

        await Until.TrueAsync(async () => (await scene.LettersAsync()).Any(), "the letter is written");
        Assert.StartsWith(job, Assert.Single(await scene.LettersAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_broker_that_ignores_the_header_refuses_none()
    {
        await using var own = new IgnoringBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);

        await scene.ProduceAsync("word|flymq-deliver-at:soon", "far|flymq-deliver-at:2999-01-01T00:00:00Z");

        Assert.Equal("word far", await (await scene.JoinAsync()).FetchAsync());
    }

    private sealed class IgnoringBroker : ShareBroker
    {
        protected override IReadOnlyDictionary<string, string> StaticConfigs { get; } =
            new Dictionary<string, string> { ["group.share.delay.max.ms"] = "0" };
    }
}
