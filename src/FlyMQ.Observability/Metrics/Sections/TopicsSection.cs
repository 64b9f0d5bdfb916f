using FlyMQ.Broker.Metrics;
using static FlyMQ.Observability.Metrics.MetricFamilies;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>Records, bytes and offsets of topics. Each partition counts on one node.</summary>
public sealed class TopicsSection(int nodeId) : IMetricsSection
{
    public IReadOnlyList<MetricFamily> Families =>
    [
        TopicPartitions, TopicMessages, TopicBytes, TopicOldestOffset, TopicNewestOffset,
    ];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        var topics = scrape.Topics.WithoutFollowers();
        long CountedHere(MeasuredTopic topic) => topic.Image.Partitions.Count(p => PartitionCounts.CountingNode(topics.Image, p) == nodeId);

        page.Begin(TopicPartitions);
        foreach (var topic in topics.Own)
        {
            page.Sample(TopicPartitions, CountedHere(topic), topic.Name);
            await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
        }

        if (topics.HasRolledUp)
        {
            page.Sample(TopicPartitions, topics.RolledUp.Sum(CountedHere), TopicSnapshot.Other);
        }

        await page.ByPartitionAsync(TopicMessages, topics, static p => p.Log.RecordCount, departed: 0, cancellation).ConfigureAwait(false);
        await page.ByPartitionAsync(TopicBytes, topics, static p => p.Log.SizeInBytes, departed: 0, cancellation).ConfigureAwait(false);
        await page.ByPartitionAsync(TopicOldestOffset, topics, static p => p.View.LogStartOffset.Value, departed: null, cancellation).ConfigureAwait(false);
        await page.ByPartitionAsync(TopicNewestOffset, topics, static p => p.View.HighWatermark.Value, departed: null, cancellation).ConfigureAwait(false);
    }
}
