using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Transactions;

/// <summary>
/// The aborted transactions of a log, in the order of their markers. An instance never changes, so a reader needs no
/// lock. A longer list shares the array of the one before it.
/// </summary>
internal sealed class AbortedTransactions(AbortedTransaction[] array, int first, int end)
{
    public static readonly AbortedTransactions None = new([], 0, 0);

    public ReadOnlySpan<AbortedTransaction> All => array.AsSpan(first..end);

    /// <summary>May be called only on the newest list.</summary>
    public AbortedTransactions With(in AbortedTransaction aborted)
    {
        if (end < array.Length)
        {
            array[end] = aborted;
            return new AbortedTransactions(array, first, end + 1);
        }

        var larger = new AbortedTransaction[Math.Max(4, 2 * All.Length)];
        All.CopyTo(larger);
        larger[All.Length] = aborted;
        return new AbortedTransactions(larger, 0, All.Length + 1);
    }

    /// <summary>Leaves out those whose markers lie below an offset.</summary>
    public AbortedTransactions From(Offset offset)
    {
        if (first == end || array[first].LastOffset >= offset)
        {
            return this;
        }

        var kept = IndexOf(offset);
        return end - kept < array.Length / 4
            ? new AbortedTransactions(array[kept..end], 0, end - kept)
            : new AbortedTransactions(array, kept, end);
    }

    /// <summary>Those that overlap a range of offsets.</summary>
    public IReadOnlyList<AbortedTransaction> Between(Offset from, Offset upTo)
    {
        List<AbortedTransaction>? found = null;
        foreach (var aborted in array.AsSpan(IndexOf(from)..end))
        {
            if (aborted.FirstOffset < upTo)
            {
                (found ??= []).Add(aborted);
            }

            // Every later transaction begins at this offset or after it.
            if (aborted.LastStableOffset >= upTo)
            {
                break;
            }
        }

        return found ?? (IReadOnlyList<AbortedTransaction>)[];
    }

    private int IndexOf(Offset offset)
    {
        var (low, high) = (first, end);
        while (low < high)
        {
            var middle = low + ((high - low) / 2);
            (low, high) = array[middle].LastOffset < offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
