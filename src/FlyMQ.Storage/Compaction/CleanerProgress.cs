using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>The cleaner's durable state of one log. The checkpoint has it, and so has a newer <see cref="SwapFile"/>.</summary>
/// <param name="Swaps">How often segments were replaced.</param>
/// <param name="CleanUpTo">Below it, no key has two records and no record is aborted.</param>
/// <param name="GapsBelow">Offsets below it may have no batch.</param>
/// <param name="MarkersRemovedBelow">The offset after the last marker that was removed.</param>
/// <param name="Removals">When a pass could remove the next tombstone or marker.</param>
public sealed record CleanerProgress(
    long Swaps,
    Offset CleanUpTo,
    Offset GapsBelow,
    Offset MarkersRemovedBelow,
    PendingRemovals Removals
)
{
    /// <summary>The numbers that a swap file has room for. The checkpoint has one more, which earlier releases pass over.</summary>
    public const int Numbers = 6;

    public static readonly CleanerProgress None = new(0, Offset.Zero, Offset.Zero, Offset.Zero, PendingRemovals.None);

    /// <inheritdoc cref="IPartitionLog.IsPlain"/>
    public bool IsPlain { get; init; } = true;

    public static CleanerProgress From(ReadOnlySpan<long> numbers) =>
        new(numbers[0], new(numbers[1]), new(numbers[2]), new(numbers[3]), new(numbers[4], new(numbers[5])))
        {
            IsPlain = numbers[1] == 0 || numbers[Numbers..] is [1, ..],
        };

    public long[] ToNumbers() =>
        [
            Swaps,
            CleanUpTo.Value,
            GapsBelow.Value,
            MarkersRemovedBelow.Value,
            Removals.AtMs,
            Removals.OnceClean.Value,
            IsPlain ? 1 : 0,
        ];

    /// <summary>The state after a truncation. Other records will have the offsets from there on.</summary>
    public CleanerProgress CutTo(Offset end) =>
        this with
        {
            CleanUpTo = Offset.Min(CleanUpTo, end),
            MarkersRemovedBelow = Offset.Min(MarkersRemovedBelow, end),
        };
}
