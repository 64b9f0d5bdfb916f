using FlyMQ.Broker.Tests.Running;
using FlyMQ.TestKit.Wire;
using static FlyMQ.TestKit.Wire.Words;

namespace FlyMQ.Broker.Tests.Network;

public sealed class WaitingRequestTests(TestBroker broker) : IClassFixture<TestBroker>
{
    // A fetch may wait for days. The frames of several would add up past network.request_memory_bytes.
    [Fact]
    public async Task Large_fetch_that_waits_has_given_back_the_memory_of_its_frame()
    {
        await using var client = await broker.ConnectAsync();
        await using var producer = await broker.ConnectAsync();
        await client.CreateAsync("awaited");
        var request = Fetch("awaited", 0);
        (request.MinBytes, request.MaxWaitMs) = (1, 600_000);
        request.Topics[0].Partitions = [.. Enumerable.Repeat(request.Topics[0].Partitions[0], 50_000)];

        var fetching = client.FetchAsync(request);
        await Until.TrueAsync(() => Task.FromResult(broker.Load is { RequestsInFlight: 1, RequestMemoryBytes: 0 }), "a fetch that waits without its frame");
        Assert.False(fetching.IsCompleted);
        await producer.AppendAsync("awaited", Batches.Of("a"));
        Assert.Equal(["a"], (await fetching).Values());
    }
}
