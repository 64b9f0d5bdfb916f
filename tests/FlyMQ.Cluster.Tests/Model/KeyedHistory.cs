using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A ledger's records and transactions in a compacted topic: the model that cleaned logs are held to.</summary>
internal sealed class KeyedHistory(World world, Action<string> fail)
{
    private readonly Dictionary<long, (KeyedRecord Record, Transaction? Transaction)> _records = [];
    private readonly Dictionary<long, bool> _markerCommits = [];
    private readonly Dictionary<long, Transaction> _open = [];
    private readonly Dictionary<byte, KeyedRecord> _latest = [];
    private readonly List<(Offset First, Transaction Transaction)> _transactions = [];

    /// <summary>The last record of each key that is outside a transaction, or has a commit marker.</summary>
    public IEnumerable<KeyedRecord> Latest => _latest.Values;

    /// <summary>Those of <see cref="Latest"/> that no transaction replaces which is decided, and lacks only its marker.</summary>
    public IEnumerable<KeyedRecord> SurelyLatest =>
        Latest.Where(latest =>
            !_open
                .Values.SelectMany(transaction => transaction.Commits ? transaction.Batches : [])
                .Where(batch => batch.CommittedAt?.Value > latest.Offset)
                .SelectMany(batch => Enumerable.Range((int)batch.CommittedAt!.Value.Value, batch.Records))
                .Any(offset => _records[offset].Record.Key == latest.Key)
        );

    public static bool Commits(ReadOnlyMemory<byte> marker, in RecordBatchHeader header)
    {
        Assert.True(ControlRecord.TryReadMarker(marker, header, out var commits, out _));
        return commits;
    }

    /// <remarks>A node that starts from a snapshot shows a decided transaction before its marker is committed.</remarks>
    public bool IsCommitted(KeyedRecord record) => _records[record.Offset].Transaction is null or { Commits: true };

    public Offset LastStableOffset(Offset highWatermark) =>
        _transactions.FindIndex(each => !(each.Transaction.MarkerAt < highWatermark)) is >= 0 and var open
            ? Offset.Min(_transactions[open].First, highWatermark)
            : highWatermark;

    public void Enter(Batch batch, ReadOnlyMemory<byte> bytes, in RecordBatchHeader header)
    {
        if (header.IsControl)
        {
            End(header, _markerCommits[header.BaseOffset.Value] = Commits(bytes, header));
            return;
        }

        if (batch.Transaction is { } transaction)
        {
            if (
                transaction.MarkerAt is not null
                || _open.GetValueOrDefault(batch.ProducerId, transaction) != transaction
            )
            {
                fail($"Zombie: {batch} is at offset {header.BaseOffset}, outside its transaction.");
            }

            if (_open.TryAdd(batch.ProducerId, transaction))
            {
                _transactions.Add((header.BaseOffset, transaction));
            }
        }

        foreach (var record in KeyedRecord.AllOf(bytes, header))
        {
            _records[record.Offset] = (record, batch.Transaction);
            if (batch.Transaction is null)
            {
                _latest[record.Key] = record;
            }
        }
    }

    /// <summary>Whether a batch has nothing but what was entered at its offsets. A cleaner may have thinned it.</summary>
    public bool Has(ReadOnlyMemory<byte> bytes, in RecordBatchHeader header) =>
        header.IsControl
            ? _markerCommits.TryGetValue(header.BaseOffset.Value, out var commits) && commits == Commits(bytes, header)
            : KeyedRecord.AllOf(bytes, header).TrueForAll(r => _records.GetValueOrDefault(r.Offset).Record == r);

    private void End(in RecordBatchHeader marker, bool commits)
    {
        if (!_open.Remove(marker.ProducerId, out var transaction))
        {
            return;
        }

        if (commits != transaction.Commits || (commits && transaction.Batches.Exists(b => b.CommittedAt is null)))
        {
            fail($"Lost: the marker at offset {marker.BaseOffset} does not fit its transaction.");
        }

        transaction.MarkerAt = marker.BaseOffset;
        world.Count(commits ? Happening.Commit : Happening.Abort);
        foreach (var batch in commits ? transaction.Batches : [])
        {
            for (var i = 0; i < batch.Records; i++)
            {
                var (record, _) = _records[batch.CommittedAt!.Value.Value + i];
                if (!_latest.TryGetValue(record.Key, out var known) || known.Offset < record.Offset)
                {
                    _latest[record.Key] = record;
                }
            }
        }
    }
}
