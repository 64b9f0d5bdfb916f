using FlyMQ.Broker.Requests;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Tests.Dispatch;

public sealed class RequestLatencyTests
{
    [Theory, InlineData(1), InlineData(2), InlineData(100)]
    public void Every_histogram_records_a_request_once(int count)
    {
        var histograms = Enumerable.Range(0, count).Select(_ => new LatencyHistogram()).ToList();
        var latency = new RequestLatency();
        foreach (var histogram in histograms.Concat(histograms))
        {
            latency.Add(histogram);
        }

        latency.Record(TimeSpan.FromSeconds(5));
        // The first call recorded everything. The second one records nothing.
        latency.Record(TimeSpan.FromSeconds(5));
        Assert.All(histograms, h =>
        {
            Assert.Equal(1, h.CopyTo(new long[LatencyBuckets.Default.Count]));
            Assert.Equal(TimeSpan.FromSeconds(5), h.Sum);
        });
    }

    /// <summary>Each partition of a fetch was compared with all topics before it. These would be 25 billion comparisons.</summary>
    [Fact]
    public async Task A_request_about_many_topics_does_not_search_them_for_each_partition()
    {
        var histograms = Enumerable.Range(0, 50_000).Select(_ => new LatencyHistogram()).ToList();
        var latency = new RequestLatency();

        await Task.Run(() => histograms.Concat(Enumerable.Repeat(histograms[^1], 500_000)).ToList().ForEach(histogram => latency.Add(histogram))).WaitAsync(TimeSpan.FromSeconds(30));

        latency.Record(TimeSpan.FromSeconds(5));
        Assert.All(histograms, histogram => Assert.Equal(TimeSpan.FromSeconds(5), histogram.Sum));
    }

    [Fact]
    public void A_request_without_histograms_records_nothing() => new RequestLatency().Record(TimeSpan.FromSeconds(1));

    [Fact]
    public void A_request_about_one_topic_allocates_nothing()
    {
        var histogram = new LatencyHistogram();
        Measure(histogram);
        Assert.Equal(0, Allocations.Of(() => Measure(histogram)));
    }

    private static void Measure(LatencyHistogram histogram)
    {
        var latency = default(RequestLatency);
        latency.Add(histogram);
        latency.Add(histogram);
        latency.Record(TimeSpan.FromMilliseconds(1));
    }
}
