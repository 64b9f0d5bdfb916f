using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;

namespace FlyMQ.Compatibility.Limits;

/// <summary>The memory of a broker that does little but answer its monitoring.</summary>
[Trait("long", "limits")]
public sealed class LightLoad
{
    private const string Allocated = "flymq_runtime_allocated_bytes_total", Collections = "flymq_runtime_gc_collections_total";

    /// <summary>An idle broker grew from 42 to 66 MiB in three minutes, because the runtime let that much garbage gather.</summary>
    [Fact]
    public async Task Garbage_is_collected_every_few_MiB()
    {
        const int garbageBytes = 48 << 20, mostBytesPerCollection = 8 << 20, mostScrapes = 50_000;
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync();
        var first = await Scrape.OfAsync(broker.MetricsPort);

        var last = first;
        for (var scrapes = 0; scrapes < mostScrapes && last[Allocated] - first[Allocated] < garbageBytes; scrapes++)
        {
            last = await Scrape.OfAsync(broker.MetricsPort);
        }

        Assert.InRange(last.Sum(Collections, _ => true) - first.Sum(Collections, _ => true), garbageBytes / mostBytesPerCollection, double.MaxValue);
    }
}
