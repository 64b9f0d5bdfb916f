using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>The inputs of one pass of a <see cref="BatchCleaner"/>.</summary>
/// <param name="UpTo">The key map has the records below this offset. Later batches stay as they are.</param>
/// <param name="ReadableUpTo">The last stable offset, where the log ends for some readers.</param>
/// <param name="CleanOnAll">Every replica, this one included, was clean up to here before the pass.</param>
/// <param name="CleanOnOthers">See <see cref="CleaningLimits.CleanOnOthers"/>.</param>
/// <param name="SnapshotAt">See <see cref="CleanerState.SnapshotAt"/>.</param>
/// <param name="NowMs">The time of the pass, ms since 1970.</param>
/// <param name="DeleteRetentionMs"><c>delete.retention.ms</c>.</param>
/// <param name="MaxOpenedBytes">The most bytes that a batch may have when it is decompressed.</param>
public sealed record CleaningRules(
    Offset UpTo,
    Offset ReadableUpTo,
    Offset CleanOnAll,
    Offset CleanOnOthers,
    Offset SnapshotAt,
    long NowMs,
    long DeleteRetentionMs,
    int MaxOpenedBytes
)
{
    /// <summary>It may be later than <see cref="NowMs"/>, so no delete horizon is stored yet.</summary>
    public bool IsTimeInDoubt { get; init; }
}
