using FlyMQ.Broker.Metrics;
using FlyMQ.Coordination.Groups;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>
/// What every node of a cluster knows of all groups. Alerts need it beside the lag, which another node than the
/// coordinator exports. A single node has no such section.
/// </summary>
public sealed class KnownGroupsSection(TimeProvider time) : IMetricsSection
{
    private static readonly MetricFamily Members = new(
        "flymq_cluster_group_members",
        MetricType.Gauge,
        "Members of a group, as its coordinator last told this node",
        "group"
    );
    private static readonly MetricFamily LastCommitAge = new(
        "flymq_cluster_group_last_commit_age_seconds",
        MetricType.Gauge,
        "Time since the last commit that this node was told of",
        "group"
    );
    private static readonly MetricFamily Expiry = new(
        "flymq_cluster_group_offsets_expire_seconds",
        MetricType.Gauge,
        "Time until the first offset of a group without members expires, as this node was told",
        "group"
    );

    public IReadOnlyList<MetricFamily> Families => [Members, LastCommitAge, Expiry];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page = new SparseSink(page);
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        (MetricFamily, Func<GroupFigures, double?>)[] families =
        [
            (Members, group => group.Members),
            (LastCommitAge, group => (nowMs - group.LastCommitMs) / 1000.0),
            (Expiry, group => (group.FirstExpiryMs - nowMs) / 1000.0),
        ];
        foreach (var (family, valueOf) in families)
        {
            page.Begin(family);
            foreach (var group in scrape.KnownGroups)
            {
                if (valueOf(group) is { } value)
                {
                    page.Sample(family, Math.Max(0, value), group.GroupId);
                    await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
                }
            }
        }
    }
}
