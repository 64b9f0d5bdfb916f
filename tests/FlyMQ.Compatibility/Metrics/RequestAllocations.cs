using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Metrics;

/// <summary>The managed memory that the whole broker allocates for a request, from the socket to the journal and back.</summary>
[Trait("long", "limits")]
public sealed class RequestAllocations(ITestOutputHelper output)
{
    private const string Topic = "counted";
    private const int Requests = 500, Rounds = 3;

    // One object for each of 590 records would take 14 KB, and a copy of their batch 64 KB.
    private const int MaxBytesOfRequest = 8 << 10;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory, InlineData(1), InlineData(590)]
    public async Task A_produce_and_a_fetch_allocate_little_however_many_records_they_have(int records)
    {
        SuiteEnvironment.OnlyFlyMQ();
        // Health checks allocate by the clock. Without them and without flushes, a slow machine changes little.
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = new Dictionary<string, string> { ["health.enabled"] = "false", ["storage.sync"] = "none" } });
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await RawRequests.CreateAsync(client, Topic, partitions: 1)).Int16());
        var batch = Frames.Batch([.. Enumerable.Range(0, records).Select(i => Enumerable.Repeat((byte)(i + 1), 100).ToArray())]);

        async Task ProduceAsync() => Assert.Equal(0, await RawRequests.ProduceAsync(client, Topic, batch));

        await ProduceAsync();
        var ofFetch = await BytesOfAsync(broker, async () =>
        {
            await client.SendAsync(Frames.FetchFrom(1, Topic, 0, offset: 0), Cancel);
            // The broker sets the leader epoch, which ends at byte 16.
            Assert.True((await client.ReceiveAsync(Cancel)).AsSpan().EndsWith(batch.AsSpan(16)));
        });
        var ofProduce = await BytesOfAsync(broker, ProduceAsync);

        output.WriteLine($"{records} records: {ofProduce:F0} bytes for a produce, {ofFetch:F0} for a fetch.");
        Assert.All([ofProduce, ofFetch], bytes => Assert.InRange(bytes, 1, MaxBytesOfRequest));
    }

    // The least of some rounds, because pools fill in the first one.
    private static async Task<double> BytesOfAsync(BrokerProcess broker, Func<Task> request)
    {
        var least = double.MaxValue;
        for (var round = 0; round < Rounds; round++)
        {
            var before = await AllocatedAsync(broker);
            for (var i = 0; i < Requests; i++)
            {
                await request();
            }

            least = Math.Min(least, (await AllocatedAsync(broker) - before) / Requests);
        }

        return least;
    }

    private static async Task<double> AllocatedAsync(BrokerProcess broker) => (await Scrape.OfAsync(broker.MetricsPort))["flymq_runtime_allocated_bytes_total"];
}
