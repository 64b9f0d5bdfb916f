using System.Buffers;
using System.Net;
using FlyMQ.Partitions.Producers;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Transactions;

namespace FlyMQ.Partitions;

// A partition's part in transactions: it lets verified batches in, takes markers, and holds readers back.
public sealed partial class Partition
{
    /// <summary>Null if the producer has a transaction open here, so that its batch needs no verification.</summary>
    public TransactionGuard? BeginVerification(long producerId, short producerEpoch)
    {
        lock (_gate)
        {
            return _producers.States?.IsInTransaction(producerId, producerEpoch) == true
                ? null
                : new TransactionGuard(producerId, producerEpoch, _view.LeaderEpoch, Log.EndOffset);
        }
    }

    /// <summary>Refuses a client's batch without reading it. After a retriable error it has to come again first.</summary>
    public AppendOutcome Refuse(
        in ReadOnlySequence<byte> records,
        ErrorCode error,
        string message,
        IPAddress? network,
        long connection
    ) => Refused(error, message) with { IsUnremembered = !TryNoteRefusal(records, error, network, connection) };

    /// <summary>
    /// Ends a producer's transaction. The topic's limits on sizes and times do not apply, and neither does a full
    /// disk: readers wait for the marker. A late copy of an earlier transaction's marker succeeds and appends nothing.
    /// </summary>
    /// <param name="leaderEpoch">The epoch that the writer believes in; null for any.</param>
    /// <returns>The base offset is -1 if nothing was appended.</returns>
    public AppendOutcome AppendMarker(TransactionMarker marker, LeaderEpoch? leaderEpoch = null)
    {
        var nowMs = NowMs();
        var batch = marker.ToBatch(marker.DecidedAtMs ?? nowMs);
        AppendOutcome outcome;
        lock (_gate)
        {
            outcome =
                _view.IsLeader
                && _producers.States is { } producers
                && (leaderEpoch ?? _view.LeaderEpoch) == _view.LeaderEpoch
                    ? AppendMarker(marker, batch, producers, nowMs)
                    : NotLeader();
        }

        _replicaWatchers?.Notify(this);
        return outcome;
    }

    /// <summary>Below it no transaction is open, and no promotion withdraws one. Uploads and compaction end there.</summary>
    public Offset DecidedBelow(ReadView view) =>
        _mirror?.UnsavedFrom is { } unsaved && _producers.States is not { Transactions: null }
            ? Offset.Min(view.LastStableOffset, unsaved)
            : view.LastStableOffset;

    /// <summary>Whether its producers' state knows of transactions, open or ended.</summary>
    public bool HasTransactions
    {
        get
        {
            lock (_gate)
            {
                return _producers.States?.Transactions is not null;
            }
        }
    }

    /// <summary>The transactions that hold readers back; none when this node does not lead.</summary>
    public IReadOnlyList<OpenTransaction> OpenTransactions()
    {
        if (_view is not { IsLeader: true } view || view.LastStableOffset == view.HighWatermark)
        {
            return [];
        }

        var nowMs = NowMs();
        lock (_gate)
        {
            return
            [
                .. (_producers.States?.Transactions?.AllOpen ?? []).Select(open => new OpenTransaction(
                    open.ProducerId,
                    open.Verified?.TransactionalId ?? "",
                    open.FirstOffset,
                    Math.Max(0, nowMs - open.SinceMs)
                )),
            ];
        }
    }

    /// <summary>
    /// The number of markers, aborted records and removed records in a range of offsets. It is exact for the newest
    /// transactions, and an estimate further back.
    /// </summary>
    public long SkippedBetween(Offset from, Offset upTo) =>
        SkippedBetween(from, upTo, static (spans, from, upTo) => spans.CountBetween(from, upTo));

    /// <summary>Like <see cref="SkippedBetween(Offset, Offset)"/>, but it counts only what is sure.</summary>
    public (long Count, bool IsExact) LeastSkippedBetween(Offset from, Offset upTo)
    {
        var (least, most) = BoundsByTransactions(from, upTo);
        var isCleaned = from < Log.GapsBelow || from < _view.Tier?.Bounds.CleanedBelow;
        return (
            SkippedBetween(from, upTo, static (spans, from, upTo) => spans.BoundsBetween(from, upTo).Least),
            least == most && !isCleaned && _producers.States is not null
        );
    }

    private long SkippedBetween(Offset from, Offset upTo, Func<OffsetSpans, Offset, Offset, long> count)
    {
        var tier = _view.Tier;
        var local = Offset.Max(from, Offset.Min(tier?.ServedFrom ?? from, upTo));
        // A restored partition, or a replica that began at the tiered end, has not seen the bucket's transactions.
        var inBucket =
            from < local && tier!.Remote is var remote
                ? Math.Max(
                    remote.EstimateRemoved(from, local),
                    remote.Skipped is { } spans ? Math.Min(local - from, count(spans, from, local)) : 0
                )
                : 0;
        // In the cleaned part the log's own count has the markers and aborted records too.
        var cleaned = Offset.Max(local, Offset.Min(Log.GapsBelow, upTo));
        return Math.Max(inBucket, SkippedByTransactions(from, local, count))
            + Math.Max(Log.EstimateRemoved(local, cleaned), SkippedByTransactions(local, cleaned, count))
            + SkippedByTransactions(cleaned, upTo, count);
    }

