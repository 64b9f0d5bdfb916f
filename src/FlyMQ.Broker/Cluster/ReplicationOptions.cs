using FlyMQ.Metadata.Control;

namespace FlyMQ.Broker.Cluster;

/// <summary>How the nodes of a cluster watch each other and their replicas. A single node uses none of it.</summary>
public sealed record ReplicationOptions
{
    public ControllerOptions Controller { get; init; } = new();

    /// <summary>A follower that is behind for longer leaves the ISR.</summary>
    public long MaxLagMs { get; init; } = 30_000;

    /// <summary>The pace at which replicated logs are read and checked after a start; 0 for no check.</summary>
    public long ScrubBytesPerSecond { get; init; } = 16 << 20;
}
