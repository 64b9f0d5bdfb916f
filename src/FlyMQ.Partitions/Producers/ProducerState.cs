using System.Net;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Producers;

/// <summary>A partition's memory of one idempotent producer (KIP-98, KIP-360). Only the partition's writer uses it.</summary>
internal sealed class ProducerState(long producerId)
{
    private BatchWindow _window;
    private AwaitedBatch? _awaited;

    public long ProducerId { get; } = producerId;

    public short Epoch { get; private set; } = -1;

    public int LastSequence => _window.IsEmpty ? -1 : _window.Newest.LastSequence;

    /// <summary>The log has nothing of the producer yet. Its first batch was refused, and has to come before all others.</summary>
    public bool IsAwaited { get; private set; }

    /// <summary>The number of entries that the producer has in a snapshot. A client that is awaited begins anew after a restart, with its first batch.</summary>
    public int SnapshotEntries => IsAwaited ? 0 : Math.Max(1, _window.Count);

    /// <summary>By this broker's clock: clients choose the timestamps of records, and must not choose when they are forgotten.</summary>
    public long LastAppendMs { get; private set; }

    public int CoordinatorEpoch { get; private set; } = -1;

    public Offset CurrentTransactionFirstOffset { get; private set; } = new(-1);

    public bool IsInTransaction => CurrentTransactionFirstOffset >= Offset.Zero;

    /// <summary>The producer's last marker since the state was read back; −1 without one.</summary>
    public Offset LastMarkerOffset { get; private set; } = new(-1);

    /// <summary>The address whose share the producer counts in. Null if the partition was not crowded when the producer came.</summary>
    public IPAddress? Payer { get; set; }

    /// <summary>Towards those that were silent longer; the table's list.</summary>
    public ProducerState? Older { get; set; }

    public ProducerState? Newer { get; set; }

    public static ProducerState From(in ProducerSnapshotEntry entry)
    {
        var state = new ProducerState(entry.ProducerId) { Epoch = entry.ProducerEpoch };
        state.Restore(entry);
        return state;
    }

    /// <summary>A producer that is known by a refused batch alone.</summary>
    public static ProducerState Awaited(long producerId, AwaitedBatch refused, long nowMs)
        => new(producerId) { Epoch = refused.Epoch, IsAwaited = true, _awaited = refused, LastAppendMs = nowMs };

    /// <summary>Takes the next entry of a snapshot: a newer batch of the same epoch.</summary>
    public void Restore(in ProducerSnapshotEntry entry)
    {
        LastAppendMs = entry.TimestampMs;
        CoordinatorEpoch = Math.Max(-1, entry.CoordinatorEpoch);
        if (entry.CoordinatorEpoch < -1)
        {
            _window.EarlierSequences = -1 - entry.CoordinatorEpoch;
        }

        CurrentTransactionFirstOffset = entry.CurrentTxnFirstOffset;
        if (entry.LastSequence >= 0)
        {
            var first = (int)(((long)entry.LastSequence - entry.OffsetDelta) & int.MaxValue);
            _window.Add(new AppendedBatch(first, entry.LastSequence, entry.LastOffset, entry.OffsetDelta, entry.TimestampMs));
        }
    }

    /// <summary>A client's batch. Duplicates are looked for first, as Kafka does; anything that fits neither is out of order.</summary>
    public ProducerVerdict Judge(in RecordBatchHeader batch) => batch switch
    {
        _ when batch.ProducerEpoch == Epoch && _window.TryFind(batch.BaseSequence, batch.LastSequence, out var original) => ProducerVerdict.Duplicate(original),
        _ when batch.ProducerEpoch < Epoch => StaleEpoch(batch),
        // A new epoch begins at 0 (KIP-360).
        _ when batch.ProducerEpoch > Epoch => batch.BaseSequence == 0 ? ProducerVerdict.Accept : OutOfOrder(batch, 0),
        _ when batch.BaseSequence == NextSequence => ProducerVerdict.Accept,
        _ when _window.HasEarlier(batch) => ProducerVerdict.OldDuplicate(_window[BatchWindow.Capacity - 1].FirstOffset),
        _ when IsAwaited && _awaited!.Follows(batch.BaseSequence) => ProducerVerdict.Accept,
        _ => OutOfOrder(batch, NextSequence),
    };

    /// <summary>The batch that has to come next in an epoch; null if there is none.</summary>
    public AwaitedBatch? AwaitedIn(short epoch) => epoch == _awaited?.Epoch ? _awaited : null;

    /// <summary>Notes the refusal of a known producer's next batch.</summary>
    /// <param name="refused">Null if the refusal is final.</param>
    /// <param name="nowMs">A refusal counts like an append here. If the producer expired now, its next batch in flight would be taken for its first.</param>
    public void Await(AwaitedBatch? refused, long nowMs) => (_awaited, LastAppendMs) = (refused, nowMs);

