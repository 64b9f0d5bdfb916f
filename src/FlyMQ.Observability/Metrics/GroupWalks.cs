using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Metrics;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;

namespace FlyMQ.Observability.Metrics;

/// <summary>Walks over the groups of a scrape.</summary>
internal static class GroupWalks
{
    /// <summary>One sample for each group, and one for those that are rolled up.</summary>
    /// <param name="page">The page that is written.</param>
    /// <param name="family">Labelled by group alone.</param>
    /// <param name="scrape">The groups.</param>
    /// <param name="value">Returns a group's value; null when the group has none.</param>
    /// <param name="rolledUp">Returns the value of all groups that are counted together; null when they have none.</param>
    /// <param name="cancellation">The reader is gone.</param>
    public static async ValueTask ByGroupAsync(
        this IMetricSink page, MetricFamily family, ScrapeView scrape, Func<GroupFigures, double?> value, Func<ScrapeView, double?> rolledUp, CancellationToken cancellation)
    {
        page.Begin(family);
        foreach (var group in scrape.OwnGroups)
        {
            if (value(group) is { } sample)
            {
                page.Sample(family, sample, group.GroupId);
                await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
            }
        }

        if (scrape.RolledUpGroups.Any() && rolledUp(scrape) is { } other)
        {
            page.Sample(family, other, GroupLabels.Other);
        }
    }

    /// <summary>One sample for each partition that a group has committed in; where the topic or its partitions are rolled up, their values are put together.</summary>
    /// <param name="page">The page that is written.</param>
    /// <param name="family">Labelled by group, topic and partition.</param>
    /// <param name="scrape">The groups.</param>
    /// <param name="value">Returns the value of a group's partition; null when it has none.</param>
    /// <param name="together">Puts two into one. Without it, partitions that are rolled up have no sample.</param>
    /// <param name="cancellation">The reader is gone.</param>
    public static async ValueTask ByGroupPartitionAsync(
        this IMetricSink page, MetricFamily family, ScrapeView scrape, Func<PartitionLag, double?> value, Func<double, double, double>? together, CancellationToken cancellation)
    {
        var detail = scrape.Topics.PartitionDetail;
        Dictionary<(string Topic, string Partition), double> several = [];
        page.Begin(family);
        foreach (var (group, partitions, _) in scrape.Lags.Groups)
        {
            foreach (var lag in partitions)
            {
                if (value(lag) is not { } sample)
                {
                    continue;
                }

                var labels = LabelsOf(lag.Partition, scrape.Topics);
                if (detail && labels.Topic != TopicSnapshot.Other)
                {
                    page.Sample(family, sample, group, labels.Topic, labels.Partition);
                }
                else if (together is not null)
                {
                    several[labels] = several.TryGetValue(labels, out var before) ? together(before, sample) : sample;
                }
            }

            foreach (var ((topic, partition), sample) in several)
            {
                page.Sample(family, sample, group, topic, partition);
            }

            several.Clear();
            await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>One sample for each topic that a group reads, from the partitions that have a value. Groups that are counted together have none.</summary>
    /// <inheritdoc cref="ByGroupPartitionAsync"/>
    public static async ValueTask ByGroupTopicAsync(
        this IMetricSink page, MetricFamily family, ScrapeView scrape, Func<PartitionLag, double?> value, Func<double, double, double> together, CancellationToken cancellation)
    {
        Dictionary<string, double> topics = [];
        page.Begin(family);
        foreach (var (group, partitions, _) in scrape.Lags.Groups.Where(g => g.Group != GroupLabels.Other))
        {
            foreach (var lag in partitions)
            {
                if (value(lag) is { } sample)
                {
                    var topic = LabelsOf(lag.Partition, scrape.Topics).Topic;
                    topics[topic] = topics.TryGetValue(topic, out var before) ? together(before, sample) : sample;
                }
            }

            foreach (var (topic, sample) in topics)
            {
                page.Sample(family, sample, group, topic);
            }

            topics.Clear();
            await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
        }
    }

    private static (string Topic, string Partition) LabelsOf(Partition partition, TopicSnapshot topics) =>
        ReferenceEquals(partition.Traffic, topics.OtherTraffic) ? (TopicSnapshot.Other, TopicSnapshot.Other)
        : (partition.Topic, topics.PartitionDetail ? PartitionLabels.Of(partition.Id.Partition) : TopicSnapshot.AllPartitions);
}
