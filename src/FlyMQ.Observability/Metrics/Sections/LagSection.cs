using FlyMQ.Broker;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Metrics;
using FlyMQ.Records;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The lag of groups in time, how long retention keeps the records that they have not read, and what went wrong with that.</summary>
public sealed class LagSection(KafkaBroker broker) : IMetricsSection
{
    private static readonly MetricFamily
        LagSeconds = new(
            "flymq_consumer_group_lag_seconds", MetricType.Gauge, "Age of the first record that is not committed, 0 when there is none", "group", "topic", "partition"),
        ArrivalLag = new(
            "flymq_consumer_group_arrival_lag_seconds", MetricType.Gauge, "Time since the first record that is not committed arrived at the broker, 0 when there is none", "group", "topic", "partition"),
        Committed = new("flymq_consumer_group_committed_offset", MetricType.Gauge, "The offset that the group has committed", "group", "topic", "partition"),
        Trend = new("flymq_consumer_group_lag_trend", MetricType.Gauge, "Records that the lag grows by in a second, negative while it falls", "group", "topic"),
        CatchUp = new(
            "flymq_consumer_group_catch_up_seconds", MetricType.Gauge, "Time until the slowest partition is read at the present pace, +Inf when its lag does not fall", "group", "topic"),
        Headroom = new(
            "flymq_consumer_group_retention_headroom_seconds", MetricType.Gauge, "Time until retention may delete the first record that is not committed", "group", "topic", "partition"),
        Lost = new("flymq_consumer_group_records_lost_total", MetricType.Counter, "Records that were deleted before the group had committed them", "group", "topic", "partition"),
        BeyondEnd = new(
            "flymq_consumer_group_offset_beyond_end", MetricType.Gauge, "How many records the committed offset lies beyond the end of the partition", "group", "topic", "partition"),
        Pending = new(
            "flymq_consumer_group_lag_pending", MetricType.Gauge, "Partitions of groups whose lag in time is of an earlier scrape or missing, because files were not read in time");

    public IReadOnlyList<MetricFamily> Families => [LagSeconds, ArrivalLag, Committed, Trend, CatchUp, Headroom, Lost, BeyondEnd, Pending];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page = new SparseSink(page);
        // Ages do not add up: of several the one that is worst is told.
        await page.ByGroupPartitionAsync(LagSeconds, scrape, static l => l.Seconds, Math.Max, cancellation).ConfigureAwait(false);
        await page.ByGroupPartitionAsync(ArrivalLag, scrape, static l => l.ArrivalSeconds, Math.Max, cancellation).ConfigureAwait(false);
        await page.ByGroupPartitionAsync(Committed, scrape, static l => l.Committed, together: null, cancellation).ConfigureAwait(false);
        await page.ByGroupTopicAsync(Trend, scrape, static l => l.Trend, static (a, b) => a + b, cancellation).ConfigureAwait(false);
        await page.ByGroupTopicAsync(CatchUp, scrape, static l => l.CatchUpSeconds, Math.Max, cancellation).ConfigureAwait(false);
        await page.ByGroupPartitionAsync(Headroom, scrape, static l => l.HeadroomSeconds, Math.Min, cancellation).ConfigureAwait(false);
        await WriteLostAsync(scrape, page, cancellation).ConfigureAwait(false);
        await page.ByGroupPartitionAsync(BeyondEnd, scrape, static l => l.BeyondEnd, static (a, b) => a + b, cancellation).ConfigureAwait(false);
        page.One(Pending, scrape.Lags.Pending);
    }

    private async ValueTask WriteLostAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        Dictionary<(string Topic, string Partition), long> sums = [];
        page.Begin(Lost);
        foreach (var group in scrape.Lags.Groups.Select(g => g.Group).Where(g => g != GroupLabels.Other).Append(GroupLabels.Other))
        {
            foreach (var (id, records) in broker.LostBy(group))
            {
                if (LabelsOf(id, scrape.Topics) is { } labels)
                {
                    sums[labels] = sums.GetValueOrDefault(labels) + records;
                }
            }

            foreach (var ((topic, partition), records) in sums)
            {
                page.Sample(Lost, records, group, topic, partition);
            }

            sums.Clear();
            await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
        }
    }

    // Null if the topic is gone.
    private static (string Topic, string Partition)? LabelsOf(TopicIdPartition id, TopicSnapshot topics) => id.TopicId == Guid.Empty
        ? (TopicSnapshot.Other, TopicSnapshot.Other)
        : topics.Image.TopicOrNull(id.TopicId) is { } topic ? (topic.Name, topics.PartitionDetail ? PartitionLabels.Of(id.Partition) : TopicSnapshot.AllPartitions) : null;
}
