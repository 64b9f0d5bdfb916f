using FlyMQ.Broker.Metrics;
using FlyMQ.Partitions;
using FlyMQ.Storage.Compaction;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The cleaning of this node's replicas of compacted topics. Other topics have no series.</summary>
public sealed class CleanerSection : IMetricsSection
{
    private static readonly MetricFamily Uncleanable = new(
        "flymq_cleaner_uncleanable_partitions",
        MetricType.Gauge,
        "Compacted logs on this node whose last cleaning has failed"
    );
    private static readonly MetricFamily DirtyRatio = new(
        "flymq_cleaner_dirty_ratio",
        MetricType.Gauge,
        "Share of the cleanable bytes that no pass has covered, in the topic's dirtiest log",
        "topic"
    );
    private static readonly MetricFamily Removed = new(
        "flymq_cleaner_removed_bytes_total",
        MetricType.Counter,
        "Bytes that compaction has removed",
        "topic"
    );
    private static readonly MetricFamily Passes = new(
        "flymq_cleaner_passes_total",
        MetricType.Counter,
        "Passes of the cleaner over the topic's logs",
        "topic"
    );
    private static readonly MetricFamily LastPassEnd = new(
        "flymq_cleaner_last_pass_timestamp_seconds",
        MetricType.Gauge,
        "End of the last pass, in seconds since 1970; 0 before the first",
        "topic"
    );
    private static readonly MetricFamily LastPassDuration = new(
        "flymq_cleaner_last_pass_duration_seconds",
        MetricType.Gauge,
        "Time that the last pass took",
        "topic"
    );

    public IReadOnlyList<MetricFamily> Families =>
        [Uncleanable, DirtyRatio, Removed, Passes, LastPassEnd, LastPassDuration];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        var topics = scrape
            .Topics.Own.Select(topic => (topic.Name, Logs: FiguresOf(topic.Partitions)))
            .Append((Name: TopicSnapshot.Other, Logs: FiguresOf(scrape.Topics.RolledUp.SelectMany(t => t.Partitions))))
            .Where(topic => topic.Logs.Length > 0)
            .ToList();
        page.One(Uncleanable, topics.Sum(topic => topic.Logs.Count(log => log.Failure is not null)));
        if (topics.Count == 0)
        {
            return;
        }

        await ByTopicAsync(DirtyRatio, logs => logs.Max(log => log.DirtyRatio)).ConfigureAwait(false);
        await ByTopicAsync(Removed, logs => logs.Sum(log => log.BytesRemoved)).ConfigureAwait(false);
        await ByTopicAsync(Passes, logs => logs.Sum(log => log.Passes)).ConfigureAwait(false);
        await ByTopicAsync(LastPassEnd, logs => Newest(logs).LastPassEndMs / 1000.0).ConfigureAwait(false);
        await ByTopicAsync(LastPassDuration, logs => Newest(logs).LastPassSeconds).ConfigureAwait(false);

        async ValueTask ByTopicAsync(MetricFamily family, Func<CleaningFigures[], double> value)
        {
            page.Begin(family);
            foreach (var (name, logs) in topics)
            {
                page.Sample(family, value(logs), name);
                await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
            }
        }
    }

    private static CleaningFigures[] FiguresOf(IEnumerable<Partition> partitions) =>
        [.. partitions.Select(partition => partition.Cleaning).OfType<CleaningFigures>()];

    private static CleaningFigures Newest(CleaningFigures[] logs) => logs.MaxBy(log => log.LastPassEndMs)!;
}
