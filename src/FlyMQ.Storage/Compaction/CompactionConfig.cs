namespace FlyMQ.Storage.Compaction;

/// <summary>The settings of a topic whose logs keep only the last record of each key.</summary>
public sealed record CompactionConfig
{
    /// <summary><c>min.cleanable.dirty.ratio</c>.</summary>
    public double MinDirtyRatio { get; init; } = 0.5;

    /// <summary><c>min.compaction.lag.ms</c>.</summary>
    public long MinLagMs { get; init; }

    /// <summary><c>max.compaction.lag.ms</c>.</summary>
    public long MaxLagMs { get; init; } = long.MaxValue;

    /// <summary><c>delete.retention.ms</c>.</summary>
    public long DeleteRetentionMs { get; init; } = 86_400_000;
}
