using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Coordination.Groups.Share;

namespace FlyMQ.Coordination.Groups;

/// <summary>The settings of groups and their offsets (configuration sections <c>groups</c> and <c>offsets</c>).</summary>
public sealed record GroupOptions
{
    /// <summary>Kafka's default number of partitions of <c>__consumer_offsets</c>. The limits of a shard are meant for so many.</summary>
    public const int UsualShards = 50;

    public int InitialRebalanceDelayMs { get; init; } = 0;

    public int MinSessionTimeoutMs { get; init; } = 6000;

    public int MaxSessionTimeoutMs { get; init; } = 1_800_000;

    public int MaxSize { get; init; } = int.MaxValue;

    /// <summary>A shard's memory for member ids that nobody has used yet, and again for empty groups. The default holds some five hundred ids. A client may fill all shards.</summary>
    public int UnusedBytes { get; init; } = 512 << 10;

    public int OffsetMetadataMaxBytes { get; init; } = 4096;

    /// <summary>The time after a load in which no offset expires. Consumers that were stopped together with the broker need it to come back.</summary>
    public long ExpirationDelayMs { get; init; }

    public long OffsetsRetentionMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    public ConsumerGroupOptions Consumer { get; init; } = new();

    public ShareGroupOptions Share { get; init; } = new();

    /// <summary>The options for each of so many shards. With more than the usual number, each gets fewer <see cref="UnusedBytes"/>, but keeps room for some ordinary ids.</summary>
    public GroupOptions ForOneOf(int shards) => this with { UnusedBytes = (int)Math.Min(UnusedBytes, Math.Max(16 << 10, (long)UsualShards * UnusedBytes / Math.Max(1, shards))) };
}
