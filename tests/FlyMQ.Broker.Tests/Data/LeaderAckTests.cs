using FlyMQ.Protocol;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>A client produces with acks=1. The broker flushes only when the test says so.</summary>
public sealed class LeaderAckTests(ProduceTimeoutTests.StillBroker broker) : IClassFixture<ProduceTimeoutTests.StillBroker>
{
    /// <summary>Six of eight kills took acknowledged records, and none did at Kafka.</summary>
    [Fact]
    public async Task The_answer_waits_until_the_journal_has_written_the_batch()
    {
        await using Client client = await broker.ConnectAsync(), other = await broker.ConnectAsync();
        var id = await client.CreateAsync("orders");

        var producing = client.ProduceAsync("orders", Batches.Of("a"), acks: 1);
        await Until.TrueAsync(() => Task.FromResult(broker.EndOffsetOf(id) == 1), "the append");
        // An answer that did not wait would be here after a request of another client that takes longer.
        await other.CreateAsync("other");
        Assert.False(producing.IsCompleted);
        broker.Flush();

        var answer = await producing;
        Assert.Equal((ErrorCode.None, 0), (answer.ErrorCode, answer.BaseOffset));
        Assert.Equal(1, (await other.AskAsync(Fetch("orders", 0), 12)).Responses[0].Partitions[0].HighWatermark);
    }
}
