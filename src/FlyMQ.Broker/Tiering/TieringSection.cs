using FlyMQ.Broker.Metrics;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Tiering;

namespace FlyMQ.Broker.Tiering;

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
        "Bytes that wait for their upload",
        "topic"
    );
    private static readonly MetricFamily LagSeconds = new(
        "flymq_tiering_upload_lag_seconds",
        MetricType.Gauge,
        "Time that the oldest committed record has waited for its upload",
        "topic"
    );
    private static readonly MetricFamily Restoring = new(
        "flymq_tiering_restoring_partitions",
        MetricType.Gauge,
        "Restored partitions that still read objects of their source",
        "topic"
    );
    private static readonly MetricFamily Failures = new(
        "flymq_tiering_failures_total",
        MetricType.Counter,
        "Work with the bucket that has failed",
        "work"
    );
    private static readonly MetricFamily CacheBytes = new(
        "flymq_tiering_cache_bytes",
        MetricType.Gauge,
        "Memory of what readers have downloaded"
    );
    private static readonly MetricFamily BadObjects = new(
        "flymq_tiering_bad_objects_total",
        MetricType.Counter,
        "Failures in which an object of the bucket was missing or damaged"
    );
    private static readonly MetricFamily LostOffsets = new(
        "flymq_tiering_lost_offsets",
        MetricType.Gauge,
        "Offsets of the whole cluster whose objects the bucket lacks"
    );
    private static readonly MetricFamily CatalogAge = new(
        "flymq_tiering_catalog_age_seconds",
        MetricType.Gauge,
        "Age of the newest copy of the metadata in the bucket"
    );
    private static readonly MetricFamily Stranger = new(
        "flymq_tiering_stranger",
        MetricType.Gauge,
        "1 while the catalog of another cluster with this id stops tiering"
    );
    private static readonly MetricFamily MaxLag = new(
        "flymq_tiering_max_lag_seconds",
        MetricType.Gauge,
        "Time after which records of an open segment are uploaded"
    );

    public IReadOnlyList<MetricFamily> Families =>
        [
            RemoteBytes,
            LagBytes,
            LagSeconds,
            Restoring,
            Failures,
            CacheBytes,
            BadObjects,
            LostOffsets,
            CatalogAge,
            Stranger,
            MaxLag,
        ];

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
        await ByTopicAsync(Restoring, logs => logs.Count(log => !log.Pointer.Sources.IsEmpty)).ConfigureAwait(false);
        page.Begin(Failures);
        foreach (var work in Enum.GetValues<TierWork>())
        {
            page.Sample(Failures, tiers.Parts.Events.FailuresOf(work), work.ToString().ToLowerInvariant());
        }

        page.One(CacheBytes, tiers.Cache.Bytes);
        page.One(BadObjects, tiers.Parts.Events.BadObjects);
        page.One(LostOffsets, TierLoss.In(tiers.Parts.Image()).Sum(loss => loss.Offsets));
        var known = tiers.Parts.Image().Tiers;
        if (known is { CatalogAtMs: > 0 })
        {
            var ageMs = tiers.Parts.Time.GetUtcNow().ToUnixTimeMilliseconds() - known.CatalogAtMs;
            page.One(CatalogAge, Math.Max(0, ageMs) / 1000.0);
        }

        page.One(Stranger, known?.Stranger is null ? 0 : 1);
        page.One(MaxLag, tiers.Parts.Options.MaxLagMs / 1000.0);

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
