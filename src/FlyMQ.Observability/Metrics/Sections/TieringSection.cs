using FlyMQ.Tiering;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The tiered partitions that this node leads, and its work with the bucket. A cluster that has tiered no topic has no series.</summary>
internal sealed class TieringSection(Func<NodeTiers?> tiersOrNull) : IMetricsSection
{
    private static readonly MetricFamily RemoteBytes = new(
        "flymq_tiering_remote_bytes",
        MetricType.Gauge,
        "Bytes of the topic's records in the bucket, in the partitions that this node leads",
        "topic"
    );
    private static readonly MetricFamily LagBytes = new(
        "flymq_tiering_upload_lag_bytes",
        MetricType.Gauge,
        "Bytes of the whole segments that wait for their upload",
        "topic"
    );
    private static readonly MetricFamily LagSeconds = new(
        "flymq_tiering_upload_lag_seconds",
        MetricType.Gauge,
        "Time that the oldest committed record has waited for its upload",
        "topic"
    );
    private static readonly MetricFamily Failures = new(
        "flymq_tiering_failures_total",
        MetricType.Counter,
        "Uploads, downloads, catalogs and sweeps that have failed",
        "work"
    );
    private static readonly MetricFamily CacheBytes = new(
        "flymq_tiering_cache_bytes",
        MetricType.Gauge,
        "Memory of what readers have downloaded"
    );

    public IReadOnlyList<MetricFamily> Families => [RemoteBytes, LagBytes, LagSeconds, Failures, CacheBytes];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        if (tiersOrNull() is not { } tiers)
        {
            return;
        }

        var own = scrape.Topics.Own.Select(topic => topic.Name).ToHashSet(StringComparer.Ordinal);
        var topics = tiers
            .Logs()
            .Where(log => log.Partition.View.IsLeader)
            .GroupBy(log => own.Contains(log.Partition.Topic) ? log.Partition.Topic : TopicSnapshot.Other)
            .OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .ToList();
        await ByTopicAsync(RemoteBytes, logs => logs.Sum(log => log.Pointer.Bytes)).ConfigureAwait(false);
        await ByTopicAsync(LagBytes, logs => logs.Sum(log => log.LagBytes)).ConfigureAwait(false);
        await ByTopicAsync(LagSeconds, logs => logs.Max(log => log.LagMs) / 1000.0).ConfigureAwait(false);
        page.Begin(Failures);
        foreach (var work in Enum.GetValues<TierWork>())
        {
            page.Sample(Failures, tiers.Parts.Events.FailuresOf(work), work.ToString().ToLowerInvariant());
        }

        page.One(CacheBytes, tiers.Cache.Bytes);

        async ValueTask ByTopicAsync(MetricFamily family, Func<IEnumerable<TieredLog>, double> value)
        {
            page.Begin(family);
            foreach (var topic in topics)
            {
                page.Sample(family, value(topic), topic.Key);
                await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
            }
        }
    }
}
