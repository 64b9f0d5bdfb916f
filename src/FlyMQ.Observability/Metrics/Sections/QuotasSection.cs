using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>How long clients had to pause for their quotas.</summary>
public sealed class QuotasSection(KafkaBroker broker) : IMetricsSection
{
    private static readonly MetricFamily Paused = new("flymq_quota_pause_seconds_total", MetricType.Counter, "Time that clients had to pause because they went beyond a quota", "quota");

    public IReadOnlyList<MetricFamily> Families => [Paused];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page.Begin(Paused);
        foreach (var (quota, paused) in broker.PausedByQuota)
        {
            page.Sample(Paused, paused.TotalSeconds, quota);
        }

        return ValueTask.CompletedTask;
    }
}
