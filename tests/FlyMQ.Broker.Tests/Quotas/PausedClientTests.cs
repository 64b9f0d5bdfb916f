using System.Diagnostics;
using System.Net;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Quotas;

/// <summary>Clients that go beyond their quotas, on real connections.</summary>
public sealed class PausedClientTests : IAsyncLifetime
{
    private readonly TestBroker _broker = new();

    public ValueTask InitializeAsync() => _broker.InitializeAsync();

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task A_produce_is_answered_at_once_and_the_next_request_waits()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("orders");
        var produce = Produce("orders", Batches.OfSize(10_000));
        await SetAsync(QuotaKeys.ProducerByteRate, 900);

        var watch = Stopwatch.StartNew();
        var answer = await client.AskAsync(produce, 9);
        Assert.Equal(ErrorCode.None, answer.Responses[0].PartitionResponses[0].ErrorCode);
        Assert.InRange(answer.ThrottleTimeMs, 1000, 1500);
        await client.AskAsync(new MetadataRequest());
        // A timer may fire some milliseconds early.
        Assert.True(watch.ElapsedMilliseconds >= answer.ThrottleTimeMs - 20, $"{watch.ElapsedMilliseconds} ms, and the pause is {answer.ThrottleTimeMs} ms");

        // Others go on meanwhile, and neither the broker nor a quota that is lifted waits for the pause.
        await SetAsync(QuotaKeys.ProducerByteRate, 1);
        Assert.True((await client.AskAsync(produce, 9)).ThrottleTimeMs > 500_000);
        await using var other = await _broker.ConnectAsync();
        Assert.Equal(0, (await other.AskAsync(new MetadataRequest())).ThrottleTimeMs);
    }

    [Fact]
    public async Task A_client_that_goes_during_its_pause_frees_its_place_and_all_that_it_has_sent_is_carried_out()
    {
        await using var observer = await _broker.ConnectAsync();
        await observer.CreateAsync("silent");
        await SetAsync(QuotaKeys.ProducerByteRate, 1);
        await using (var client = await _broker.ConnectAsync())
        {
            for (var i = 0; i < 3; i++)
            {
                await client.SendAsync(Produce("silent", Batches.OfSize(10_000), acks: 0), 9);
            }

            // The beginning of another request.
            await client.SendBytesAsync(new byte[1]);
        }

        await Until.TrueAsync(async () => (await observer.FetchAsync(Fetch("silent", 0))).HighWatermark == 3, "all records of the client that has gone");
        await Until.TrueAsync(() => Task.FromResult(_broker.Broker.ActiveConnections == 1), "its place");
    }

    [Fact]
    public async Task A_fetch_that_is_too_much_brings_no_records_and_those_come_after_the_pause()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("many");
        for (var i = 0; i < 4; i++)
        {
            await client.AppendAsync("many", Batches.OfSize(4000));
        }

        await SetAsync(QuotaKeys.ConsumerByteRate, 1000);
        FetchRequest Of(int sessionId, int epoch, long offset) => new()
        {
            MaxBytes = 1 << 20, SessionId = sessionId, SessionEpoch = epoch,
            Topics = [new() { Topic = "many", Partitions = [new() { Partition = 0, FetchOffset = offset, PartitionMaxBytes = 1 << 20 }] }],
        };

        // As much as the quota allows in ten seconds, and the rest does not fit.
        var first = await client.AskAsync(Of(0, 0, 0), 12);
        Assert.Equal(0, first.ThrottleTimeMs);
        Assert.InRange(first.Responses[0].Partitions[0].Records!.Length, 8000, 10_000);
        var paused = await client.AskAsync(Of(first.SessionId, 1, 2), 12);
        Assert.Equal((first.SessionId, 0), (paused.SessionId, paused.Responses.Count));
        Assert.InRange(paused.ThrottleTimeMs, 4000, 8000);

        await SetAsync(QuotaKeys.ConsumerByteRate, null);
        var rest = await client.AskAsync(Of(first.SessionId, 2, 2), 12);
        Assert.InRange(rest.Responses[0].Partitions[0].Records!.Length, 8000, 10_000);
    }

    [Fact]
    public async Task Topics_beyond_the_quota_are_neither_created_nor_grown_nor_deleted()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("there");
        await SetAsync(QuotaKeys.ControllerMutationRate, 0.001);
        await client.CreateAsync("last");
        foreach (var version in new short[] { 7, 6 })
        {
            // The pause is long, so each question has a connection of its own.
            await using var next = await _broker.ConnectAsync();
            var refused = await next.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = "more", NumPartitions = 1, ReplicationFactor = 1 }] }, version);
            Assert.Equal((ErrorCode.ThrottlingQuotaExceeded, true), (refused.Topics[0].ErrorCode, refused.ThrottleTimeMs > 100_000));
        }

        await using var growing = await _broker.ConnectAsync();
        Assert.Equal(ErrorCode.ThrottlingQuotaExceeded, (await growing.AskAsync(new CreatePartitionsRequest { Topics = [new() { Name = "there", Count = 2 }] })).Results[0].ErrorCode);
        await using var deleting = await _broker.ConnectAsync();
        Assert.Equal(ErrorCode.ThrottlingQuotaExceeded, (await deleting.AskAsync(new DeleteTopicsRequest { Topics = [new() { Name = "there" }] })).Responses[0].ErrorCode);
        Assert.Equal(["last", "there"], _broker.Metadata.Image.Topics.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Metadata_creates_no_topics_beyond_the_quota_and_does_not_pause_its_client()
    {
        await using var client = await _broker.ConnectAsync();
        await client.CreateAsync("there");
        await SetAsync(QuotaKeys.ControllerMutationRate, 0.001);
        async Task<(ErrorCode, int)> AskAsync(string topic)
        {
            var answer = await client.AskAsync(new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = true });
            return (answer.Topics[0].ErrorCode, answer.ThrottleTimeMs);
        }

        // Requests that create nothing cost nothing.
        Assert.Equal((ErrorCode.None, 0), await AskAsync("there"));
        Assert.Equal((ErrorCode.InvalidTopicException, 0), await AskAsync("no name"));
        Assert.Equal((ErrorCode.None, 0), await AskAsync("last"));
        Assert.Equal((ErrorCode.LeaderNotAvailable, 0), await AskAsync("more"));
        Assert.Equal((ErrorCode.None, 0), await AskAsync("last"));
        Assert.Equal(["last", "there"], _broker.Metadata.Image.Topics.Keys.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_address_that_connects_too_often_is_refused_for_a_while()
    {
        Assert.True((await _broker.Metadata.ProposeAsync(new AlterClientQuotas(Guid.NewGuid(), [new QuotaChange(new(null, null, "127.0.0.9"), [(QuotaKeys.ConnectionCreationRate, 1)])]))).IsOk);
        var from = IPAddress.Parse("127.0.0.9");
        for (var i = 0; i < 10; i++)
        {
            await using var client = await Client.ConnectAsync(_broker.Address, from);
            await client.AskAsync(new MetadataRequest());
        }

        await Client.IsRefusedAsync(_broker.Address, from);
        await using var other = await _broker.ConnectAsync();
        await other.AskAsync(new MetadataRequest());
    }

    private async Task SetAsync(string key, double? value) =>
        Assert.True((await _broker.Metadata.ProposeAsync(new AlterClientQuotas(Guid.NewGuid(), [new QuotaChange(new(null, Client.Id, null), [(key, value)])]))).IsOk);
}
