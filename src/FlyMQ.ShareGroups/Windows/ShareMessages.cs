using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>A head and pages: all that is stored of a group in a partition, or a change to that.</summary>
/// <param name="Pages">In a change, an empty page is deleted.</param>
public sealed record ShareState(ShareHeadValue Head, IReadOnlyList<SharePageValue> Pages);

/// <summary>The offsets of one batch in the log.</summary>
/// <param name="IsDeliverable">False for a marker, an empty batch, and one of an aborted transaction.</param>
/// <param name="IsEmptied">True if compaction has taken all its jobs.</param>
public readonly record struct ShareBatch(long First, long Last, bool IsDeliverable = true, bool IsEmptied = false);

/// <summary>What a leader knows of its log when it loads a window.</summary>
/// <param name="StartOffset">Where a group without a position begins. For a new topic it is the log's start.</param>
/// <param name="EndOffset">The end of the log that the last leader had. An unclean election can lower it.</param>
/// <param name="CompactedBelow">Records below it may be missing.</param>
public readonly record struct ShareLog(long StartOffset, long EndOffset, long CompactedBelow = 0)
{
    /// <summary>Counts the markers and aborted records from one offset up to another. Null if there are none.</summary>
    public Func<long, long, long>? NonJobsBetween { get; init; }

    /// <summary>Tells how much compaction has removed. Null while it cannot tell.</summary>
    public Func<Removals?>? Removed { get; init; }

    /// <summary>Counts the jobs from one offset up to another, and never too few. May read files.</summary>
    public Func<long, long, long>? JobsBetween { get; init; }

    /// <summary>From here on the records come from this replica's disk. Those of the bucket are the same for all replicas.</summary>
    public long LocalStart { get; init; }
}

/// <summary>A reading of a counter. Between two of one era, the log has lost no more records than their difference.</summary>
public readonly record struct Removals(long Era, long Records);

/// <summary>Consecutive records that a fetch has acquired.</summary>
/// <param name="Deliveries">Includes this one.</param>
public readonly record struct AcquiredRun(long First, long Last, short Deliveries);

/// <summary>What a leader has read in a record.</summary>
/// <param name="DeliverAtMs">The time in its header; 0 without one, and <see cref="DeliverAt.Unreadable"/> for other text.</param>
/// <param name="KeyHash">Null for a null key. Pages store it, so its function must not change.</param>
public readonly record struct RecordFacts(long Offset, long TimestampMs, long DeliverAtMs, ulong? KeyHash)
{
    /// <summary>In place of the time: the record's batch is too large to be opened, so nothing is known.</summary>
    public const long Unopened = -2;
}

/// <summary>A member's verdict on consecutive records.</summary>
/// <param name="Types">One <see cref="AcknowledgeType"/> for all, or one for each.</param>
public readonly record struct Acknowledgement(long First, long Last, IReadOnlyList<sbyte> Types)
{
    public AcknowledgeType TypeOf(long offset) => (AcknowledgeType)Types[Types.Count == 1 ? 0 : (int)(offset - First)];
}

public enum AcknowledgeType : sbyte
{
    /// <summary>The offset has no record.</summary>
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,

    /// <summary>The member needs more time (KIP-1222).</summary>
    Renew = 4,
}

/// <summary>A record that needs a dead letter.</summary>
public readonly record struct DyingRecord(long Offset, short Deliveries, Death Death);

/// <summary>The letters for one partition's records among some offsets of a dead-letter topic.</summary>
/// <param name="Partition">Of the dead-letter topic.</param>
/// <param name="Start">Letters from here on that the list lacks have been redriven already.</param>
/// <param name="End">The offset after the last one that was read.</param>
/// <param name="Letters">The offset of each letter, ascending, and that of its record.</param>
public sealed record LetterList(
    TopicIdPartition Partition,
    long Start,
    long End,
    IReadOnlyList<(long Letter, long Record)> Letters
)
{
    /// <summary>The letters whose jobs were listed as dead too. Such a job comes back only while it is listed.</summary>
    public IReadOnlyList<long> Listed { get; init; } = [];
}

/// <summary>The outcome of a redrive for one record. Nodes send each other these numbers.</summary>
public enum RedriveOutcome : byte
{
    Redriven = 0,

    /// <summary>The group has not finished the record, so it comes anyway.</summary>
    Unfinished = 1,
    Deleted = 2,

    /// <summary>The window is full, or the record has not left it yet. The caller may ask again.</summary>
    Later = 3,

    /// <summary>An earlier redrive has used the letter, or its job was discarded.</summary>
    Earlier = 4,
}
