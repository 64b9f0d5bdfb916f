using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Records;

namespace FlyMQ.Broker.Positions;

/// <summary>
/// What a coordinator tells all nodes of one group. The members are those of <see cref="GroupFigures"/>.
/// </summary>
public sealed record GroupPosition(
    string GroupId,
    GroupState State,
    int Members,
    long? LastCommitMs,
    long? FirstExpiryMs,
    IReadOnlyList<CommittedFigure> Committed,
    IReadOnlyList<(string Topic, int Partition)> Uncommitted,
    IReadOnlyList<AssignedPartition> Assigned
)
{
    /// <summary>An assigned partition also has its entry among the owners of fetches.</summary>
    private const int GroupBytes = 500,
        OffsetBytes = 40,
        AssignedBytes = 200,
        TextBytes = 24;

    public IReadOnlyDictionary<TopicIdPartition, OldestRecords>? Oldest { get; init; }

    public IReadOnlyDictionary<TopicIdPartition, QueueStanding>? Standings { get; init; }

    public static GroupPosition Of(GroupFigures group, IReadOnlyList<AssignedPartition> assigned) =>
        new(
            group.GroupId,
            group.State,
            group.Members,
            group.LastCommitMs,
            group.FirstExpiryMs,
            group.Committed,
            group.Uncommitted,
            assigned
        )
        {
            Oldest = group.Oldest,
            Standings = group.Standings,
        };

    /// <summary>The names of topics, clients and hosts, each once.</summary>
    public IEnumerable<string> Names() =>
        Committed
            .Select(offset => offset.Topic)
            .Concat(Uncommitted.Select(partition => partition.Topic))
            .Concat(Assigned.SelectMany(one => (string[])[one.Topic, one.ClientId, one.ClientHost]))
            .Distinct(StringComparer.Ordinal);

    /// <summary>About the memory that a node needs to keep it.</summary>
    public long Bytes() =>
        GroupBytes
        + ((long)OffsetBytes * (Committed.Count + Uncommitted.Count + (4 * Oldest?.Count ?? 0)))
        + ((long)AssignedBytes * Assigned.Count)
        + Names().Append(GroupId).Sum(name => TextBytes + (sizeof(char) * (long)name.Length));
}
