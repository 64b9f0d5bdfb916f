using System.Runtime.CompilerServices;
using FlyMQ.Files.Platforms;
using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// The last offset of each key, in a table of fixed size outside the heap. A key is known by its hash alone, so its
/// length costs no memory. One thread owns the map.
/// </summary>
internal sealed unsafe class KeyMap : IDisposable
{
    private const double MaxLoad = 0.8;

    private readonly SipHash _hash;
    private readonly int _slots;
    private readonly int _maxKeys;
    private Entry* _table;
    private int _keys;

    /// <param name="maxBytes">The most memory to take, up to 2 GiB.</param>
    /// <param name="records">The most records that will be put. A small log needs a small table.</param>
    /// <exception cref="InsufficientMemoryException"/>
    public KeyMap(long maxBytes, long records, SipHash hash)
    {
        _hash = hash;
        _slots = (int)Math.Max(2, Math.Min(Math.Min(maxBytes, int.MaxValue) / sizeof(Entry), (records / MaxLoad) + 2));
        _maxKeys = (int)(_slots * MaxLoad);
        _table = (Entry*)Platform.Pages.Allocate(Bytes);
    }

    public int Bytes => _slots * sizeof(Entry);

    /// <returns>False if the key is new and the map is full.</returns>
    public bool TryPut(ReadOnlySpan<byte> key, Offset offset)
    {
        var (low, high) = _hash.Of(key);
        ref var entry = ref Find(low, high);
        if (entry.NextOffset == 0)
        {
            if (_keys == _maxKeys)
            {
                return false;
            }

            _keys++;
        }

        entry = new Entry(low, high, offset.Value + 1);
        return true;
    }

    /// <summary>True if the key has a record after this offset.</summary>
    public bool HasLater(ReadOnlySpan<byte> key, Offset offset)
    {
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

    // The search ends, because one slot always stays empty.
    private ref Entry Find(ulong low, ulong high)
    {
        ObjectDisposedException.ThrowIf(_table is null, this);
        for (var slot = (int)Math.BigMul(low, (ulong)_slots, out _); ; slot = slot + 1 == _slots ? 0 : slot + 1)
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
