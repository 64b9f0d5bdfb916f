using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Mirroring.Control;

/// <summary>What the nodes say of one mirror: each leader of its partitions, and the controller of its last check.</summary>
public sealed class CopiedEnds
{
    private readonly Dictionary<(string, int), CopiedPartition> _partitions = [];

    /// <param name="image">Says who leads. A node that has lost a partition may not know that yet.</param>
    public CopiedEnds(IReadOnlyList<NodeCopies> reports, IReadOnlyList<int> missing, ClusterImage image)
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
        MirrorCluster cluster,
        MirrorImage mirror,
        IReadOnlyList<string>? topics,
        CancellationToken cancellation
    )
    {
        var (reports, missing) = await cluster.Nodes.CopiesAsync(mirror.Name, topics, readsLogs: false, cancellation);
        return new CopiedEnds(reports, missing, cluster.Node.Metadata.Image);
    }

    /// <summary>Also has the leaders read the markers around the savepoint.</summary>
    public static async Task<CopiedEnds> AskWithProducersAsync(
        MirrorCluster cluster,
        MirrorImage mirror,
        CancellationToken cancellation
    )
    {
        var (reports, missing) = await cluster.Nodes.CopiesAsync(
            mirror.Name,
            topics: null,
            readsLogs: true,
            cancellation
        );
        return new CopiedEnds(reports, missing, cluster.Node.Metadata.Image);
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
