namespace FlyMQ.Coordination.Groups;

/// <summary>The settings of groups and their offsets (configuration sections <c>groups</c> and <c>offsets</c>).</summary>
public sealed record GroupOptions
{
    public int InitialRebalanceDelayMs { get; init; } = 0;

    public int MinSessionTimeoutMs { get; init; } = 6000;

    public int MaxSessionTimeoutMs { get; init; } = 1_800_000;

    public int MaxSize { get; init; } = int.MaxValue;

    /// <summary>A shard's memory for member ids that nobody has used yet, and again for empty groups. The default holds some five hundred ids. A broker has 50 shards, and a client may fill all of them.</summary>
    public int UnusedBytes { get; init; } = 512 << 10;

    public int OffsetMetadataMaxBytes { get; init; } = 4096;

    /// <summary>The time after a load in which no offset expires. Consumers that were stopped together with the broker need it to come back.</summary>
    public long ExpirationDelayMs { get; init; }

    public long OffsetsRetentionMs { get; init; } = 7L * 24 * 60 * 60 * 1000;
}
