using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>The part of a log that a pass may clean, as the log was at one moment.</summary>
/// <param name="Segments">Closed segments in a row, from the one that holds the log's start.</param>
/// <param name="End">The base of the segment after them.</param>
/// <param name="DirtyFrom">No pass has covered the records from here on.</param>
/// <param name="DirtyUpTo">The records from here on are too young or not stable.</param>
internal sealed record CleaningPlan(Segment[] Segments, Offset End, Offset DirtyFrom, Offset DirtyUpTo)
{
    /// <summary>The segments with dirty records, by their indexes.</summary>
    public IEnumerable<int> Dirty =>
        Enumerable.Range(0, Segments.Length).Where(i => DirtyFrom < Offset.Min(EndOf(i), DirtyUpTo));

    public double DirtyRatio =>
        (double)Dirty.Sum(i => Segments[i].Size) / Math.Max(1, Segments.Sum(segment => segment.Size));

    /// <param name="all">All segments of the log.</param>
    /// <param name="start">The log's start. Segments below it stay as they are, because producers are read from them.</param>
    /// <param name="closedBelow">Segments from here on are left out.</param>
    /// <exception cref="IOException">The age of a segment could not be read.</exception>
    public static CleaningPlan Of(
        Segment[] all,
        Offset start,
        Offset closedBelow,
        Offset cleanUpTo,
        Offset lastStableOffset,
        CompactionConfig config,
        long nowMs
    )
    {
        var first = Math.Max(0, Array.FindLastIndex(all, segment => segment.BaseOffset <= start));
        var dirtyFrom = Offset.Max(cleanUpTo, all[first].BaseOffset);
        var (end, dirtyUpTo) = (first, dirtyFrom);
        for (; end + 1 < all.Length && all[end + 1].BaseOffset <= closedBelow; end++)
        {
            var next = all[end + 1].BaseOffset;
            if (next > dirtyFrom && (next > lastStableOffset || IsYoung(all[end])))
            {
                break;
            }

            dirtyUpTo = Offset.Max(dirtyUpTo, next);
        }

        return new CleaningPlan(all[first..end], all[end].BaseOffset, dirtyFrom, dirtyUpTo);

        bool IsYoung(Segment segment) =>
            config.MinLagMs > 0 && segment.Size > 0 && !segment.IsOlderThan(nowMs - config.MinLagMs + 1);
    }

    public Offset EndOf(int segment) => segment + 1 < Segments.Length ? Segments[segment + 1].BaseOffset : End;

    /// <summary>True if enough is dirty, or a dirty record is old enough (KIP-354).</summary>
    /// <exception cref="IOException"/>
    public bool IsDirtyEnough(CompactionConfig config, long nowMs) =>
        DirtyRatio > 0
        && (DirtyRatio >= config.MinDirtyRatio || (config.MaxLagMs < nowMs && BeginsBefore(nowMs - config.MaxLagMs)));

    private bool BeginsBefore(long timeMs) =>
        Dirty.Select(i => Segments[i]).First(segment => segment.Size > 0).Peek(DirtyFrom) is not var (first, newestMs)
        || (BatchPlace.Of(first, newestMs).TimestampMs is >= 0 and var firstMs ? firstMs : newestMs) <= timeMs;
}
