using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Erasing;

/// <summary>
/// Chooses the segments for a <see cref="SegmentRewrite"/>: those with records below their log's start, and those whose
/// kept batches hold on to files that are mostly holes. The settler plans, and the cleaner's thread writes.
/// </summary>
internal sealed class Rewrites(LogStore store)
{
    private IEnumerable<PartitionLog> Logs => store.Logs.Cast<PartitionLog>().Where(log => log.FenceReason is null);

    /// <summary>Settler. Closes the segments that the next call will choose.</summary>
    /// <returns>The logs that were due at the last call already.</returns>
    public List<PartitionLog> Plan()
    {
        List<PartitionLog> due = [];
        foreach (var log in Logs)
        {
            var (state, segments) = (log.State.Cleaner, log.State.Segments);
            if (HasDeleted(log, state.SeenStart) || segments.SkipLast(1).Any(IsInSparseFiles))
            {
                due.Add(log);
            }

            state.SeenStart = log.StartOffset;
            Prepare(log, closes: segments is [.., var last] && IsInSparseFiles(last));
        }

        return due;
    }

    /// <exception cref="OperationCanceledException">The store closes.</exception>
    public void Run(List<PartitionLog> logs, IoThrottle throttle) =>
        logs.ForEach(log => _ = TryRewrite(log, throttle, IsInSparseFiles));

    /// <summary>Called at a clean stop, when no other thread runs.</summary>
    /// <param name="isLate">True when the stop has to go on.</param>
    /// <returns>False if some segment still has deleted records.</returns>
    public bool TryEraseAll(Func<bool> isLate)
    {
        var due = Logs.Where(log => HasDeleted(log, log.State.NextStart)).ToList();
        if (due.Count == 0 || isLate())
        {
            return due.Count == 0;
        }

        store.SettleOnce();
        due.ForEach(log => Prepare(log, closes: false));
        var throttle = new IoThrottle(store.Time, () => double.MaxValue, _ => RequireTime());
        try
        {
            return store.TryCheckpoint() && due.Count(log => !TryRewrite(log, throttle, _ => false)) == 0;
        }
        catch (OperationCanceledException)
        {
            return false;
        }

        void RequireTime()
        {
            if (isLate())
            {
                throw new OperationCanceledException();
            }
        }
    }

    private static bool HasDeleted(PartitionLog log, Offset start) =>
        log.State.Segments is [var first, ..] && Offset.Max(first.BaseOffset, log.State.Cleaner.ErasedBelow) < start;

    private bool IsInSparseFiles(Segment segment) =>
        segment.Kept is { } kept && !store.Space.IsNearlyFull && store.Collector.Sparse.HasAnyOf(kept);

    // Only a closed segment can be replaced, and only once a checkpoint has that and the log's start.
    private void Prepare(PartitionLog log, bool closes)
    {
        var start = log.State.NextStart;
        if (closes || HasDeleted(log, start))
        {
            if (closes || log.State.Segments[^1].BaseOffset < start)
            {
                log.Settled.CloseSegment();
            }

            store.QueueToSettle(log);
        }
    }

    private bool TryRewrite(PartitionLog log, IoThrottle throttle, Func<Segment, bool> needsOwnBatches)
    {
        var state = log.State.Cleaner;
        var rewrite = new SegmentRewrite(store, log, throttle);
        var segments = log.State.Segments;
        var erasedBelow = Offset.Min(state.CheckpointedStart, state.CheckpointedBelow);
        try
        {
            for (var i = 0; i + 1 < segments.Length && segments[i + 1].BaseOffset <= state.CheckpointedBelow; i++)
            {
                var (segment, end) = (segments[i], segments[i + 1].BaseOffset);
                var fillsHoles = needsOwnBatches(segment);
                if (fillsHoles || (segment.BaseOffset < erasedBelow && end > state.ErasedBelow))
                {
                    rewrite.Run(segment, end, fillsHoles);
                }
            }

            state.ErasedBelow = erasedBelow;
            state.HasRewriteFoundDamage = false;
            return true;
        }
        catch (Exception e) when (e is RecordsGoneException || (e is IOException && rewrite.IsOvertaken))
        {
            // The next interval plans anew.
            return false;
        }
        catch (Exception e) when (e is IOException or CorruptRecordException)
        {
            store.Events.CannotErase(log.Folder, e.Message);
            if (e is DamagedLogException && !log.TryFenceForLostKept())
            {
                state.HasRewriteFoundDamage = true;
                log.Listener?.OnCleanerFoundDamage(e.Message);
            }

            return false;
        }
    }
}
