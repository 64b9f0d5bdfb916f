using FlyMQ.Broker.Metrics;
using FlyMQ.Storage;
using static FlyMQ.Observability.Metrics.MetricFamilies;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>Bytes written and read by partition, and the journal's flushes.</summary>
public sealed class StorageSection(LogStore logs) : IMetricsSection
{
    public IReadOnlyList<MetricFamily> Families =>
    [
        StorageSegments, StorageBytesWritten, StorageBytesRead, StorageSyncLatency,
    ];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        var topics = scrape.Topics;
        var other = topics.OtherTraffic;
        await page.ByPartitionAsync(StorageSegments, topics, static p => p.Log.SegmentCount, departed: 0, cancellation).ConfigureAwait(false);
        await page.ByPartitionAsync(StorageBytesWritten, topics, static p => p.Log.Metrics.BytesWritten, other.DepartedBytesWritten, cancellation).ConfigureAwait(false);
        await page.ByPartitionAsync(StorageBytesRead, topics, static p => p.Log.Metrics.BytesRead, other.DepartedBytesRead, cancellation).ConfigureAwait(false);
        page.Begin(StorageSyncLatency);
        page.Sample(StorageSyncLatency, logs.SyncLatency);
    }
}
