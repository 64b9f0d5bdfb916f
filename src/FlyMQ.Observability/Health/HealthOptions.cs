using FlyMQ.Broker.Network;
using FlyMQ.Broker.Probing;

namespace FlyMQ.Observability.Health;

/// <summary>The health endpoint, and what it judges by.</summary>
public sealed record HealthOptions
{
    public bool Enabled { get; init; } = true;

    public ListenAddress Listen { get; init; } = new("localhost", 9095);

    /// <summary>0: the control group's, else all of the machine's.</summary>
    public int MemoryLimitMb { get; init; }

    public int ProbeIntervalMs { get; init; } = 1000;

    public int SlowDiskMs { get; init; } = 1000;

    public int SilentDiskMs { get; init; } = 3000;

    public int StuckAfterMs { get; init; } = 60_000;

    public CanaryOptions Canary { get; init; } = new();
}