    /// <summary>Takes an epoch's next batch for one that a former leader has refused, unless it is awaited already.</summary>
    public void AwaitOvertaken(short epoch, long connection) =>
        _awaited = AwaitedIn(epoch) ?? new AwaitedBatch(epoch, epoch == Epoch ? NextSequence : 0, ErrorCode.NotLeaderOrFollower, connection);

    public void LeaveTransaction() => CurrentTransactionFirstOffset = new Offset(-1);

    public void SilentSince(long timeMs) => LastAppendMs = timeMs;

    /// <summary>The oldest remembered batch that a log lacks once it ends at an offset; null if it lacks none.</summary>
    public AwaitedBatch? FirstCutAt(Offset end)
    {
        for (var age = _window.Count - 1; age >= 0; age--)
        {
            if (_window[age].NextOffset > end)
            {
                return new AwaitedBatch(Epoch, _window[age].FirstSequence, ErrorCode.NotLeaderOrFollower, refusedOn: 0);
            }
        }

        return null;
    }

    /// <summary>This broker's own batch: it may be a marker without sequences, but not of an epoch that was fenced.</summary>
    public ProducerVerdict JudgeOwn(in RecordBatchHeader batch) => batch.ProducerEpoch < Epoch ? StaleEpoch(batch) : ProducerVerdict.Accept;

    /// <summary>Remembers a batch that is in the log now. Checks nothing: recovery replays batches that were checked once.</summary>
    public void Apply(in RecordBatchHeader batch, Offset baseOffset, long nowMs, StoredMarker? marker = null)
    {
        if (marker is { } end)
        {
            (CurrentTransactionFirstOffset, LastMarkerOffset, CoordinatorEpoch) = (new Offset(-1), baseOffset, Math.Max(CoordinatorEpoch, end.CoordinatorEpoch));
        }
        else if (TransactionIndex.IsData(batch) && !IsInTransaction)
        {
            CurrentTransactionFirstOffset = baseOffset;
        }

        (_awaited, IsAwaited) = (null, false);
        if (batch.ProducerEpoch != Epoch)
        {
            Epoch = batch.ProducerEpoch;
            _window.Clear();
        }

        if (!batch.IsControl && batch.BaseSequence >= 0)
        {
            _window.Add(new AppendedBatch(batch.BaseSequence, batch.LastSequence, baseOffset + batch.LastOffsetDelta, batch.LastOffsetDelta, batch.MaxTimestamp));
        }

        LastAppendMs = nowMs;
    }

    /// <summary>
    /// Adds an entry for each batch that is remembered, the newest last: a client may send all of them again after a restart. Kafka's snapshots have the newest alone, and whoever reads
    /// this one as Kafka does keeps the last entry of each producer.
    /// </summary>
    /// <remarks>Only the last entry's coordinator epoch counts. So in the oldest of five, a value below −1 holds <see cref="BatchWindow.EarlierSequences"/>.</remarks>
    public void AddTo(List<ProducerSnapshotEntry> snapshot)
    {
        if (IsAwaited)
        {
            return;
        }

        if (_window.IsEmpty)
        {
            snapshot.Add(new ProducerSnapshotEntry(ProducerId, Epoch, -1, new Offset(-1), 0, LastAppendMs, CoordinatorEpoch, CurrentTransactionFirstOffset));
        }

        for (var age = _window.Count - 1; age >= 0; age--)
        {
            var batch = _window[age];
            var epochField = age == BatchWindow.Capacity - 1 && _window.EarlierSequences > 0 ? -1 - _window.EarlierSequences : CoordinatorEpoch;
            snapshot.Add(new ProducerSnapshotEntry(ProducerId, Epoch, batch.LastSequence, batch.LastOffset, batch.OffsetDelta, LastAppendMs, epochField, CurrentTransactionFirstOffset));
        }
    }

    public ActiveProducer Describe() => new(ProducerId, Epoch, LastSequence, LastAppendMs, CoordinatorEpoch, CurrentTransactionFirstOffset);

    // An epoch of which only markers are known begins at 0.
    private int NextSequence => _window.IsEmpty ? _awaited?.Sequence ?? 0 : RecordBatchHeader.IncrementSequence(LastSequence, 1);

    private ProducerVerdict StaleEpoch(in RecordBatchHeader batch)
        => ProducerVerdict.Reject(ErrorCode.InvalidProducerEpoch, $"Producer {ProducerId} is at epoch {Epoch}; the batch is of epoch {batch.ProducerEpoch}.");

    private ProducerVerdict OutOfOrder(in RecordBatchHeader batch, int expected) => ProducerVerdict.Reject(
        ErrorCode.OutOfOrderSequenceNumber,
        $"Producer {ProducerId}, epoch {batch.ProducerEpoch}: sequence {batch.BaseSequence} came where {expected} was expected.");
}
