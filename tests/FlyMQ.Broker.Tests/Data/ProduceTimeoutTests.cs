using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Time.Testing;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>A client produces to many partitions, and the disk takes none of it.</summary>
public sealed class ProduceTimeoutTests(ProduceTimeoutTests.StillBroker broker) : IClassFixture<ProduceTimeoutTests.StillBroker>
{
    private const int Partitions = 40, TimeoutMs = 120_000;

    [Fact]
    public async Task Partitions_of_one_request_share_its_timeout()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("still", Partitions);
        var request = Produce("still", Batches.Of("a"));
        request.TimeoutMs = TimeoutMs;
        request.TopicData[0].PartitionData = [.. Enumerable.Range(0, Partitions).Select(i => new ProduceRequest.PartitionProduceData { Index = i, Records = request.TopicData[0].PartitionData[0].Records })];
        var asking = client.AskAsync(request, 12);
        var timeouts = 0;
        do
        {
            // The first may pass before the broker waits.
            timeouts++;
            broker.Clock.Advance(TimeSpan.FromMilliseconds(TimeoutMs + 1));
        }
        while (await Task.WhenAny(asking, Task.Delay(200, TestContext.Current.CancellationToken)) != asking);

        Assert.All((await asking).Responses[0].PartitionResponses, p => Assert.Equal(ErrorCode.RequestTimedOut, p.ErrorCode));
        Assert.InRange(timeouts, 1, Partitions / 2);
    }

    /// <summary>After REQUEST_TIMED_OUT for a stored batch, kafkajs gave its sequence to another record. That one was acknowledged as a duplicate, and lost.</summary>
    [Fact]
    public async Task A_produce_waits_for_a_slow_disk_longer_than_its_timeout()
    {
        await using var client = await broker.ConnectAsync();
        var id = await client.CreateAsync("slow");
        var asking = client.ProduceAsync("slow", Batches.Of("a"));
        await Until.TrueAsync(() => Task.FromResult(broker.EndOffsetOf(id) == 1), "the append");

        broker.Clock.Advance(TimeSpan.FromSeconds(61));
        broker.Flush();

        Assert.Equal((ErrorCode.None, 0), ((await asking).ErrorCode, (await asking).BaseOffset));
    }

    /// <summary>They took one turn for the whole wait, so each needed a flush of its own.</summary>
    [Fact]
    public async Task Produces_to_thousands_of_partitions_wait_for_the_same_flush()
    {
        await using Client first = await broker.ConnectAsync(), second = await broker.ConnectAsync();
        var id = await first.CreateAsync("wide");
        foreach (var client in (Client[])[first, second])
        {
            var request = Produce("wide", Batches.Of("a"));
            request.TopicData[0].PartitionData.AddRange(Enumerable.Range(1, 2000).Select(i => new ProduceRequest.PartitionProduceData { Index = i }));
            await client.SendAsync(request, 12);
        }

        await Until.TrueAsync(() => Task.FromResult(broker.EndOffsetOf(id) == 2), "the records of both clients");
        broker.Flush();
    }

    public sealed class StillBroker : TestBroker
    {
        internal FakeTimeProvider Clock { get; } = new(DateTimeOffset.UtcNow);

        protected override bool Flushes => false;

        private protected override NodeContext Change(NodeContext node) => node with { Time = Clock };
    }
}
