namespace FlyMQ.Coordination.Groups.Share;

/// <summary>The broker's settings of share groups (KIP-932).</summary>
public sealed record ShareGroupOptions
{
    public LimitedSetting HeartbeatIntervalMs { get; init; } = new(5000, Min: 5000, Max: 15_000);

    public LimitedSetting SessionTimeoutMs { get; init; } = new(45_000, Min: 45_000, Max: 60_000);

    public LimitedSetting LockDurationMs { get; init; } = new(30_000, Min: 15_000, Max: 60_000);

    public LimitedSetting DeliveryLimit { get; init; } = new(5, Min: 2, Max: 10);

    public LimitedSetting MaxLocks { get; init; } = new(2000, Min: 100, Max: 4000);

    public int MaxSize { get; init; } = 200;

    /// <summary>The most share sessions of a node.</summary>
    public int MaxSessions { get; init; } = 2000;
}

/// <summary>A setting that a group may replace with a value of its own, within limits.</summary>
public readonly record struct LimitedSetting(int Value, int Min, int Max);
