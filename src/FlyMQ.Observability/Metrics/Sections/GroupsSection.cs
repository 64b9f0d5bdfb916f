using FlyMQ.Broker;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Metrics;
using static FlyMQ.Observability.Metrics.MetricFamilies;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>Consumer groups.</summary>
public sealed class GroupsSection(KafkaBroker broker) : IMetricsSection
{
    public IReadOnlyList<MetricFamily> Families =>
    [
        GroupMembers, MetricFamilies.GroupLag, GroupRebalances, MetricFamilies.GroupCommits,
    ];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        await page.ByGroupAsync(GroupMembers, scrape, static g => g.Members, static s => s.RolledUpGroups.Sum(g => g.Members), cancellation).ConfigureAwait(false);
        await page.ByGroupPartitionAsync(MetricFamilies.GroupLag, scrape, static l => l.Records, static (a, b) => a + b, cancellation).ConfigureAwait(false);
        await page.ByGroupAsync(GroupRebalances, scrape, static g => g.Rebalances, static s => s.OtherGroups.Rebalances, cancellation).ConfigureAwait(false);
        page.Begin(MetricFamilies.GroupCommits);
        foreach (var group in scrape.OwnGroups)
        {
            WriteCommits(page, group.GroupId, scrape.Topics);
            await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
        }

        if (scrape.RolledUpGroups.Any())
        {
            WriteCommits(page, GroupLabels.Other, scrape.Topics);
        }
    }

    private void WriteCommits(IMetricSink page, string group, TopicSnapshot topics)
    {
        foreach (var (topicId, commits) in broker.CommitsOf(group))
        {
            if (NameOf(topicId, topics) is { } name)
            {
                page.Sample(MetricFamilies.GroupCommits, commits, group, name);
            }
        }
    }

    // The empty id stands for topics that are rolled up, and for pairs of a group and a topic that have found no room.
    private static string? NameOf(Guid topicId, TopicSnapshot topics) => topicId == Guid.Empty ? TopicSnapshot.Other : topics.Image.TopicOrNull(topicId)?.Name;
}
