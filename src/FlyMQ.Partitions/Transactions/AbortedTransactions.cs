using System.Collections.Immutable;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Transactions;

namespace FlyMQ.Partitions.Transactions;

/// <summary>
/// The aborted transactions of a log, in the order of their markers: the older ones in files, the newest in memory. An
/// instance never changes, so a reader needs no lock. A longer list shares the array of the one before it.
/// </summary>
public sealed class AbortedTransactions(
    ImmutableArray<AbortIndex> indexes,
    AbortedTransaction[] array,
    int first,
    int end,
    ImmutableList<AbortedTransaction> withdrawn
)
{
    /// <summary>A write to an index costs a flush, so it waits for so many.</summary>
    public const int LeastOfWrite = 256;

    public static readonly AbortedTransactions None = new([], [], 0, 0, []);

    private const int MostOfWrite = 32 << 10;

    public ImmutableArray<AbortIndex> Indexes => indexes;

    /// <summary>Those that no index has yet.</summary>
    public ReadOnlySpan<AbortedTransaction> Recent => array.AsSpan(first..end);

    /// <summary>The committed transactions that a mirror's promotion has aborted. They stay in memory.</summary>
    public ImmutableList<AbortedTransaction> Withdrawn => withdrawn;

    /// <summary>Each producer's come in the order of their offsets.</summary>
    public AbortedTransactions WithWithdrawn(in AbortedTransaction run) =>
        new(indexes, array, first, end, withdrawn.Add(run));

    /// <summary>May be called only on the newest list.</summary>
    public AbortedTransactions With(in AbortedTransaction aborted)
    {
        if (end < array.Length)
        {
            array[end] = aborted;
            return new AbortedTransactions(indexes, array, first, end + 1, withdrawn);
        }

        var larger = new AbortedTransaction[Math.Max(4, 2 * Recent.Length)];
        Recent.CopyTo(larger);
        larger[Recent.Length] = aborted;
        return new AbortedTransactions(indexes, larger, 0, Recent.Length + 1, withdrawn);
    }

    /// <summary>Takes a new last index, or a longer state of it, in the place of the recent ones that it has.</summary>
    public AbortedTransactions With(AbortIndex index) =>
        Keeping([.. indexes.Where(older => older.First < index.First), index], IndexOf(index.Last + 1));

    /// <summary>Leaves out those whose markers lie below an offset, as far as that frees anything.</summary>
    public AbortedTransactions From(Offset offset) =>
        withdrawn is [var run, ..] && run.LastOffset < offset ? WithoutWithdrawnBelow(offset).From(offset)
        : (indexes is [var oldest, ..] ? oldest.Last >= offset : first == end || array[first].LastOffset >= offset)
            ? this
        : Keeping([.. indexes.SkipWhile(index => index.Last < offset)], IndexOf(offset));

    /// <summary>Writes recent ones to an index, if there are enough.</summary>
    /// <param name="settled">Later ones stay in memory, so that a read from the log's tail touches no file.</param>
    /// <returns>The argument for <see cref="With(AbortIndex)"/>; null if nothing was written.</returns>
    /// <exception cref="IOException"/>
    public AbortIndex? TryWrite(AbortIndexes folder, Offset settled) =>
        Recent.Length >= LeastOfWrite && IndexOf(settled) - first is var count and >= LeastOfWrite
            ? folder.TryAppend(indexes.LastOrDefault(), Recent[..Math.Min(count, MostOfWrite)])
            : null;

    /// <summary>Those that overlap a range of offsets. Reads files if the range begins below the log's tail.</summary>
    /// <exception cref="IOException"/>
    public IReadOnlyList<AbortedTransaction> Between(Offset from, Offset upTo) =>
        withdrawn.IsEmpty ? EndedBetween(from, upTo) : AllBetween(from, upTo);

    private List<AbortedTransaction> AllBetween(Offset from, Offset upTo) =>
        [
            .. withdrawn
                .Where(run => run.LastOffset >= from && run.FirstOffset < upTo)
                .Concat(EndedBetween(from, upTo))
                .OrderBy(aborted => aborted.LastOffset),
        ];

    private AbortedTransactions WithoutWithdrawnBelow(Offset offset) =>
        new(indexes, array, first, end, withdrawn.RemoveAll(run => run.LastOffset < offset));

    private IReadOnlyList<AbortedTransaction> EndedBetween(Offset from, Offset upTo)
    {
        if (indexes.IsEmpty && first == end)
        {
            return [];
        }

        List<AbortedTransaction> found = [];
        foreach (var index in indexes)
        {
            if (index.Last >= from && index.Search(from, upTo, found))
            {
                return found;
            }
        }

        foreach (var aborted in array.AsSpan(IndexOf(from)..end))
        {
            if (AbortIndex.Collect(aborted, upTo, found))
            {
                break;
            }
        }

        return found;
    }

    private AbortedTransactions Keeping(ImmutableArray<AbortIndex> keptIndexes, int kept) =>
        end - kept < array.Length / 4
            ? new AbortedTransactions(keptIndexes, array[kept..end], 0, end - kept, withdrawn)
            : new AbortedTransactions(keptIndexes, array, kept, end, withdrawn);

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
