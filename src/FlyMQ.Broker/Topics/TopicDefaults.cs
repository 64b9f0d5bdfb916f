using FlyMQ.Coordination.Groups;

namespace FlyMQ.Broker.Topics;

/// <summary>The defaults of topics (configuration sections <c>topics</c> and <c>offsets</c>).</summary>
public sealed record TopicDefaults
{
    public bool AutoCreate { get; init; } = true;

    public bool AllowDelete { get; init; } = true;

    public int NumPartitions { get; init; } = 1;

    public short ReplicationFactor { get; init; } = 1;

    public int OffsetsPartitions { get; init; } = GroupOptions.UsualShards;

    public short OffsetsReplicationFactor { get; init; } = 3;

    public int OffsetsSegmentBytes { get; init; } = 104_857_600;

    /// <summary>The partitions of <c>__transaction_state</c>. It has the replicas and segments of <c>__consumer_offsets</c>.</summary>
    public int TransactionPartitions { get; init; } = GroupOptions.UsualShards;
}
