using FlyMQ.Partitions.Mirroring;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Producers;

// The rules for transactional batches and markers (KIP-98, KIP-890).
internal sealed partial class ProducerStates
{
    /// <summary>Null until the log has a transaction. Any thread may ask whether it is.</summary>
    public TransactionIndex? Transactions { get; private set; }

    /// <summary>True if a snapshot would have no entry.</summary>
    public bool IsEmpty => Count == 0 && Transactions is not { SnapshotEntries: > 0 };

    /// <summary>
    /// The transactions of a log that takes no records, and may be damaged. Its readers must not get aborted records
    /// either. If the log has transactions, they stop where it cannot be read.
    /// </summary>
    public static ProducerStates OfFencedLog(ProducerOptions options, ProducerRoom room, IPartitionLog log, long nowMs)
    {
        var table = new ProducerStates(options, room);
        var known = log.StartOffset;
        try
        {
            log.RecoverProducers(recovered =>
            {
                table.RestoreTransactions(recovered, nowMs);
                if (table.LacksAbortIndex(log))
                {
                    throw new IOException("An index of aborted transactions is missing.");
                }

                known = recovered.Offset;
                try
                {
                    foreach (var (batch, marker) in StoredMarker.Among(recovered, log))
                    {
                        table.ApplyToTransactions(batch, batch.BaseOffset, nowMs, marker, null);
                        known = batch.NextOffset;
                    }
                }
                catch (IOException) when (table.Transactions is null)
                {
                    // The log's first transaction may lie beyond the damage.
                    var hasOne = recovered.UncheckedBatches.Any(batch => batch.IsTransactional);
                    table.Transactions = hasOne ? new TransactionIndex() : null;
                    throw;
                }

                return known;
            });
        }
        catch (IOException)
        {
            // The partition has reported the damage already.
            table.Transactions?.HoldAt(known);
        }

        return table;
    }

    public bool IsInTransaction(long producerId, short epoch) =>
        _states.GetValueOrDefault(producerId) is { IsInTransaction: true } state && state.Epoch == epoch;

    /// <summary>Whether a batch fits its producer's transaction. Its sequence has been judged.</summary>
    public ProducerVerdict JudgeTransaction(in RecordBatchHeader batch, TransactionGuard? guard, LeaderEpoch epoch)
    {
        if (!batch.IsTransactional)
        {
            return Transactions?.Find(batch.ProducerId) is null
                ? ProducerVerdict.Accept
                : Invalid($"Producer {batch.ProducerId} has a transaction open, and the batch is not part of it.");
        }

        if (batch.IsControl || IsInTransaction(batch.ProducerId, batch.ProducerEpoch))
        {
            return ProducerVerdict.Accept;
        }

        var isVerified = guard?.ProducerId == batch.ProducerId && guard.ProducerEpoch == batch.ProducerEpoch;
        if (isVerified && guard!.LeaderEpoch != epoch)
        {
            return ProducerVerdict.Reject(ErrorCode.NotLeaderOrFollower, "The leader has changed meanwhile.");
        }

        // The batch before it may have gone to a former leader. Its retry must still find its place.
        if (
            isVerified
            && guard!.BeginsEpoch
            && batch.BaseSequence > 0
            && _states.GetValueOrDefault(batch.ProducerId) is null or { IsAwaited: true }
        )
        {
            return ProducerVerdict.Reject(
                ErrorCode.OutOfOrderSequenceNumber,
                $"The transaction of producer {batch.ProducerId} begins with sequence {batch.BaseSequence}, not with 0."
            );
        }

        // Under version 2 a marker of the batch's own epoch ends the transaction before. The marker of this one has a
        // higher epoch, which has refused the batch already.
        return
            isVerified
            && (guard!.BeginsEpoch || !(_states.GetValueOrDefault(batch.ProducerId)?.LastMarkerOffset >= guard.LogEnd))
            ? ProducerVerdict.Accept
            : Invalid($"The transaction of producer {batch.ProducerId} has ended before this batch came.");
    }

