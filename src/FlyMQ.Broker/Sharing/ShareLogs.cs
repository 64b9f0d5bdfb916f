using FlyMQ.Partitions;
using FlyMQ.Partitions.Sharing;
using FlyMQ.Records;

namespace FlyMQ.Broker.Sharing;

/// <summary>Tells a window what it needs to know of its partition's log.</summary>
internal static class ShareLogs
{
    public static ShareLog Of(Partition partition, long startOffset, Offset endOffset)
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
            MissingBelow = offset => MissingBelow(partition, new Offset(offset)),
            JobsBetween = (from, until) => JobsBetween(partition, new Offset(from), new Offset(until)),
        };
    }

    /// <summary>Has the bucket's manifest downloaded, if that is needed to count the jobs from an offset on.</summary>
    /// <returns>False until it is there, and while an empty copy has not heard of its source.</returns>
    public static bool PrepareCount(Partition partition, long offset)
    {
        if (IsCompactedCopy(partition) && partition is { SourceEnd: < 0, View.EndOffset.Value: 0 })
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

    private static long JobsBetween(Partition partition, Offset from, Offset until)
    {
        // The log knows the number of records only for whole segments, so the first one is looked into.
        var (log, jobs) = (partition.Log, 0L);
        (from, until) = (Offset.Max(from, partition.View.LogStartOffset), Offset.Min(until, partition.View.EndOffset));
        if (from > LocalStartOf(partition) && from < until)
        {
            var end = Offset.Min(log.EndOfSegment(from), until);
            (jobs, from) = JobsOfBatch(partition, from, end);
            jobs += from < end ? log.CountRecords(from, end) : 0;
            from = Offset.Max(from, end);
        }

        return jobs + (from < until ? until - from - SkippedBetween(partition, from, until) : 0);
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

    private static long SkippedBetween(Partition partition, Offset from, Offset until)
    {
        var (skipped, local, end) = (
            partition.SkippedBetween(from, until),
            LocalStartOf(partition),
            partition.View.EndOffset
        );
        if (partition.Remote is not { } remote || from >= local || until < local)
        {
            return skipped;
        }

        // A range of the bucket may reach into the local log. What it lacks was removed below that.
        var removed = remote.EstimateRemoved(from, end) - partition.SkippedByTransactions(local, end);
        return skipped + Math.Max(0, removed - remote.EstimateRemoved(from, local));
    }

    private static long? MissingBelow(Partition partition, Offset offset)
    {
        var view = partition.View;
        var until = Offset.Min(offset, view.EndOffset);
        var start = Offset.Min(view.LogStartOffset, until);
        return partition.Remote is { KnowsRanges: false } && start < LocalStartOf(partition)
            ? null
            : start.Value + SkippedBetween(partition, start, until);
    }
}
