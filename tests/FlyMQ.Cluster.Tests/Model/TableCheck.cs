using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// Reads a compacted replica that may lead as a consumer with <c>read_committed</c> does, and compares the table of its
/// keys with the ledger's.
/// </summary>
internal sealed class TableCheck(BrokerProcess process, Partition partition, Ledger ledger, KeyedHistory history)
{
    private readonly ReadView _view = partition.View;
    private readonly Dictionary<byte, KeyedRecord> _table = [];

    public static void Run(BrokerProcess process, Ledger ledger)
    {
        if (
            ledger.Keys is { } history
            && process.IsReady
            && process.Node.Process == process
            && process.Cluster.Quorum.Topic!.Partitions[ledger.Partition].IsComplete(process.Machine)
            && process.Local.Open[ledger.Partition] is { Log.FenceReason: null, KnowsProducers: true } partition
        )
        {
            // The ledger has to have all that this step has committed.
            process.Cluster.Invariants.Check(process);
            new TableCheck(process, partition, ledger, history).Compare();
        }
    }

    /// <summary>The records that a client takes from one answer.</summary>
    public static List<KeyedRecord> CommittedIn(
        ReadOnlyMemory<byte> batches,
        IEnumerable<Storage.AbortedTransaction> all
    )
    {
        var listed = new Queue<Storage.AbortedTransaction>(all.OrderBy(aborted => aborted.FirstOffset));
        HashSet<long> aborting = [];
        List<KeyedRecord> records = [];
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            var header = reader.Header;
            while (listed.TryPeek(out var aborted) && aborted.FirstOffset <= header.LastOffset)
            {
                aborting.Add(listed.Dequeue().ProducerId);
            }

            if (header.IsControl && !KeyedHistory.Commits(reader.Current, header))
            {
                aborting.Remove(header.ProducerId);
            }
            else if (!header.IsControl && !(header.IsTransactional && aborting.Contains(header.ProducerId)))
            {
                records.AddRange(KeyedRecord.AllOf(reader.Current, header));
            }
        }

        return records;
    }

    private void Compare()
    {
        var stable = history.LastStableOffset(_view.HighWatermark);
        // A follower that has just started learns its last stable offset with its first answer.
        if (_view.LastStableOffset < stable && (_view.IsLeader || partition.Follower is { HasCaughtUp: true }))
        {
            ledger.Fail($"Stuck: node {process.Machine} is stable below {_view.LastStableOffset}, not {stable}.");
        }

        for (var from = _view.LocalStartOffset; from < _view.LastStableOffset; )
        {
            from = Fetch(from);
        }

        foreach (var latest in history.Latest.Where(record => record.Offset < _view.LastStableOffset.Value))
        {
            var isKept = latest.Value is not null && latest.Offset >= _view.LocalStartOffset.Value;
            if (_table.TryGetValue(latest.Key, out var found) ? found.Offset < latest.Offset : isKept)
            {
                ledger.Fail($"Lost: node {process.Machine} has [{found}] in the place of {latest}.");
            }

            if (
                latest.Value is null
                && latest.Offset >= _view.LocalStartOffset.Value
                && !_table.ContainsKey(latest.Key)
            )
            {
                process.World.Count(Happening.TombstoneGone);
            }
        }
    }

    private Offset Fetch(Offset from)
    {
        var none = LeaderEpoch.None;
        var read = partition.Reader.Read(
            _view,
            new(from, 2000, true, ReadCommitted: true, none, none),
            mayFollow: true
        );
        Assert.Equal(ErrorCode.None, read.Error);
        using var records = read.Records;
        if (records is null)
        {
            return _view.LastStableOffset;
        }

        var bytes = new ArrayBufferWriter<byte>(records.Length);
        records.CopyTo(bytes);
        var next = ledger.Show(process.Machine, bytes.WrittenMemory, from);
        CommittedIn(bytes.WrittenMemory, read.Aborted).FindAll(r => r.Offset >= from.Value).ForEach(Take);
        return next;
    }

    private void Take(KeyedRecord record)
    {
        if (!history.IsCommitted(record))
        {
            ledger.Fail($"Uncommitted: node {process.Machine} shows {record}.");
        }

        _table[record.Key] = record;
    }
}
