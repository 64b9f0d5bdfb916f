using FlyMQ.Partitions.Mirroring;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Transactions;

namespace FlyMQ.Partitions.Transactions;

/// <summary>
/// The transactions in one log: those that are open, those that were aborted, and the offsets that no reader of
/// committed records gets. It follows from the log alone, and is saved in the producers' snapshots. Touched under the
/// partition's lock only.
/// </summary>
public sealed class TransactionIndex
{
    public const int SkippedSpans = 64;

    private const int SpansOfTransaction = 16,
        AbortedOfRecovery = 16 << 10;

    // The kinds of entries that it adds to a snapshot. They stand in the place of a sequence, which is never below -1.
    private const int AbortedEntry = -2,
        SkippedEntry = -3,
        OpenSpanEntry = -4,
        WithdrawnEntry = -6;

    private readonly Dictionary<long, Open> _open = new(SeededComparer<long>.Instance);

    /// <summary>The first offsets of the open transactions, and of those in <see cref="_ended"/>.</summary>
    private readonly SortedSet<Offset> _unstable = [];

    /// <summary>Transactions whose markers are not committed yet, in the order of the markers.</summary>
    private readonly Queue<(Offset First, Offset Marker)> _ended = new();

    private int _openSpans;

    /// <summary>The offsets of markers and aborted records. Deleted ones stay, because they are no loss to a group.</summary>
    public OffsetSpans Skipped { get; } = new(SkippedSpans);

    public AbortedTransactions Aborted { get; private set; } = AbortedTransactions.None;

    public int SnapshotEntries =>
        Aborted.Indexes.Length + Aborted.Recent.Length + Aborted.Withdrawn.Count + Skipped.All.Count + _openSpans;

    public IEnumerable<Open> AllOpen => _open.Values;

    /// <summary>True for a batch that begins or continues a transaction. Compaction may leave an empty one.</summary>
    public static bool IsData(in RecordBatchHeader batch) =>
        batch is { IsTransactional: true, IsControl: false, HasProducerId: true, RecordCount: > 0 };

    public static bool IsMarker(in RecordBatchHeader batch) =>
        batch is { IsTransactional: true, IsControl: true, HasProducerId: true };

    public static bool IsOwn(in ProducerSnapshotEntry entry) => entry.LastSequence < -1;

    public Open? Find(long producerId) => _open.GetValueOrDefault(producerId);

    public bool HasUnstableBelow(Offset offset) => _unstable.Count > 0 && _unstable.Min < offset;

    /// <summary>Notes a batch of a transaction that is in the log now.</summary>
    public void Add(in RecordBatchHeader batch, Offset baseOffset, long nowMs) =>
        AddSpan(batch.ProducerId, OffsetSpan.Of(baseOffset, baseOffset + (batch.LastOffsetDelta + 1L)), nowMs);

    /// <summary>Notes a marker that is in the log now.</summary>
    public void End(long producerId, Offset marker, bool aborts)
    {
        Skipped.Add(OffsetSpan.Of(marker, marker + 1));
        if (!_open.Remove(producerId, out var open))
        {
            return;
        }

        _open.ShrinkIfSparse();
        _openSpans -= open.Spans.All.Count;
        _ended.Enqueue((open.FirstOffset, marker));
        if (!aborts)
        {
            return;
        }

        // An ended transaction may make this too low, which only lets a search go on for longer.
        var others = _unstable.Where(first => first != open.FirstOffset);
        Aborted = Aborted.With(
            new AbortedTransaction(producerId, open.FirstOffset, marker, others.FirstOrDefault(marker + 1))
        );
        foreach (var span in open.Spans.All)
        {
            Skipped.Add(span);
        }
    }

    /// <summary>Notes what a marker withdraws, if anything.</summary>
    public void Withdraw(Withdrawal? withdrawal)
    {
        if (withdrawal is { } run)
        {
            Aborted = Aborted.WithWithdrawn(run.Aborted);
        }
    }

    /// <summary>Takes an open transaction for committed.</summary>
    public void CommitWithoutMarker(long producerId)
    {
        if (_open.Remove(producerId, out var open))
        {
            _open.ShrinkIfSparse();
            _openSpans -= open.Spans.All.Count;
            _unstable.Remove(open.FirstOffset);
        }
    }

    /// <summary>The offset below which every transaction has a committed marker.</summary>
    public Offset LastStableOffset(Offset highWatermark)
    {
        while (_ended.TryPeek(out var ended) && ended.Marker < highWatermark)
        {
            _unstable.Remove(_ended.Dequeue().First);
            _ended.ShrinkIfSparse();
        }

        return _unstable.Count == 0 ? highWatermark : Offset.Min(_unstable.Min, highWatermark);
    }

    /// <summary>The log has nothing of aborted transactions below an offset any more.</summary>
    public void ForgetBelow(Offset offset) => Aborted = Aborted.From(offset);

    /// <summary>Takes the result of <see cref="AbortedTransactions.TryWrite"/>.</summary>
    public void Add(AbortIndex index) => Aborted = Aborted.With(index);

