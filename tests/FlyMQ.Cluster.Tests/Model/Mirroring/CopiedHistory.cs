using System.Buffers;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Mirroring;

/// <summary>The part of a ledger that a mirror has written, and what it has to have in common with the source.</summary>
internal sealed class CopiedHistory(SimulatedCluster cluster, Ledger ledger, SourceLog source)
{
    private static readonly MirroredProducers Producers = MirroredProducers.Of(SimulatedSource.ClusterId);

    private readonly World _world = cluster.World;
    private readonly Dictionary<long, List<KeyedRecord>> _open = [];

    // The records outside transactions, and those with a commit marker.
    private readonly SortedDictionary<long, KeyedRecord> _committed = [];
    private readonly Dictionary<long, Offset> _decidedAt = [];
    private readonly HashSet<long> _transactional = [];
    private bool _hasEnded;
    private bool _isWithdrawn;

    /// <summary>The promotion withdraws the transactions whose commit markers lie at or beyond it.</summary>
    public Offset? WithdrawnFrom { get; set; }

    /// <summary>The source's batch that was entered last.</summary>
    public SourceBatch? Last { get; private set; }

    private MirroredTopic? Mark => cluster.Quorum.Topic!.Mirror;

    private bool IsCompacted => cluster.Settings.Compaction is not null;

    /// <summary>The cluster's own producers have ids, and none of a source.</summary>
    public static bool Owns(in RecordBatchHeader header) =>
        !header.HasProducerId || MirroredProducers.Contains(header.ProducerId);

    /// <summary>Judges the batch that follows the ledger's last.</summary>
    public Batch Enter(int node, ReadOnlyMemory<byte> bytes, in RecordBatchHeader header)
    {
        var original = source.EverAt(header.BaseOffset).FirstOrDefault(each => IsCopy(bytes, each));
        if (original is not null)
        {
            EnterCopy(node, original);
        }
        else if (header.IsControl && Withdrawal.Of(bytes.Span, header) is { } run)
        {
            Assert.True(run.Last >= WithdrawnFrom, "A transaction below the savepoint is withdrawn.");
            _hasEnded = true;
        }
        else if (header.IsControl && Mark is not { IsPromoting: false } && _open.ContainsKey(header.ProducerId))
        {
            Assert.False(KeyedHistory.Commits(bytes, header), "A promotion has committed a transaction.");
            _world.Count(Happening.AbortByPromotion);
            _hasEnded = true;
        }
        else if (header is not { RecordCount: 0, HasProducerId: false })
        {
            ledger.Fail($"Node {node} shows bytes at offset {header.BaseOffset} that the source has never had.");
        }

        _world.Count(header.RecordCount == 0 ? Happening.Bridge : Happening.Copy);
        NoteRecords(bytes, header);
        if (header is { IsTransactional: true, IsControl: false })
        {
            _transactional.UnionWith(KeyedRecord.AllOf(bytes, header).Select(record => record.Offset));
        }

        return new Batch
        {
            ProducerId = header.ProducerId,
            Number = (int)header.BaseOffset.Value,
            Acks = 0,
            Records = header.RecordCount,
            CreatedAtMs = Math.Min(header.MaxTimestamp - World.StartUnixMs, _world.NowMs),
            Bytes = bytes.ToArray(),
        };
    }

    /// <summary>All replicas have the promotion's markers. Until now each could show a withdrawn record, or not.</summary>
    public void EndWithdrawal()
    {
        _committed.Values.Where(IsInDoubt).ToList().ForEach(record => _committed.Remove(record.Offset));
        _isWithdrawn = true;
    }

    /// <summary>A batch of the cluster's own producers follows.</summary>
    public void EnterOwn(int node)
    {
        _hasEnded = true;
        var isOpen = _open.Values.Any(records => records[^1].Offset >= ledger.MayStartAt.Value);
        if (Mark?[ledger.Partition].IsPromoted == false || isOpen)
        {
            ledger.Fail(
                $"Early: node {node} has a producer's batch at offset {ledger.End}, before the promotion's end."
            );
        }
    }

    /// <summary>Whether a batch is an entered one, or what a cleaner has left of it.</summary>
    public bool Matches(ReadOnlyMemory<byte> bytes, in RecordBatchHeader header, Batch entered)
    {
        RecordBatchHeader.TryRead(entered.Bytes, out var whole);
        return bytes.Span.SequenceEqual(entered.Bytes)
            || (
                IsCompacted
                && (header.BaseOffset, header.NextOffset, header.LeaderEpoch)
                    == (whole.BaseOffset, whole.NextOffset, whole.LeaderEpoch)
                && (
                    header.IsControl
                        ? KeyedHistory.Commits(bytes, header) == KeyedHistory.Commits(entered.Bytes, whole)
                        : !KeyedRecord.AllOf(bytes, header).Except(KeyedRecord.AllOf(entered.Bytes, whole)).Any()
                )
            );
    }

    /// <summary>Whether a read may pass over batches. <see cref="CheckCommitted"/> finds those that a cleaner must not take.</summary>
    public bool MayLack(IEnumerable<Batch> batches) => IsCompacted || batches.All(batch => batch.Records == 0);

