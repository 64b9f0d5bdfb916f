using System.Buffers;
using FlyMQ.Partitions.Producers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Mirroring;

/// <summary>Why a leader has not taken all of a source's batches.</summary>
public enum CopyFault
{
    None,

    /// <summary>The leadership or the copying has ended, or the log has another end.</summary>
    Outdated,
    DiskFull,
    Fenced,

    /// <summary>The next batch is the emptied marker of an open transaction, so its outcome is not known.</summary>
    EmptyMarker,
    TooManyTransactions,
}

/// <summary>What the leader of a mirrored partition appends. Any thread.</summary>
public static class MirrorAppends
{
    /// <summary>Each takes memory until its marker comes.</summary>
    public const int MaxOpenTransactions = 65_536;

    /// <summary>The offsets of a segment differ by 31 bits at most.</summary>
    private const int LongestEmptyBatch = 1 << 30;

    /// <summary>Appends batches at their own offsets, under the leader's epoch. No rule of the topic applies.</summary>
    /// <param name="end">The end of the log that the batches continue. It is raised by what was appended.</param>
    /// <param name="batches">Accepted by <see cref="SourceBatches"/>, and none begins below the end.</param>
    public static CopyFault Append(Partition partition, LeaderEpoch epoch, ref Offset end, ReadOnlyMemory<byte> batches)
    {
        var (reader, nowMs, fault) = (new RecordBatchReader(batches), partition.NowMs(), CopyFault.None);
        bool advanced;
        lock (partition.Gate)
        {
            if (
                partition
                    is not { Mirror.IsPromoting: false, View.IsLeader: true, ProducerKeeper.States: { } producers }
                || partition.View.LeaderEpoch != epoch
                || partition.Log.EndOffset != end
            )
            {
                return CopyFault.Outdated;
            }

            while (fault == CopyFault.None && reader.MoveNext())
            {
                fault = RefusalOf(reader.Header, producers);
                fault = fault != CopyFault.None ? fault : BeginEpoch(partition, epoch, reader.Header.BaseOffset, nowMs);
                fault = fault != CopyFault.None ? fault : Store(partition, epoch, reader.Current, nowMs);
            }

            end = partition.Log.EndOffset;
            advanced = partition.PublishChange();
        }

        partition.NotifyReplicas();
        if (advanced)
        {
            partition.NotifyReaders();
        }

        return fault;
    }

    /// <summary>A batch without records that takes a log's end to a later offset.</summary>
    public static byte[] BridgeTo(Offset offset, Offset end) =>
        SourceBatches.EmptyBatch(offset - end <= LongestEmptyBatch ? end : offset - 1, offset);

    /// <summary>The first offset of the oldest open transaction; null without one.</summary>
    public static Offset? FirstOpen(Partition partition)
    {
        lock (partition.Gate)
        {
            return partition.ProducerKeeper.States?.Transactions?.AllOpen.MinBy(open => open.FirstOffset)?.FirstOffset;
        }
    }

    /// <summary>Aborts the source's open transactions in a partition that is no longer copied.</summary>
    /// <param name="withdrawals">Are appended too, unless the log has them. Null if the promotion withdraws nothing here.</param>
    /// <returns>True if this node leads it in the epoch, none is open, and the whole log is committed.</returns>
    public static bool TryFinishPromotion(Partition partition, LeaderEpoch epoch, List<Withdrawal>? withdrawals)
    {
        bool isDone;
        lock (partition.Gate)
        {
            if (!partition.View.IsLeader || partition.View.LeaderEpoch != epoch)
            {
                return false;
            }

            isDone =
                TryAbortOpen(partition, epoch) && (withdrawals is null || TryWithdraw(partition, epoch, withdrawals));
            partition.PublishChange();
            isDone &= partition.View.HighWatermark == partition.Log.EndOffset;
        }

        partition.NotifyReplicas();
        return isDone;
    }

