namespace FlyMQ.Observability.Health;

/// <summary>A serving node's place in its cluster.</summary>
/// <param name="IsCatchingUp">
/// True from the start until the node is in sync for the first time, or its disk is full.
/// </param>
/// <param name="Behind">The partitions with a leader in which this node is not in sync.</param>
/// <param name="Example">One of them with its leader, in words.</param>
/// <param name="NodesAway">Other nodes that are fenced or shut down.</param>
public sealed record ClusterFacts(bool IsCatchingUp, int Behind, string? Example, IReadOnlyList<int> NodesAway)
{
    public bool IsDemoted { get; init; }

    /// <summary>Why some clients cannot reach this node; null if all can.</summary>
    public Problem? Listeners { get; init; }
}