    private (long Least, long Most) BoundsByTransactions(Offset from, Offset upTo)
    {
        lock (_gate)
        {
            return _producers.States?.Transactions?.Skipped.BoundsBetween(from, upTo) ?? (0, 0);
        }
    }

    void ILogListener.UpdateAbortIndexes(AbortIndexes folder)
    {
        if (folder.IsEmpty && _view.Aborted.Recent.Length < AbortedTransactions.LeastOfWrite)
        {
            return;
        }

        var forgotten = Offset.Max(Log.StartOffset, Log.MarkersRemovedBelow);
        var producers = _producers.States;
        for (var aborted = Publish(null); aborted is not null; )
        {
            if (aborted.TryWrite(folder, Log.TailStartOffset) is not { } written)
            {
                folder.DeleteBelow(
                    aborted.Indexes is [var oldest, ..] ? Offset.Min(oldest.First, forgotten) : forgotten
                );
                return;
            }

            aborted = Publish(written);
        }

        // Null if the producers are not known, or have been read again meanwhile.
        AbortedTransactions? Publish(AbortIndex? index)
        {
            lock (_gate)
            {
                if (producers is null || _producers.States != producers || _fenceReason is not null)
                {
                    return null;
                }

                if (index is not null)
                {
                    producers.Transactions!.Add(index);
                }

                producers.Transactions?.ForgetBelow(forgotten);
                var aborted = producers.Transactions?.Aborted ?? AbortedTransactions.None;
                _view = _view.Aborted == aborted ? _view : _view with { Aborted = aborted };
                return aborted;
            }
        }
    }

    public long SkippedByTransactions(Offset from, Offset upTo) =>
        SkippedByTransactions(from, upTo, static (spans, from, upTo) => spans.CountBetween(from, upTo));

    private long SkippedByTransactions(Offset from, Offset upTo, Func<OffsetSpans, Offset, Offset, long> count)
    {
        if (from >= upTo || _producers.States?.Transactions is null)
        {
            return 0;
        }

        lock (_gate)
        {
            return _producers.States?.Transactions is { } transactions
                ? Math.Min(upTo - from, count(transactions.Skipped, from, upTo))
                : 0;
        }
    }

    /// <summary>The first offset from one on that is not known to be a marker or an aborted record.</summary>
    public Offset FirstNotSkipped(Offset from)
    {
        from = _view.Tier?.Remote.Skipped?.FirstOutside(from) ?? from;
        if (_producers.States?.Transactions is null)
        {
            return from;
        }

        lock (_gate)
        {
            return _producers.States?.Transactions?.Skipped.FirstOutside(from) ?? from;
        }
    }

    /// <summary>The last offset before one that is not known to be a marker or an aborted record; -1 if none is.</summary>
    public long LastNotSkipped(Offset upTo)
    {
        long last;
        lock (_gate)
        {
            last = _producers.States?.Transactions?.Skipped.LastOutside(upTo) ?? upTo.Value - 1;
        }

        return _view.Tier?.Remote.Skipped?.LastOutside(new Offset(last + 1)) ?? last;
    }

    /// <summary>Under the lock.</summary>
    private AppendOutcome AppendMarker(TransactionMarker marker, byte[] batch, ProducerStates producers, long nowMs)
    {
        if (_mirror is { Refusal.Message: var message })
        {
            return Refused(ErrorCode.PolicyViolation, message);
        }

        if (_replicas.InSync < Math.Min(_rules.MinInSyncReplicas, _replicas.Assigned))
        {
            return Refused(ErrorCode.NotEnoughReplicas, "Too few replicas are in sync.");
        }

        if (_fenceReason is not null)
        {
            return Refused(ErrorCode.KafkaStorageError, LogFault.Fenced.Describe(Log));
        }

        if (producers.Judge(marker) is { Error: not ErrorCode.None } verdict)
        {
            return Refused(verdict.Error, verdict.Message);
        }

        var offset = producers.IsOutdated(marker) ? NoOffset : Log.EndOffset;
        if (offset != NoOffset)
        {
            RecordBatchHeader.TryRead(batch, out var header);
            var options = new AppendOptions { DiskWasFull = false };
            var fault = Store(new ReadOnlySequence<byte>(batch), header, offset, _view.LeaderEpoch, options, nowMs);
            if (fault != LogFault.None)
            {
                return Refused(fault.ToErrorCode(), fault.Describe(Log));
            }

            PublishChange();
        }

        return new AppendOutcome(ErrorCode.None, null, offset, Log.EndOffset, -1, _view.LogStartOffset, null)
        {
            LeaderEpoch = _view.LeaderEpoch,
        };
    }

    /// <summary>Under the lock. The part of a new view that transactions decide.</summary>
    private (Offset LastStable, AbortedTransactions Aborted) StableBelow(Offset highWatermark, Offset start)
    {
        if (_producers.States is not { } producers)
        {
            // Nothing is known about the records that have come since.
            return (Offset.Max(start, Offset.Min(_view.LastStableOffset, highWatermark)), _view.Aborted);
        }

        if (producers.Transactions is not { } transactions)
        {
            return (highWatermark, AbortedTransactions.None);
        }

        producers.ForgetMirroredBelow(start);
        transactions.ForgetBelow(Offset.Max(start, Log.MarkersRemovedBelow));
        return (Offset.Max(start, transactions.LastStableOffset(highWatermark)), transactions.Aborted);
    }
}