    public ProducerVerdict Judge(TransactionMarker marker) =>
        _states.GetValueOrDefault(marker.ProducerId) switch
        {
            null or { IsAwaited: true } => ProducerVerdict.Accept,
            // An open transaction of the marker's own epoch is the next one.
            var state
                when marker.ProducerEpoch < state.Epoch
                    || (marker.RaisesEpoch && marker.ProducerEpoch == state.Epoch && state.IsInTransaction) =>
                ProducerVerdict.Reject(
                    ErrorCode.InvalidProducerEpoch,
                    $"Producer {marker.ProducerId} is at epoch {state.Epoch}; the marker has {marker.ProducerEpoch}."
                ),
            var state when marker.CoordinatorEpoch < state.CoordinatorEpoch => ProducerVerdict.Reject(
                ErrorCode.TransactionCoordinatorFenced,
                $"The coordinator is at epoch {state.CoordinatorEpoch}; the marker has {marker.CoordinatorEpoch}."
            ),
            _ => ProducerVerdict.Accept,
        };

    /// <summary>True for a marker of an earlier transaction than the open one. Version 1 gives both one epoch.</summary>
    public bool IsOutdated(TransactionMarker marker) =>
        Transactions?.Find(marker.ProducerId)?.Verified is { } open
        && open.ProducerEpoch == marker.ProducerEpoch
        && marker.Number < open.Number;

    /// <inheritdoc cref="TransactionIndex.CommitWithoutMarker"/>
    public void CommitWithoutMarker(long producerId)
    {
        Transactions?.CommitWithoutMarker(producerId);
        _states.GetValueOrDefault(producerId)?.LeaveTransaction();
    }

    /// <summary>The markers that abort the open transactions of a mirror's source, the oldest first.</summary>
    public List<TransactionMarker> AbortsOfMirrored() =>
        [
            .. (Transactions?.AllOpen ?? [])
                .Where(open => MirroredProducers.Contains(open.ProducerId))
                .OrderBy(open => open.FirstOffset)
                .Select(open => new TransactionMarker(
                    open.ProducerId,
                    _states.GetValueOrDefault(open.ProducerId)?.Epoch ?? 0,
                    Commits: false,
                    CoordinatorEpoch: 0
                )),
        ];

    /// <summary>
    /// Ends the source's transactions whose records are all deleted. A replica that was copied since does not know them,
    /// and would write no marker for them when it leads at a promotion.
    /// </summary>
    public void ForgetMirroredBelow(Offset start)
    {
        if (Transactions is not { } transactions || !transactions.HasUnstableBelow(start))
        {
            return;
        }

        var deleted = transactions.AllOpen.Where(open =>
            MirroredProducers.Contains(open.ProducerId) && open.Spans.All.All(span => span.To <= start)
        );
        foreach (var producerId in deleted.Select(open => open.ProducerId).ToList())
        {
            transactions.CommitWithoutMarker(producerId);
            if (_states.TryGetValue(producerId, out var state))
            {
                Forget(state);
            }
        }
    }

    private static ProducerVerdict Invalid(string message) =>
        ProducerVerdict.Reject(ErrorCode.InvalidTxnState, message);

    /// <summary>The first producer from one on that may be forgotten.</summary>
    private static ProducerState? OutsideTransaction(ProducerState? state)
    {
        while (state is { IsInTransaction: true })
        {
            state = state.Newer;
        }

        return state;
    }

    private void RestoreTransactions(RecoveredProducers recovered, long nowMs)
    {
        foreach (var entry in recovered.Snapshot.Where(entry => TransactionIndex.IsOwn(entry)))
        {
            var lastAppendMs = _states.GetValueOrDefault(entry.ProducerId)?.LastAppendMs ?? nowMs;
            (Transactions ??= new TransactionIndex()).Restore(entry, lastAppendMs, recovered.AbortIndexes);
        }
    }

    private bool LacksAbortIndex(IPartitionLog log)
    {
        Transactions?.ForgetBelow(Offset.Max(log.StartOffset, log.MarkersRemovedBelow));
        return Transactions?.Aborted.Indexes.All(index => index.IsThere()) == false;
    }

    private void ApplyToTransactions(
        in RecordBatchHeader batch,
        Offset baseOffset,
        long nowMs,
        StoredMarker? marker,
        TransactionGuard? guard
    )
    {
        if (marker is { } end)
        {
            (Transactions ??= new TransactionIndex()).End(batch.ProducerId, baseOffset, end.Aborts);
            Transactions.Withdraw(end.Withdraws);
        }
        else if (TransactionIndex.IsData(batch))
        {
            (Transactions ??= new TransactionIndex()).Add(batch, baseOffset, nowMs);
            if (guard?.ProducerId == batch.ProducerId)
            {
                Transactions.Find(batch.ProducerId)!.Verified = guard;
            }
        }
    }
}
