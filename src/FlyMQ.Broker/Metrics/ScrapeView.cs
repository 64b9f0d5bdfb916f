using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.Metrics;

/// <summary>The topics and groups of one scrape, taken at its beginning, so that every family shows the same ones.</summary>
/// <param name="Groups">By id. Those of a shard that is being loaded are missing.</param>
public sealed record ScrapeView(TopicSnapshot Topics, IReadOnlyList<GroupFigures> Groups)
{
    /// <summary>How far the groups are behind in the partitions that this node leads.</summary>
    public LagSnapshot Lags { get; init; } = LagSnapshot.Empty;

    /// <summary>The cluster's groups that have <see cref="GroupFigures.Standings"/>. Only these still have their offsets.</summary>
    public IReadOnlyList<GroupFigures> WithStandings { get; init; } = [];

    /// <summary>The shared counters of all groups beyond <c>observability.metrics.max_groups</c>, shown as <c>&lt;other&gt;</c>.</summary>
    public GroupCounters OtherGroups { get; init; } = new();

    /// <summary>The groups of a whole cluster that have series of their own on this node. None on a single node.</summary>
    public IReadOnlyList<GroupFigures> KnownGroups { get; init; } = [];

    /// <summary>The number of the cluster's other groups.</summary>
    public int RolledUpKnownGroups { get; init; }

    public ClusterImage Image => Topics.Image;

    /// <summary>Groups with series of their own.</summary>
    public IEnumerable<GroupFigures> OwnGroups => Groups.Where(g => !IsRolledUp(g));

    public IEnumerable<GroupFigures> RolledUpGroups => Groups.Where(IsRolledUp);

    public bool IsRolledUp(GroupFigures group) => ReferenceEquals(group.Counters, OtherGroups);

    /// <summary>Counts the samples of the page against their limit.</summary>
    public SeriesCount Series { get; init; } = new(long.MaxValue);
}
