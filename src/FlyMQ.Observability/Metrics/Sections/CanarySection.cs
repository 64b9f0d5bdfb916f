using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The time that the broker takes to serve itself.</summary>
public sealed class CanarySection(KafkaBroker broker) : IMetricsSection
{
    private static readonly MetricFamily Seconds = new(
        "flymq_canary_seconds", MetricType.Gauge, "How long the broker took to write a record to itself and read it back, or how long the round under way has taken if that is longer");

    public IReadOnlyList<MetricFamily> Families => [Seconds];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        if (broker.Canary is { } canary)
        {
            page.One(Seconds, canary.Duration.TotalSeconds);
        }

        return ValueTask.CompletedTask;
    }
}
