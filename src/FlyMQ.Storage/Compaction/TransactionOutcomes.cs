using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// Learns from a log's markers how its transactions ended. It reads ahead only as far as a question needs, and remembers
/// only open and aborted transactions. One thread owns it.
/// </summary>
/// <param name="batches">The batches from an offset up to the high watermark, each with its marker's type if it is one.</param>
/// <param name="maxTransactions">Once it remembers so many, transactions that begin later count as undecided.</param>
/// <param name="hasLostMarker">Whether a batch without a marker among those counts as committed all the same.</param>
public sealed class TransactionOutcomes(
    Func<Offset, IEnumerable<(RecordBatchHeader Header, ControlRecordType? Marker)>> batches,
    int maxTransactions,
    Func<RecordBatchHeader, bool> hasLostMarker
) : IDisposable
{
    // Sorted, because clients choose producer ids and could make a hash table slow.
    private readonly SortedDictionary<long, Offset> _open = [];
    private readonly SortedDictionary<long, List<(Offset First, Offset Marker)>> _aborted = [];
    private IEnumerator<(RecordBatchHeader Header, ControlRecordType? Marker)>? _ahead;
    private Offset _readUpTo;
    private Offset _fullAt = new(long.MaxValue);
    private int _remembered;

    /// <summary>Has the transactions that are aborted in spite of their commit markers.</summary>
    public TransactionOutcomes? Withdrawn { get; init; }

    /// <summary>For batches whose transactions are all decided. Only <see cref="IsAborted"/> may be asked.</summary>
    /// <param name="aborted">In the order of their markers.</param>
    public static TransactionOutcomes Of(IEnumerable<AbortedTransaction> aborted)
    {
        var outcomes = new TransactionOutcomes(static _ => [], maxTransactions: 0, static _ => true);
        foreach (var (producerId, first, marker, _) in aborted)
        {
            outcomes.NoteAborted(producerId, first, marker);
        }

        return outcomes;
    }

    /// <summary>Called for the transactional batches with records, in the order of their offsets.</summary>
    /// <returns>False if the batch's marker is not known.</returns>
    public bool TryDecide(in RecordBatchHeader batch)
    {
        _ahead ??= batches(batch.BaseOffset).GetEnumerator();
        while (batch.BaseOffset < _fullAt)
        {
            var isOpen = _open.TryGetValue(batch.ProducerId, out var first) && first <= batch.BaseOffset;
            if (batch.BaseOffset < _readUpTo && !isOpen)
            {
                return true;
            }

            if (!_ahead.MoveNext())
            {
                return hasLostMarker(batch);
            }

            Note(_ahead.Current.Header, _ahead.Current.Marker);
        }

        return false;
    }

    /// <summary>Right for the batches that were decided, and false for those before the first.</summary>
    public bool IsAborted(in RecordBatchHeader batch)
    {
        if (Withdrawn?.IsAborted(batch) == true)
        {
            return true;
        }

        if (!batch.IsTransactional || !_aborted.TryGetValue(batch.ProducerId, out var ranges))
        {
            return false;
        }

        var before = ~ranges.BinarySearch((batch.BaseOffset, new Offset(long.MaxValue))) - 1;
        return before >= 0 && batch.BaseOffset < ranges[before].Marker;
    }

    /// <summary>Lets go of the segment that was read last. <see cref="IsAborted"/> still answers.</summary>
    public void Dispose() => _ahead?.Dispose();

    private void Note(in RecordBatchHeader batch, ControlRecordType? marker)
    {
        _readUpTo = batch.NextOffset;
        if (marker is { } type && _open.TryGetValue(batch.ProducerId, out var first))
        {
            End(batch, type, first);
        }
        else if (batch is { IsTransactional: true, IsControl: false } && !_open.ContainsKey(batch.ProducerId))
        {
            if (_remembered == maxTransactions || batch.BaseOffset > _fullAt)
            {
                _fullAt = Offset.Min(_fullAt, batch.BaseOffset);
                return;
            }

            _open[batch.ProducerId] = batch.BaseOffset;
            _remembered++;
        }
    }

    private void End(in RecordBatchHeader marker, ControlRecordType type, Offset first)
    {
        _open.Remove(marker.ProducerId);
        if (type == ControlRecordType.Commit)
        {
            _remembered--;
            return;
        }

        NoteAborted(marker.ProducerId, first, marker.BaseOffset);
    }

    private void NoteAborted(long producerId, Offset first, Offset marker)
    {
        if (!_aborted.TryGetValue(producerId, out var ranges))
        {
            _aborted[producerId] = ranges = new(1);
        }

        ranges.Add((first, marker));
    }
}
