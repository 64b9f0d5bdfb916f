using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>A fetch that waits for more bytes than there are: what it holds meanwhile, and what it answers in the end.</summary>
public sealed class WaitingFetchTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const int Batches = 12, BatchBytes = 200_000, MoreThanBatches = 4 << 20, MinuteMs = 60_000;
    private const long ChunkBeingFilled = 512 << 10;

    [Fact]
    public async Task A_waiting_fetch_holds_no_memory_that_producers_need()
    {
        await using var reader = await broker.ConnectAsync();
        await using var writer = await broker.ConnectAsync();
        var topic = await writer.CreateAsync("held");
        await reader.SendAsync(Waiting("held", MoreThanBatches), 12);
        for (var i = 0; i < Batches; i++)
        {
            await writer.AppendAsync("held", FlyMQ.TestKit.Wire.Batches.Of(Value(i)));
        }

        await broker.SettledAsync(topic);
        await Until.TrueAsync(() => Task.FromResult(broker.Tail.MemoryBytes <= ChunkBeingFilled), "the tail's memory given back while a fetch waits");
    }

    [Fact]
    public async Task A_fetch_that_waited_is_answered_with_the_records_in_order()
    {
        await using var reader = await broker.ConnectAsync();
        await using var writer = await broker.ConnectAsync();
        await writer.CreateAsync("read-anew");
        var asked = await reader.SendAsync(Waiting("read-anew", Batches * BatchBytes), 12);
        for (var i = 0; i < Batches; i++)
        {
            await writer.AppendAsync("read-anew", FlyMQ.TestKit.Wire.Batches.Of(Value(i)));
        }

        // The settler may have moved some of them meanwhile. One answer ends where the file ends, and the rest is asked for.
        var read = (await reader.ReceiveAsync<FetchResponse>(asked, 12)).Responses[0].Partitions[0].Values().ToList();
        Assert.NotEmpty(read);
        while (read.Count < Batches)
        {
            read.AddRange((await reader.FetchAsync(Words.Fetch("read-anew", read.Count))).Values());
        }

        Assert.Equal(Enumerable.Range(0, Batches).Select(Value), read);
    }

    [Fact]
    public async Task A_fetch_that_wants_more_than_its_answer_may_hold_does_not_wait_for_it()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("full");
        await client.AppendAsync("full", FlyMQ.TestKit.Wire.Batches.Of("a"));
        await client.AppendAsync("full", FlyMQ.TestKit.Wire.Batches.Of("b"));
        var request = Waiting("full", minBytes: 1000);
        // Room for one of the two: no wait would bring the other.
        request.Topics[0].Partitions[0].PartitionMaxBytes = 100;
        request.MaxBytes = 100;
        Assert.Equal(["a"], (await client.FetchAsync(request)).Values());
    }

    private static string Value(int i) => new((char)('a' + i), BatchBytes);

    private static FetchRequest Waiting(string topic, int minBytes)
    {
        var request = Words.Fetch(topic, 0, maxBytes: 50 << 20, partitionMaxBytes: 50 << 20);
        (request.MinBytes, request.MaxWaitMs) = (minBytes, MinuteMs);
        return request;
    }
}
