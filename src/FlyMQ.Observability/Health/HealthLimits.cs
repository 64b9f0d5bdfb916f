namespace FlyMQ.Observability.Health;

/// <summary>The thresholds of the health checks.</summary>
public sealed record HealthLimits
{
    private static readonly HealthOptions Default = new();

    public int SlowDiskMs { get; init; } = Default.SlowDiskMs;

    /// <summary>A small write that takes so long and is not done says that the disk hangs.</summary>
    public int SilentDiskMs { get; init; } = Default.SilentDiskMs;

    public int StuckAfterMs { get; init; } = Default.StuckAfterMs;

    public int CanaryTimeoutMs { get; init; } = Default.Canary.TimeoutMs;

    /// <summary>Facts older than this say that the monitor itself is stuck: it looks every <see cref="LookIntervalMs"/>.</summary>
    public int StaleAfterMs { get; init; } = 15_000;

    public int LookIntervalMs { get; init; } = 500;

    /// <summary>An item that has waited so long for a thread of the pool says that the pool is starved.</summary>
    public int StarvedPoolMs { get; init; } = 1000;

    /// <summary>Resident memory from which on the memory is degraded.</summary>
    public int HighMemoryPercent { get; init; } = 90;

    /// <summary>A heap gives back memory when it has more than this beside its objects, and more than they take.</summary>
    public int MuchSpareMb { get; init; } = 32;

    /// <summary>The objects of a larger heap are not moved for spare memory: every thread would stand still for too long.</summary>
    public int QuicklyCompactedMb { get; init; } = 256;

    /// <summary>Memory that has been high for so long is given back, where the process has some that nobody uses.</summary>
    public int ReliefAfterMs { get; init; } = 5000;

    /// <summary>How soon again at most: twice as long after each time that gave little, up to <see cref="MaxReliefIntervalMs"/>.</summary>
    public int ReliefIntervalMs { get; init; } = 15_000;

    public int MaxReliefIntervalMs { get; init; } = 600_000;

    public static HealthLimits Of(HealthOptions options) => new()
    {
        SlowDiskMs = options.SlowDiskMs, SilentDiskMs = options.SilentDiskMs, StuckAfterMs = options.StuckAfterMs, CanaryTimeoutMs = options.Canary.TimeoutMs,
    };
}
