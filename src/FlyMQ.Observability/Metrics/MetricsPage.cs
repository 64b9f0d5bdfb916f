using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;
using FlyMQ.Metadata;
using FlyMQ.Observability.Prometheus;
using FlyMQ.Partitions;

namespace FlyMQ.Observability.Metrics;

/// <summary>
/// The page, made anew for every scrape by walking what lives: topics of the image, their partitions, the coordinator's groups, the log store. Nothing is
/// registered and nothing has to be removed: a series is there as long as what it tells of.
/// </summary>
/// <param name="broker">Null before there is one: then sections see no topics and no groups.</param>
/// <param name="metadata">The image to walk.</param>
/// <param name="sections">The sections of the page, in their order.</param>
/// <param name="maxSeries">The most series of a page.</param>
/// <param name="maxBytes">The most bytes of a page.</param>
public sealed class MetricsPage(
    KafkaBroker? broker, IMetadataQuorum metadata, IReadOnlyList<IMetricsSection> sections, long maxSeries = long.MaxValue, long maxBytes = long.MaxValue)
{
    /// <summary>Every family there is, in the page's order.</summary>
    public IEnumerable<MetricFamily> Families => sections.SelectMany(s => s.Families);

    public async Task WriteAsync(ExpositionWriter page, CancellationToken cancellation)
    {
        await WriteAsync((IMetricSink)page, cancellation).ConfigureAwait(false);
        await page.EndAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>All sections, one after the other.</summary>
    public async Task WriteAsync(IMetricSink sink, CancellationToken cancellation)
    {
        var scrape = (await LookAsync(cancellation).ConfigureAwait(false)) with { Series = new SeriesCount(maxSeries, maxBytes) };
        var bounded = new BoundedSink(sink, scrape.Series);
        foreach (var section in sections)
        {
            await section.WriteAsync(scrape, bounded, cancellation).ConfigureAwait(false);
        }
    }

    private async ValueTask<ScrapeView> LookAsync(CancellationToken cancellation)
    {
        if (broker is null)
        {
            return new ScrapeView(TopicSnapshot.Take(metadata.Image, new PartitionSet()), []);
        }

        var groups = (await broker.GroupsAsync(cancellation).ConfigureAwait(false)).OrderBy(g => g.GroupId, StringComparer.Ordinal).ToList();
        var known = await broker.KnownGroupsAsync(cancellation).ConfigureAwait(false);
        var topics = TopicSnapshot.Take(metadata.Image, broker.Partitions);
        var lags = await broker.LagsAsync(known ?? groups, topics.Image, cancellation).ConfigureAwait(false);
        // There may be millions of offsets, and the lags tell all that the page needs of them.
        return new ScrapeView(topics, [.. groups.Select(static g => g with { Committed = [], Uncommitted = [] })])
        {
            Lags = lags,
            WithStandings = [.. (known ?? groups).Where(static g => g.Standings is not null)],
            OtherGroups = broker.OtherGroups,
            KnownGroups = [.. from g in known ?? [] where !ReferenceEquals(g.Counters, broker.OtherKnownGroups) select g with { Committed = [], Uncommitted = [] }],
            RolledUpKnownGroups = known?.Count(g => ReferenceEquals(g.Counters, broker.OtherKnownGroups)) ?? 0,
        };
    }
}
