using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>Counts records where the difference of two offsets says too many. Any thread.</summary>
internal static class RemovedRecords
{
    /// <inheritdoc cref="IPartitionLog.EstimateRemoved"/>
    public static long Estimate(LogState log, Offset from, Offset upTo)
    {
        lock (log.Gate)
        {
            var (segments, removed) = (log.Segments, 0L);
            upTo = Offset.Min(upTo, log.Cleaner.Progress.GapsBelow);
            for (
                var i = Math.Max(0, log.IndexOfSegment(from));
                i < segments.Length && segments[i].BaseOffset < upTo;
                i++
            )
            {
                var (first, end) = (segments[i].BaseOffset, log.EndOf(i));
                var covered = Offset.Min(end, upTo) - Offset.Max(first, from);
                if (covered > 0)
                {
                    // All records of the segment may lie in the range, and those that are left are mostly at its end.
                    removed += Math.Max(0, covered - segments[i].Records.Value);
                }
            }

            // A mirror's copy gets its gaps with the batches.
            from = Offset.Max(from, log.TailStartOffset);
            if (from < upTo)
            {
                removed += upTo - from;
                for (var i = log.Tail.IndexOf(from); i < log.Tail.Count && log.Tail[i].BaseOffset < upTo; i++)
                {
                    ref readonly var batch = ref log.Tail[i];
                    removed -= Math.Min(
                        batch.Records,
                        Offset.Min(batch.NextOffset, upTo) - Offset.Max(batch.BaseOffset, from)
                    );
                }
            }

            return removed;
        }
    }

    /// <inheritdoc cref="IPartitionLog.EndOfSegment"/>
    public static Offset EndOfSegment(LogState log, Offset offset)
    {
        lock (log.Gate)
        {
            return log.EndOf(Math.Max(0, log.IndexOfSegment(offset)));
        }
    }

    /// <inheritdoc cref="IPartitionLog.SkipEmptyBatches"/>
    public static Offset SkipEmpty(LogState log, Offset from, Offset upTo)
    {
        try
        {
            foreach (var header in new LogContents(log).HeadersFrom(from))
            {
                if (header.NextOffset > upTo)
                {
                    break;
                }

                from = Offset.Max(from, header.BaseOffset);
                if (header.RecordCount > 0)
                {
                    break;
                }
            }

            return from;
        }
        catch (IOException)
        {
            // The read that goes on from there meets the error too, and reports it.
            return from;
        }
    }

    /// <inheritdoc cref="IPartitionLog.HasGapAfter"/>
    public static bool HasGapAfter(LogState log, Offset offset)
    {
        var gapsBelow = log.Cleaner.Progress.GapsBelow;
        foreach (var header in new LogContents(log).HeadersFrom(offset))
        {
            if (offset >= gapsBelow || header.BaseOffset > offset)
            {
                return offset < gapsBelow;
            }

            offset = header.NextOffset;
        }

        return false;
    }

    /// <inheritdoc cref="IPartitionLog.CountRecords"/>
    public static long CountLeft(LogState log, Offset from, Offset upTo)
    {
        var records = 0L;
        try
        {
            foreach (var header in new LogContents(log).HeadersFrom(from).TakeWhile(header => header.BaseOffset < upTo))
            {
                var ofBatch = RecordCount.Of(header);
                records += ofBatch - RecordCount.Below(from, header.BaseOffset, header.NextOffset, ofBatch);
            }

            return records;
        }
        catch (IOException)
        {
            // The number is only for metrics. Whoever copies the batches meets the error too.
            return upTo - from - Estimate(log, from, upTo);
        }
    }
}
