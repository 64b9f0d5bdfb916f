using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using FlyMQ.Base.Platforms;
using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// The last offset of each key, in a table of fixed size outside the heap. A key is known by its hash alone, so its
/// length costs no memory. One thread owns the map.
/// </summary>
/// <remarks>
/// Nearly every use of the table misses the processor's caches. So a put waits in a short queue while its slot is
/// loaded, and a bit for each offset tells without the table whether a record that was put has a successor.
/// </remarks>
public sealed unsafe class KeyMap : IDisposable
{
    private const double MaxLoad = 0.8;
    private const int QueueLength = 16;

    /// <summary>The bits get at most one of so many bytes.</summary>
    private const int BitsShare = 32;

    private readonly SipHash _hash;
    private readonly int _slots;
    private readonly int _maxKeys;
    private readonly Offset _from;
    private readonly int _bitWords;
    private readonly Entry[] _queue = new Entry[QueueLength];
    private Entry* _table;
    private int _keys;
    private long _queued;
    private long _stored;

    /// <param name="maxBytes">The most memory to take, up to 2 GiB.</param>
    /// <param name="records">The most records that will be put. A small log needs a small table.</param>
    /// <param name="from">The least offset that will be put.</param>
    /// <param name="upTo">No offset from here on will be put.</param>
    /// <exception cref="InsufficientMemoryException"/>
    public KeyMap(long maxBytes, long records, Offset from, Offset upTo, SipHash hash)
    {
        (_hash, _from, maxBytes) = (hash, from, Math.Min(maxBytes, int.MaxValue));
        _bitWords = (int)Math.Min(maxBytes / BitsShare / sizeof(ulong), (Math.Max(0, upTo - from) / 64) + 1);
        var maxSlots = (maxBytes - (_bitWords * sizeof(ulong))) / sizeof(Entry);
        _slots = (int)Math.Max(2, Math.Min(maxSlots, (records / MaxLoad) + 2));
        _maxKeys = (int)(_slots * MaxLoad);
        _table = (Entry*)Platform.Pages.Allocate(Bytes);
    }

    public int Bytes => (_slots * sizeof(Entry)) + (_bitWords * sizeof(ulong));

    private ulong* Replaced => (ulong*)(_table + _slots);

    /// <param name="offset">Greater than that of the last call.</param>
    /// <returns>False if the key is new and the map is full.</returns>
    public bool TryPut(ReadOnlySpan<byte> key, Offset offset)
    {
        ObjectDisposedException.ThrowIf(_table is null, this);
        var (low, high) = _hash.Of(key);
        var entry = new Entry(low, high, offset.Value + 1);
        if (_keys + (_queued - _stored) >= _maxKeys)
        {
            StoreQueued(leave: 0);
            return TryStore(entry);
        }

        if (Sse.IsSupported)
        {
            var slot = _table + SlotOf(low);
            Sse.Prefetch0(slot);
            Sse.Prefetch0((byte*)(slot + 1) - 1);
        }

        StoreQueued(leave: QueueLength - 1);
        _queue[_queued++ & (QueueLength - 1)] = entry;
        return true;
    }

    /// <summary>True if the key has a record after this offset.</summary>
    /// <param name="offset">Of a record that was put, or that lies before or after all those.</param>
    public bool HasLater(ReadOnlySpan<byte> key, Offset offset)
    {
        ObjectDisposedException.ThrowIf(_table is null, this);
        StoreQueued(leave: 0);
        if (BitOf(offset.Value) is { } bit)
        {
            return (Replaced[bit >> 6] & (1UL << (int)(bit & 63))) != 0;
        }

        var (low, high) = _hash.Of(key);
        return Find(low, high).NextOffset > offset.Value + 1;
    }

    public void Dispose()
    {
        if (_table is not null)
        {
            Platform.Pages.Free((nint)_table, Bytes);
            _table = null;
        }
    }

    // A put is queued only while the table has a slot for it.
    private void StoreQueued(int leave)
    {
        while (_queued - _stored > leave)
        {
            TryStore(_queue[_stored++ & (QueueLength - 1)]);
        }
    }

    private bool TryStore(in Entry next)
    {
        ref var entry = ref Find(next.Low, next.High);
        if (entry.NextOffset == 0)
        {
            if (_keys == _maxKeys)
            {
                return false;
            }

            _keys++;
        }
        else if (BitOf(entry.NextOffset - 1) is { } bit)
        {
            Replaced[bit >> 6] |= 1UL << (int)(bit & 63);
        }

        entry = next;
        return true;
    }

    private long? BitOf(long offset) => offset - _from.Value is >= 0 and var bit && bit >> 6 < _bitWords ? bit : null;

    private int SlotOf(ulong low) => (int)Math.BigMul(low, (ulong)_slots, out _);

    // The search ends, because one slot always stays empty.
    private ref Entry Find(ulong low, ulong high)
    {
        for (var slot = SlotOf(low); ; slot = slot + 1 == _slots ? 0 : slot + 1)
        {
            ref var entry = ref Unsafe.AsRef<Entry>(_table + slot);
            if (entry.NextOffset == 0 || (entry.Low == low && entry.High == high))
            {
                return ref entry;
            }
        }
    }

    /// <param name="NextOffset">The offset after the key's last record; 0 in an empty slot.</param>
    private readonly record struct Entry(ulong Low, ulong High, long NextOffset);
}
