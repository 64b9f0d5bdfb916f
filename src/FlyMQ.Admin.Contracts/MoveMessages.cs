using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>New replicas for a partition.</summary>
/// <param name="To">The nodes, the preferred leader first.</param>
/// <param name="From">If given, the move is refused unless the partition still has these nodes.</param>
/// <param name="Bytes">What has to be copied. A request need not have it.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record PartitionMove(
    string Topic,
    int Partition,
    IReadOnlyList<int> To,
    IReadOnlyList<int>? From = null,
    long Bytes = 0
);

/// <summary>Moves, and their effect on each node.</summary>
/// <param name="Bytes">What has to be copied.</param>
/// <param name="Scarce">The partitions that keep fewer than three replicas, in a cluster with room for three.</param>
public sealed record MovePlan(
    IReadOnlyList<PartitionMove> Moves,
    long Bytes,
    IReadOnlyList<NodeChange> Nodes,
    int Scarce
)
{
    /// <summary>The drained nodes, for <see cref="StartMoves.Cordon"/>. Null for a balance.</summary>
    public IReadOnlyList<int>? Cordon { get; init; }

    /// <summary>The partitions that stay on a drained node, because they have no leader. Null for a balance.</summary>
    public IReadOnlyList<string>? Offline { get; init; }
}

public sealed record NodeChange(int Node, string? Rack, NodeLoad Before, NodeLoad After);

/// <param name="Leaders">The partitions whose preferred leader it is.</param>
public sealed record NodeLoad(int Replicas, int Leaders, long Bytes);

/// <param name="Throttle">The most bytes a second that each node takes in for moves. Null changes no throttle.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record StartMoves(IReadOnlyList<PartitionMove> Moves, long? Throttle = null)
{
    /// <summary>Nodes that get no replicas from now on.</summary>
    // An earlier release refuses a field that it does not know.
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<int>? Cordon { get; init; }
}

/// <param name="Partitions">Those that got new replicas. One that has them, or is getting them, does not count.</param>
public sealed record StartedMoves(bool DryRun, int Partitions);

/// <param name="Throttle">Bytes a second; null lifts the throttle.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ThrottleMoves(long? Throttle);

/// <summary>The moves under way, whoever has started them.</summary>
/// <param name="Bytes">What they copy in all.</param>
/// <param name="WaitingFor">Nodes that are down, and without which a move cannot end.</param>
/// <param name="Moves">Those with the most left to copy, up to the request's limit.</param>
public sealed record MoveProgress(
    int Partitions,
    long Bytes,
    long CopiedBytes,
    long? Throttle,
    IReadOnlyList<int> WaitingFor,
    IReadOnlyList<RunningMove> Moves
)
{
    /// <summary>The moves whose size is unknown. If there are any, <see cref="Bytes"/> is a lower bound.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int UnknownSizes { get; init; }
}

public sealed record RunningMove(
    string Topic,
    int Partition,
    IReadOnlyList<int> Adding,
    IReadOnlyList<int> Removing,
    long Bytes,
    long CopiedBytes
)
{
    /// <summary>True if no replica in sync has told the partition's size.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SizeUnknown { get; init; }
}

/// <summary>Whether clients can go on without a node.</summary>
public sealed record StopVerdict(int Node, bool CanStop, IReadOnlyList<StopObstacle> Reasons);

/// <param name="Reason"><c>quorum</c>, <c>last_copy</c> or <c>min_insync_replicas</c>.</param>
public sealed record StopObstacle(string Reason, string Message);
