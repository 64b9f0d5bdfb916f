using System.Globalization;
using FlyMQ.Broker.Metrics;
using FlyMQ.Metadata;
using static FlyMQ.Observability.Metrics.MetricFamilies;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The cluster and its metadata quorum.</summary>
public sealed class ClusterSection(int nodeId, IMetadataQuorum metadata) : IMetricsSection
{
    public IReadOnlyList<MetricFamily> Families =>
    [
        ClusterNodes, ClusterLeader, RaftTerm, RaftCommitIndex, RaftElections,
    ];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page.One(ClusterNodes, scrape.Image.Brokers.Count);
        page.Begin(ClusterLeader);
        // Each node reports only itself, so the sum over all nodes is 1.
        page.Sample(ClusterLeader, metadata.LeaderId == nodeId ? 1 : 0, nodeId.ToString(CultureInfo.InvariantCulture));
        page.One(RaftTerm, metadata.Term);
        page.One(RaftCommitIndex, metadata.CommitIndex);
        page.One(RaftElections, metadata.ElectionsTotal);
        return ValueTask.CompletedTask;
    }
}
