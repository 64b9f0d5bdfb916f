using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>How far a partition lets its log be cleaned.</summary>
/// <param name="LastStableOffset">Nothing at or above it is removed, or replaces an older record.</param>
/// <param name="HighWatermark">Markers below it tell which transactions were aborted.</param>
/// <param name="CleanOnOthers">
/// The least <see cref="IPartitionLog.CleanUpTo"/> of the other replicas. Tombstones and markers from there on stay.
/// A log that is not <see cref="IPartitionLog.IsPlain"/> counts as 0.
/// </param>
public readonly record struct CleaningLimits(Offset LastStableOffset, Offset HighWatermark, Offset CleanOnOthers)
{
    /// <summary>The greatest <see cref="IPartitionLog.CleanGoal"/> of the replicas.</summary>
    public Offset Goal { get; init; }

    /// <summary>Transactions that are aborted in spite of their commit markers; null without any.</summary>
    public IReadOnlyList<AbortedTransaction>? Withdrawn { get; init; }

    /// <summary>Transactions of producers from this id on count as open, because the log may lack a marker that withdraws them.</summary>
    public long? UndecidedFromProducer { get; init; }

    /// <summary>The log gets no pass. Its last segment is still closed for <c>max.compaction.lag.ms</c>.</summary>
    public bool IsCleanedInBucket { get; init; }
}
