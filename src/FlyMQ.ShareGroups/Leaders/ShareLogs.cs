using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>Tells a window what it needs to know of its partition's log.</summary>
internal static class ShareLogs
{
    public static ShareLog Of(Partition partition, long startOffset, Offset endOffset, bool readsCommitted)
    {
        // Any part of a compacted topic that is read from the bucket may have gaps.
        var log = partition.Log;
        var compactedBelow = Offset.Max(
            log.GapsBelow,
            log.Config.Compaction is null ? Offset.Zero : LocalStartOf(partition)
        );
        if (IsCompactedCopy(partition))
        {
            // The source's gaps of today may not be copied yet. Later ones have taken jobs, here or there.
            compactedBelow = Offset.Max(compactedBelow, Offset.Max(endOffset, new(partition.SourceEnd)));
        }

        return new ShareLog(startOffset, endOffset.Value, compactedBelow.Value)
        {
            NonJobsBetween = (from, until) => partition.SkippedByTransactions(new Offset(from), new Offset(until)),
            LocalStart = LocalStartOf(partition).Value,
            Removed = () => RemovalsOf(partition),
            JobsBetween = (from, until) => JobsBetween(partition, new Offset(from), new Offset(until), readsCommitted),
        };
    }

    /// <summary>Has the bucket's manifest downloaded, if that is needed to count the jobs from an offset on.</summary>
    /// <returns>False until it is there, and while an empty copy does not know where it begins.</returns>
    public static bool PrepareCount(Partition partition, long offset)
    {
        if (IsCompactedCopy(partition) && partition is { SourceEnd: not 0, View.EndOffset.Value: 0 })
        {
            return false;
        }

        offset = Math.Max(offset, partition.View.LogStartOffset.Value);
        if (
            partition.Remote is not { KnowsRanges: false } remote
            || partition.Log.Config.Compaction is null
            || offset >= LocalStartOf(partition).Value
        )
        {
            return true;
        }

        using var read = ShareRead.Of(partition, LeaderEpoch.None, offset, maxBytes: 1, readsCommitted: false);
        return remote.KnowsRanges;
    }

    private static bool IsCompactedCopy(Partition partition) =>
        partition is { Mirror: not null, Log.Config.Compaction: not null };

    private static Offset LocalStartOf(Partition partition) =>
        partition.View.Tier?.ServedFrom ?? partition.Log.StartOffset;

    /// <summary>Each offset counts that is not known to lack a job, also one that a mirror has yet to copy.</summary>
    private static long JobsBetween(Partition partition, Offset from, Offset until, bool readsCommitted)
    {
        // The log knows the number of records only for whole segments, so the first one is looked into.
        var (log, jobs) = (partition.Log, 0L);
        from = Offset.Max(from, partition.View.LogStartOffset);
        var end = Offset.Min(log.EndOfSegment(from), Offset.Min(until, partition.View.EndOffset));
        if (from > Offset.Zero && from >= LocalStartOf(partition) && from < end)
        {
            (jobs, from) = JobsOfBatch(partition, from, end);
            jobs += from < end ? log.CountRecords(from, end) : 0;
            from = end;
        }

        return jobs + (from < until ? until - from - LeastMissing(partition, from, until, readsCommitted) : 0);
    }

    /// <returns>The jobs from an offset on in the batch that has it, and the offset after them.</returns>
    private static (long Jobs, Offset Next) JobsOfBatch(Partition partition, Offset from, Offset end)
    {
        try
        {
            using var read = ShareRead.Of(partition, LeaderEpoch.None, from.Value, maxBytes: 1, readsCommitted: false);
            return read.Batches is [var batch, ..] && batch.First < from.Value && batch.Last < end.Value
                ? (read.CountInFirst(from.Value), new Offset(batch.Last + 1))
                : (0, from);
        }
        catch (IOException)
        {
            // The group's first fetch meets the error too, and reports it.
            return (0, from);
        }
    }

    private static long LeastMissing(Partition partition, Offset from, Offset until, bool readsCommitted)
    {
        var (local, end) = (Offset.Max(from, LocalStartOf(partition)), partition.View.EndOffset);
        var missing = partition.Log.EstimateRemoved(local, until);
        if (partition.Remote is { } remote && from < local)
        {
            // A range of the bucket may reach into the local log. What it lacks beyond that log's gaps lies below.
            var below = remote.EstimateRemoved(from, end) - partition.SkippedBetween(local, end);
            missing += Math.Max(below, remote.EstimateRemoved(from, local));
        }

        // For other groups an aborted record is a job.
        return readsCommitted
            ? Math.Max(missing, partition.LeastSkippedBetween(from, Offset.Min(until, end)).Count)
            : missing;
    }

    private static Removals? RemovalsOf(Partition partition)
    {
        // Another leader has its own counter, and a later start takes ranges out of the bucket's sum. Both only rise.
        var view = partition.View;
        var remote = view.LogStartOffset < LocalStartOf(partition) ? partition.Remote : null;
        return remote is { KnowsRanges: false }
            ? null
            : new Removals(
                Era: view.LeaderEpoch.Value + view.LogStartOffset.Value,
                partition.Log.CleanedRecords + (remote?.EstimateRemoved(Offset.Zero, view.EndOffset) ?? 0)
            );
    }
}
