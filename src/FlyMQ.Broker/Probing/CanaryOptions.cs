namespace FlyMQ.Broker.Probing;

/// <summary>The settings of the <see cref="Canary"/> (the keys <c>health.canary_…</c>).</summary>
public sealed record CanaryOptions
{
    public bool Enabled { get; init; } = true;

    /// <summary>The time from the end of one round to the next, and from the start to the first.</summary>
    public int IntervalMs { get; init; } = 5000;

    /// <summary>The time after which a round counts as failed, and an attempt is given up.</summary>
    public int TimeoutMs { get; init; } = 15_000;

    /// <summary>The size of a segment of its log. Retention keeps only the last one.</summary>
    public int SegmentBytes { get; init; } = 1 << 20;
}
