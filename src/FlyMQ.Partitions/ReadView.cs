using FlyMQ.Partitions.Tiers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;

namespace FlyMQ.Partitions;

/// <summary>The state of a partition that readers see. Immutable; the partition publishes a new one with every change.</summary>
/// <param name="HighWatermark">Below it everything is committed: on disk with <c>storage.sync=commit</c>, else written to the operating system, so that a killed process takes nothing back.</param>
/// <param name="LastStableOffset">Below it no transaction is open (KIP-98); the high watermark while there are none.</param>
/// <param name="ReadableBytes">
/// Bytes of all batches below the high watermark that this process has appended. The difference between two views is what readers have gained from one to the other.
/// </param>
public sealed record ReadView(
    bool IsLeader, LeaderEpoch LeaderEpoch, Offset LogStartOffset, Offset HighWatermark, Offset LastStableOffset, Offset EndOffset, long ReadableBytes)
{
    /// <summary>Where the log ended when this node began to lead other replicas. A high watermark below it may be lower than one that clients have seen (KIP-207).</summary>
    public Offset EpochStartOffset { get; init; }

    /// <summary>Has every aborted transaction that begins below <see cref="LastStableOffset"/>.</summary>
    public AbortedTransactions Aborted { get; init; } = AbortedTransactions.None;

    /// <summary>Null unless the partition is tiered.</summary>
    public TierView? Tier { get; init; }

    /// <summary>The first offset that this replica's own log serves.</summary>
    public Offset LocalStartOffset => Tier is { } tier ? Offset.Max(tier.ServedFrom, LogStartOffset) : LogStartOffset;
}
