using System.Numerics;
using System.Runtime.InteropServices;

namespace FlyMQ.Protocol;

/// <summary>
/// A hash table keeps its size when entries are removed. A client could fill and empty the table of one group or session after the other, and no count of entries would show that memory.
/// So the owner of such a table shrinks it. That ends its enumerators.
/// </summary>
public static class SparseTables
{
    /// <summary>Changes the sum of a key, such as what an address holds. A key whose sum is zero leaves the table, and the table shrinks with it.</summary>
    /// <returns>The new sum.</returns>
    public static TSum AddTo<TKey, TSum>(this Dictionary<TKey, TSum> sums, TKey key, TSum more)
        where TKey : notnull
        where TSum : struct, IBinaryInteger<TSum>
    {
        var sum = CollectionsMarshal.GetValueRefOrAddDefault(sums, key, out _) += more;
        if (TSum.IsZero(sum))
        {
            sums.Remove(key);
            sums.ShrinkIfSparse();
        }

        return sum;
    }

    public static void ShrinkIfSparse<TKey, TValue>(this Dictionary<TKey, TValue> table)
        where TKey : notnull
    {
        if (IsSparse(table.Count, table.Capacity))
        {
            table.TrimExcess();
        }
    }

    public static void ShrinkIfSparse<T>(this HashSet<T> table)
    {
        if (IsSparse(table.Count, table.Capacity))
        {
            table.TrimExcess();
        }
    }

    public static void ShrinkIfSparse<T>(this Queue<T> queue)
    {
        if (IsSparse(queue.Count, queue.Capacity))
        {
            queue.TrimExcess();
        }
    }

    // A table doubles when it is full. At a quarter, one that goes up and down by a few entries is not copied each time.
    public static bool IsSparse(int count, int capacity) => capacity > 8 && count < capacity / 4;
}
