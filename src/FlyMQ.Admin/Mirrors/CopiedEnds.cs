using FlyMQ.Admin.Nodes;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Admin.Mirrors;

/// <summary>What the nodes say of one mirror: each leader of its partitions, and the controller of its last check.</summary>
internal sealed class CopiedEnds
{
    private static readonly TimeSpan ReadingWait = TimeSpan.FromSeconds(20);

    private readonly Dictionary<(string, int), CopiedPartition> _partitions = [];

    /// <param name="image">Says who leads. A node that has lost a partition may not know that yet.</param>
    public CopiedEnds(IReadOnlyList<NodeReport> reports, IReadOnlyList<int> missing, ClusterImage image)
    {
        Missing = missing;
        Check = reports.Select(r => r.Mirror?.Check).OfType<CheckReport>().MinBy(c => c.AgeMs ?? long.MaxValue);
        foreach (var report in reports)
        {
            foreach (var led in report.Mirror?.Partitions ?? [])
            {
                if (image.TopicOrNull(led.Topic)?.PartitionOrNull(led.Partition)?.Leader == report.Node)
                {
                    _partitions[(led.Topic, led.Partition)] = led;
                }
            }
        }
    }

    private CopiedEnds(CopiedEnds other) =>
        (Missing, Check, _partitions) = (other.Missing, other.Check, new(other._partitions));

    /// <summary>Null if no controller has one.</summary>
    public CheckReport? Check { get; }

    public IReadOnlyList<int> Missing { get; }

    /// <param name="topics">Null for all of the mirror's.</param>
    public static async Task<CopiedEnds> AskAsync(
        AdminCluster cluster,
        MirrorImage mirror,
        IReadOnlyList<string>? topics,
        CancellationToken cancellation
    )
    {
        var request = new ReportRequest(ReportKind.Mirror, topics, Mirror: mirror.Name);
        var (reports, missing) = await cluster.ReportsAsync(request, cancellation);
        return new CopiedEnds(reports, missing, cluster.Backend.Parts.Metadata.Image);
    }

    /// <summary>Also has the leaders read the markers around the savepoint.</summary>
    public static async Task<CopiedEnds> AskWithProducersAsync(
        AdminCluster cluster,
        MirrorImage mirror,
        CancellationToken cancellation
    )
    {
        var request = new ReportRequest(ReportKind.MirroredTransactions, Mirror: mirror.Name);
        var (reports, missing) = await cluster.ReportsAsync(request, cancellation, ReadingWait);
        return new CopiedEnds(reports, missing, cluster.Backend.Parts.Metadata.Image);
    }

    /// <summary>The same without what the source's own promotion may withdraw.</summary>
    public CopiedEnds Within(Dictionary<(string Topic, int Partition), SourceSavepoint> savepoints)
    {
        var within = new CopiedEnds(this);
        foreach (var (id, saved) in savepoints)
        {
            if (_partitions.TryGetValue(id, out var led))
            {
                within._partitions[id] = led with
                {
                    Copied = Math.Min(led.Copied, saved.End),
                    Stable = Math.Min(led.Stable, saved.Stable),
                };
            }
        }

        return within;
    }

    /// <summary>Null if its leader has not answered.</summary>
    public CopiedPartition? Of(string topic, int partition) => _partitions.GetValueOrDefault((topic, partition));
}