    /// <summary>Moves settled aborted transactions to disk. Only for an index that nobody else has yet.</summary>
    /// <exception cref="IOException"/>
    public void WriteAborted(AbortIndexes folder, Offset settled)
    {
        while (Aborted.TryWrite(folder, settled) is { } index)
        {
            Add(index);
        }
    }

    /// <summary>Finds the aborted transactions again, after a file of them was lost. The same holds as above.</summary>
    /// <param name="batches">All of the log that this index has seen.</param>
    /// <exception cref="IOException"/>
    public void RebuildAborted(IEnumerable<CheckedBatch> batches, AbortIndexes folder, Offset settled)
    {
        var rebuilt = new TransactionIndex();
        foreach (var batch in batches)
        {
            var header = batch.Header;
            if (StoredMarker.Of(batch) is { } marker)
            {
                rebuilt.End(header.ProducerId, header.BaseOffset, marker.Aborts);
                rebuilt.Withdraw(marker.Withdraws);
                _ = rebuilt.LastStableOffset(header.NextOffset);
                rebuilt.WriteAbortedIfMany(folder, settled);
            }
            else if (IsData(header))
            {
                rebuilt.Add(header, header.BaseOffset, nowMs: 0);
            }
        }

        Aborted = rebuilt.Aborted;
    }

    /// <summary>Bounds the memory of a recovery, with few flushes.</summary>
    /// <exception cref="IOException"/>
    public void WriteAbortedIfMany(AbortIndexes folder, Offset settled)
    {
        if (Aborted.Recent.Length % AbortedOfRecovery == 0)
        {
            WriteAborted(folder, settled);
        }
    }

    public void AddTo(List<ProducerSnapshotEntry> snapshot)
    {
        snapshot.AddRange(
            Aborted.Indexes.Select(index => Entry(AbortIndex.SnapshotEntry, -1, index.First, index.Last, index.Count))
        );
        foreach (var aborted in Aborted.Recent)
        {
            var (first, last) = (aborted.FirstOffset, aborted.LastOffset);
            snapshot.Add(Entry(AbortedEntry, aborted.ProducerId, first, last, aborted.LastStableOffset.Value));
        }

        snapshot.AddRange(
            Aborted.Withdrawn.Select(run => Entry(WithdrawnEntry, run.ProducerId, run.FirstOffset, run.LastOffset, 0))
        );
        snapshot.AddRange(Skipped.All.Select(span => Entry(SkippedEntry, -1, span.From, span.To, span.Count)));
        foreach (var open in _open.Values)
        {
            snapshot.AddRange(
                open.Spans.All.Select(span => Entry(OpenSpanEntry, open.ProducerId, span.From, span.To, span.Count))
            );
        }
    }

    /// <summary>Takes back an entry of <see cref="AddTo"/>. They come in the order in which they were added.</summary>
    /// <param name="lastAppendMs">When the entry's producer last wrote.</param>
    public void Restore(in ProducerSnapshotEntry entry, long lastAppendMs, AbortIndexes? folder)
    {
        var (first, last, number) = (entry.CurrentTxnFirstOffset, entry.LastOffset, entry.TimestampMs);
        switch (entry.LastSequence)
        {
            case AbortedEntry:
                Aborted = Aborted.With(new AbortedTransaction(entry.ProducerId, first, last, new Offset(number)));
                break;
            case AbortIndex.SnapshotEntry:
                Add(new AbortIndex(folder!, first, last, number));
                break;
            case WithdrawnEntry:
                Withdraw(new Withdrawal(entry.ProducerId, entry.ProducerEpoch, first, last));
                break;
            case SkippedEntry:
                Skipped.Add(new OffsetSpan(first, last, number));
                break;
            case OpenSpanEntry:
                AddSpan(entry.ProducerId, new OffsetSpan(first, last, number), lastAppendMs);
                break;
            default:
                break;
        }
    }

    /// <summary>The log cannot be read from an offset on, so nothing there is known to be committed.</summary>
    public void HoldAt(Offset offset) => _unstable.Add(offset);

    private static ProducerSnapshotEntry Entry(int kind, long producerId, Offset first, Offset last, long number) =>
        new(producerId, ProducerEpoch: -1, kind, last, OffsetDelta: 0, number, CoordinatorEpoch: -1, first);

    private void AddSpan(long producerId, OffsetSpan span, long nowMs)
    {
        if (!_open.TryGetValue(producerId, out var open))
        {
            _open.Add(producerId, open = new Open(producerId, span.From, nowMs));
            _unstable.Add(span.From);
        }

        _openSpans -= open.Spans.All.Count;
        open.Spans.Add(span);
        _openSpans += open.Spans.All.Count;
    }

    /// <summary>A transaction that has records in the log, and no marker.</summary>
    /// <param name="sinceMs">When this node saw its first batch, or a later time after a restart.</param>
    public sealed class Open(long producerId, Offset firstOffset, long sinceMs)
    {
        public long ProducerId => producerId;

        public Offset FirstOffset => firstOffset;

        public long SinceMs => sinceMs;

        /// <summary>The offsets of its records.</summary>
        public OffsetSpans Spans { get; } = new(SpansOfTransaction);

        /// <summary>The coordinator's word for it. Null if the transaction began under another leader.</summary>
        public TransactionGuard? Verified { get; set; }
    }
}
