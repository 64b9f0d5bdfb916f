using System.Collections.Immutable;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Cleaning;

/// <summary>What a pass could do for a partition in the bucket, as its manifest tells. Pure.</summary>
/// <param name="DirtyFrom">No pass has covered the records from here on.</param>
/// <param name="DirtyUpTo">The records from here on are too young, or in the leader's last segment.</param>
internal sealed record BucketPlan(Offset DirtyFrom, Offset DirtyUpTo)
{
    /// <summary>A pass is due when the dirty ranges are so many times those that all bytes need.</summary>
    private const int Scatter = 8;

    public long DirtyRecords { get; private init; }

    public double DirtyRatio { get; private init; }

    /// <summary>The time of the first dirty record.</summary>
    public long FirstDirtyMs { get; private init; }

    /// <summary>A tombstone or a marker can get its delete horizon, or go.</summary>
    public bool RemovalsAreDue { get; private init; }

    /// <summary>Few records in many small ranges would never reach the dirty ratio, and slow every reader down.</summary>
    public bool IsScattered { get; private init; }

    /// <param name="closedBelow">The base of the leader's last segment. Readers at the end get every record.</param>
    /// <param name="rangesOf">Opens a page; null if it is not in memory.</param>
    /// <returns>Null if a page was lacking.</returns>
    public static BucketPlan? Of(
        Manifest manifest,
        TierPointer pointer,
        Offset closedBelow,
        CompactionConfig config,
        TieringOptions options,
        long nowMs,
        Func<ManifestEntry, ImmutableArray<ManifestEntry>?> rangesOf
    )
    {
        var from = Offset.Max(pointer.Start, pointer.CleanedBelow);
        var (plan, cleanBytes, dirtyBytes, dirtyRanges) = (new BucketPlan(from, from), 0L, 0L, 0L);
        var left = new Stack<ManifestEntry>(manifest.Entries.Reverse());
        while (left.TryPop(out var entry))
        {
            if (entry.End <= pointer.Start)
            {
                continue;
            }

            var isDirty = Offset.Max(entry.Base, from) < Offset.Min(entry.End, closedBelow);
            var isYoung = config.MinLagMs > 0 && entry.RetainedFromMs > nowMs - config.MinLagMs;
            var hasRemovals = entry.Removals.AreDue(nowMs, pointer.CleanedBelow);
            var isMixed = isDirty && (entry.Base < from || entry.End > closedBelow || isYoung);
            if (entry.IsPage && (isMixed || (hasRemovals && entry.Base < pointer.Start)))
            {
                if (rangesOf(entry) is not { } ranges)
                {
                    return null;
                }

                foreach (var range in ranges.Reverse())
                {
                    left.Push(range);
                }

                continue;
            }

            plan = hasRemovals ? plan with { RemovalsAreDue = true } : plan;
            if (entry.End <= from)
            {
                cleanBytes += entry.Bytes;
                continue;
            }

            if (!isDirty || isYoung)
            {
                break;
            }

            var firstMs = entry.FirstTimestampMs < 0 ? entry.RetainedFromMs : entry.FirstTimestampMs;
            plan = plan with
            {
                DirtyUpTo = Offset.Min(entry.End, closedBelow),
                DirtyRecords = plan.DirtyRecords + entry.Records,
                FirstDirtyMs = dirtyBytes == 0 ? firstMs : plan.FirstDirtyMs,
            };
            dirtyBytes += entry.Bytes;
            dirtyRanges += entry.IsPage ? options.RangesOfPage : 1;
        }

        return plan with
        {
            DirtyRatio = (double)dirtyBytes / Math.Max(1, cleanBytes + dirtyBytes),
            IsScattered =
                dirtyRanges >= options.RangesOfPage + (Scatter * (cleanBytes + dirtyBytes) / options.RangeBytes),
        };
    }

    /// <summary>The work that is due now; null if none is. Removals alone leave the dirty records as they are.</summary>
    /// <param name="goal">Where the last pass would have ended if its memory had been enough.</param>
    public BucketPlan? DueOrNull(CompactionConfig config, Offset goal, long nowMs) =>
        DirtyFrom < DirtyUpTo
        && (
            DirtyRatio >= config.MinDirtyRatio
            || IsScattered
            || DirtyFrom < goal
            || FirstDirtyMs <= nowMs - config.MaxLagMs
        )
            ? this
        : RemovalsAreDue ? this with { DirtyUpTo = DirtyFrom, DirtyRecords = 0 }
        : null;
}
