using System.Runtime.CompilerServices;

namespace FlyMQ.Storage.Segments;

/// <summary>Entries of an index in memory: added by one thread, read by any.</summary>
public sealed class IndexArray<T>(T[] entries, int count)
    where T : struct
{
    private const int FirstEntries = 8;

    private T[] _entries = entries;
    private int _count = count;

    public int Count => Volatile.Read(ref _count);

    public int Bytes => _entries.Length * Unsafe.SizeOf<T>();

    public T this[int index] => Volatile.Read(ref _entries)[index];

    public void Add(T entry)
    {
        if (_count == _entries.Length)
        {
            var larger = new T[Math.Max(FirstEntries, _entries.Length * 2)];
            _entries.AsSpan().CopyTo(larger);
            Volatile.Write(ref _entries, larger);
        }

        _entries[_count] = entry;
        Volatile.Write(ref _count, _count + 1);
    }

    /// <summary>The last entry that is on this side of an ascending order; null when none is.</summary>
    public T? LastWhile(long wanted, Func<T, long, bool> isBelow) => CountWhile(wanted, isBelow) is > 0 and var count ? this[count - 1] : null;

    /// <summary>How many entries at the beginning are on this side of an ascending order.</summary>
    public int CountWhile(long wanted, Func<T, long, bool> isBelow)
    {
        // The count is read first: the array may only have grown since.
        int low = 0, high = Volatile.Read(ref _count);
        var entries = Volatile.Read(ref _entries);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (isBelow(entries[middle], wanted))
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}