    /// <summary>Reads a replica that may lead with <c>read_committed</c>. It has to show what the source's markers say.</summary>
    public void CheckCommitted(BrokerProcess process)
    {
        if (
            !process.IsReady
            || process.Node.Process != process
            || !cluster.Quorum.Topic!.Partitions[ledger.Partition].IsComplete(process.Machine)
            || process.Local.Open[ledger.Partition] is not { Log.FenceReason: null, KnowsProducers: true } partition
        )
        {
            return;
        }

        cluster.Invariants.Check(process);
        var (view, shown) = (partition.View, new HashSet<KeyedRecord>());
        var start = Offset.Max(view.LogStartOffset, view.LocalStartOffset);
        for (var from = start; from < view.LastStableOffset; )
        {
            var read = partition.Reader.Read(
                view,
                new(from, 2000, true, true, LeaderEpoch.None, LeaderEpoch.None),
                mayFollow: true
            );
            // A start does not check deleted batches. A read that passes a damaged one has the replica copied anew.
            if (partition.Log.FenceReason is not null && process.Node.HadFlippedBit)
            {
                return;
            }

            Assert.Equal(ErrorCode.None, read.Error);
            using var records = read.Records;
            var bytes = new ArrayBufferWriter<byte>();
            records?.CopyTo(bytes);
            shown.UnionWith(Visible(bytes.WrittenMemory, read.Aborted));
            from = records is null ? view.LastStableOffset : read.NextOffset;
        }

        // A node that starts from a snapshot shows a decided transaction before its marker is committed.
        var isEarly = (KeyedRecord r) => _open.Values.Any(open => open.Contains(r)) && source.HasCommitted(r);
        if (
            shown.Except(_committed.Values).Where(r => r.Offset >= start.Value && !isEarly(r)).ToList()
            is [var wrong, ..]
        )
        {
            ledger.Fail($"Uncommitted: node {process.Machine} shows {wrong}.");
        }

        var staying = _committed.Values.Where(record => !IsInDoubt(record));
        var due = IsCompacted ? staying.GroupBy(record => record.Key, (_, all) => all.Last()) : staying;
        var isReadable = (KeyedRecord r) =>
            r.Offset >= start.Value
            && r.Offset < view.LastStableOffset.Value
            && _decidedAt[r.Offset] < view.LastStableOffset;
        if (due.Where(isReadable).Except(shown).ToList() is [var missing, ..])
        {
            ledger.Fail($"Lost: node {process.Machine} does not show {missing}.");
        }
    }

    /// <summary>Judges one answer to <c>read_committed</c>, which may come from the bucket.</summary>
    public void CheckAnswer(
        int node,
        ReadOnlyMemory<byte> batches,
        IReadOnlyList<Storage.AbortedTransaction> aborted,
        Offset from
    )
    {
        var shown = Visible(batches, aborted).ToHashSet();
        var decided = Visible(batches, []).Except(_open.Values.SelectMany(open => open));
        foreach (var record in decided.Where(record => record.Offset >= from.Value && !IsInDoubt(record)))
        {
            if (shown.Contains(record) != _committed.ContainsKey(record.Offset))
            {
                ledger.Fail($"Uncommitted: node {node} is wrong about the transaction of {record}.");
            }
        }
    }

    private static List<KeyedRecord> Visible(
        ReadOnlyMemory<byte> batches,
        IReadOnlyList<Storage.AbortedTransaction> aborted
    )
    {
        List<KeyedRecord> records = [];
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            var header = reader.Header;
            var isAborted =
                header.IsTransactional
                && aborted.Any(one =>
                    one.ProducerId == header.ProducerId
                    && one.FirstOffset <= header.LastOffset
                    && header.BaseOffset < one.LastOffset
                );
            records.AddRange(
                Owns(header) && !header.IsControl && !isAborted ? KeyedRecord.AllOf(reader.Current, header) : []
            );
        }

        return records;
    }

    private static bool IsCopy(ReadOnlyMemory<byte> bytes, SourceBatch original)
    {
        var (expected, header) = (original.Bytes.ToArray(), original.Header);
        var id = header.HasProducerId ? Producers.IdOf(header.ProducerId) : -1;
        RecordBatchHeader.WriteWithCrc(expected, header with { ProducerId = id });
        return bytes.Span[16..].SequenceEqual(expected.AsSpan(16));
    }

    private bool IsInDoubt(KeyedRecord record) =>
        !_isWithdrawn
        && _transactional.Contains(record.Offset)
        && _decidedAt.TryGetValue(record.Offset, out var marker)
        && marker >= WithdrawnFrom;

    private void EnterCopy(int node, SourceBatch batch)
    {
        var offset = batch.Header.BaseOffset;
        if (_hasEnded)
        {
            ledger.Fail($"Late: node {node} has a copied batch at offset {offset}, after the promotion.");
        }

        var before = batch.Previous;
        for (; before is { IsRemoved: true } && before != Last; before = before.Previous)
        {
            _world.Count(Happening.GapCopied);
        }

        if (before != Last)
        {
            ledger.Fail(
                $"Diverged: node {node} has offset {offset}, and lacks the batch that the source has before it."
            );
        }

        Last = batch;
    }

    private void NoteRecords(ReadOnlyMemory<byte> bytes, in RecordBatchHeader header)
    {
        var records = header.IsControl ? [] : KeyedRecord.AllOf(bytes, header);
        if (header.IsControl && _open.Remove(header.ProducerId, out var open) && KeyedHistory.Commits(bytes, header))
        {
            records = open;
        }
        else if (header is { IsTransactional: true, IsControl: false })
        {
            _open[header.ProducerId] = [.. _open.GetValueOrDefault(header.ProducerId) ?? [], .. records];
            return;
        }

        foreach (var record in records)
        {
            (_committed[record.Offset], _decidedAt[record.Offset]) = (record, header.BaseOffset);
        }
    }
}
