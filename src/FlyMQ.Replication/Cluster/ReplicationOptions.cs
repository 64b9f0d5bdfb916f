using FlyMQ.Metadata.Control;

namespace FlyMQ.Replication.Cluster;

/// <summary>How the nodes of a cluster watch each other and their replicas. A single node uses none of it.</summary>
public sealed record ReplicationOptions
{
    public ControllerOptions Controller { get; init; } = new();

    /// <summary>A follower that is behind for longer leaves the ISR.</summary>
    public long MaxLagMs { get; init; } = 30_000;

    /// <summary>The pace at which replicated logs are read and checked after a start; 0 for no check.</summary>
    public long ScrubBytesPerSecond { get; init; } = 16 << 20;

    /// <summary>A copy of a running node's folder is recognised as old after so long.</summary>
    public TimeSpan GenerationInterval { get; init; } = TimeSpan.FromMinutes(1);
}