    /// <summary>
    /// Under the lock. Every new leader does this, also long after a promotion: its log may have copied batches that the
    /// promoting leader lacked. The caller publishes the change.
    /// </summary>
    /// <returns>False if one of the source's transactions stays open.</returns>
    public static bool TryAbortOpen(Partition partition, LeaderEpoch epoch)
    {
        if (partition is not { Mirror: null or { IsPromoting: true }, ProducerKeeper.States: { } producers })
        {
            return false;
        }

        var nowMs = partition.NowMs();
        return producers.AbortsOfMirrored().TrueForAll(abort => TryMark(partition, epoch, abort.ToBatch(nowMs), nowMs));
    }

    private static bool TryWithdraw(Partition partition, LeaderEpoch epoch, List<Withdrawal> withdrawals)
    {
        var known = partition.ProducerKeeper.States!.Transactions?.Aborted.Withdrawn ?? [];
        var nowMs = partition.NowMs();
        var areStored = withdrawals
            .Where(run => run.Last >= partition.Log.StartOffset)
            .ExceptBy(known.Select(run => run.LastOffset), run => run.Last)
            .All(run => TryMark(partition, epoch, run.ToBatch(nowMs), nowMs));
        // A follower may hold further commit markers, and lead next. It has cut them off once it has a batch of this epoch.
        var end = partition.Log.EndOffset;
        return areStored
            && (
                !partition.IsReplicated
                || partition.Log.LatestEpoch == epoch
                || TryMark(partition, epoch, BridgeTo(end + 1, end), nowMs)
            );
    }

    private static bool TryMark(Partition partition, LeaderEpoch epoch, byte[] marker, long nowMs)
    {
        RecordBatchHeader.Stamp(marker, partition.Log.EndOffset, epoch);
        // Readers wait for the marker, so a full disk takes it too.
        return Store(partition, epoch, marker, nowMs, diskWasFull: false) == CopyFault.None;
    }

    private static CopyFault RefusalOf(in RecordBatchHeader batch, ProducerStates producers) =>
        (batch.IsTransactional && producers.Transactions?.Find(batch.ProducerId) is not null) switch
        {
            true when batch is { IsControl: true, RecordCount: 0 } => CopyFault.EmptyMarker,
            false when TransactionIndex.IsData(batch) && producers.Count >= MaxOpenTransactions =>
                CopyFault.TooManyTransactions,
            _ => CopyFault.None,
        };

    /// <summary>
    /// Followers cut their logs where a leader's epoch begins. If that were after a gap, one could keep batches in the gap
    /// that this log lacks. So a batch without records fills it.
    /// </summary>
    private static CopyFault BeginEpoch(Partition partition, LeaderEpoch epoch, Offset first, long nowMs)
    {
        var end = partition.Log.EndOffset;
        return first > end && first - end <= LongestEmptyBatch && partition.Log.LatestEpoch != epoch
            ? Store(partition, epoch, BridgeTo(first, end), nowMs)
            : CopyFault.None;
    }

    private static CopyFault Store(
        Partition partition,
        LeaderEpoch epoch,
        ReadOnlyMemory<byte> batch,
        long nowMs,
        bool? diskWasFull = null
    )
    {
        RecordBatchHeader.TryRead(batch.Span, out var header);
        var options = new AppendOptions { DiskWasFull = diskWasFull };
        var fault = partition.IsFenced
            ? LogFault.Fenced
            : partition.Store(new ReadOnlySequence<byte>(batch), header, header.BaseOffset, epoch, options, nowMs);
        if (fault == LogFault.None && header is { IsControl: false, RecordCount: > 0 })
        {
            partition.Traffic.Produced(header.RecordCount, header.SizeInBytes);
        }

        return fault switch
        {
            LogFault.None => CopyFault.None,
            LogFault.StorageFull => CopyFault.DiskFull,
            _ => CopyFault.Fenced,
        };
    }
}
