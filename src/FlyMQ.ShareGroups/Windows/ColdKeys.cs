using System.Runtime.InteropServices;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>Finds the cold jobs of a key. It has their hashes and offsets in order, in under 13 bytes for each job.</summary>
internal sealed class ColdKeys
{
    /// <summary>A block is split at the first size, and grows in steps of the second.</summary>
    private const int MostInBlock = 256,
        Step = 16;

    private const int EntryBytes = 12,
        BlockBytes = 64;

    /// <summary>Sorted blocks, of which none is empty, by the upper half of their offsets. Nearly always that is the same.</summary>
    private readonly SortedList<long, List<List<Entry>>> _parts = [];

    public long Bytes { get; private set; }

    public void Add(ulong keyHash, long offset)
    {
        if (!_parts.TryGetValue(offset >> 32, out var blocks))
        {
            _parts.Add(
                offset >> 32,
                blocks = [
                    [],
                ]
            );
            Bytes += BlockBytes;
        }

        var entry = new Entry(keyHash, (uint)offset);
        var (at, index) = PlaceOf(blocks, entry);
        var block = blocks[at];
        if (block.Count == block.Capacity)
        {
            Resize(block, block.Count + Step);
        }

        block.Insert(index, entry);
        if (block.Count == MostInBlock)
        {
            blocks.Insert(at + 1, block[(MostInBlock / 2)..]);
            Bytes += BlockBytes + (EntryBytes * blocks[at + 1].Capacity);
            CollectionsMarshal.SetCount(block, MostInBlock / 2);
            Resize(block, block.Count);
        }
    }

    /// <summary>Removes a job that was added.</summary>
    public void Remove(ulong keyHash, long offset)
    {
        var blocks = _parts[offset >> 32];
        var (at, index) = PlaceOf(blocks, new Entry(keyHash, (uint)offset));
        var block = blocks[at];
        block.RemoveAt(index);
        if (block.Count == 0 || block.Count < block.Capacity - (2 * Step))
        {
            Resize(block, block.Count);
        }

        if (block.Count == 0)
        {
            blocks.RemoveAt(at);
            Bytes -= BlockBytes;
        }

        if (blocks.Count == 0)
        {
            _parts.Remove(offset >> 32);
        }
    }

    /// <summary>Finds the lowest offsets of a key.</summary>
    /// <returns>The part of the buffer that has them, in order.</returns>
    public Span<long> FirstOf(ulong keyHash, Span<long> buffer)
    {
        var count = 0;
        for (var part = 0; part < _parts.Count; part++)
        {
            var (upper, blocks) = (_parts.GetKeyAtIndex(part) << 32, _parts.GetValueAtIndex(part));
            var (at, index) = PlaceOf(blocks, new Entry(keyHash, 0));
            while (at < blocks.Count && count < buffer.Length)
            {
                if (index == blocks[at].Count)
                {
                    (at, index) = (at + 1, 0);
                }
                else if (blocks[at][index++] is var entry && entry.KeyHash == keyHash)
                {
                    buffer[count++] = upper + entry.LowerHalf;
                }
                else
                {
                    break;
                }
            }
        }

        return buffer[..count];
    }

    /// <summary>The block and the index at which an entry is, or belongs.</summary>
    private static (int Block, int Index) PlaceOf(List<List<Entry>> blocks, Entry entry)
    {
        var later = CollectionsMarshal.AsSpan(blocks)[1..].BinarySearch(entry);
        var at = later >= 0 ? later + 1 : ~later;
        var index = CollectionsMarshal.AsSpan(blocks[at]).BinarySearch(entry);
        return (at, index >= 0 ? index : ~index);
    }

    private void Resize(List<Entry> block, int capacity)
    {
        Bytes += EntryBytes * (capacity - block.Capacity);
        block.Capacity = capacity;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Entry(ulong KeyHash, uint LowerHalf) : IComparable<Entry>, IComparable<List<Entry>>
    {
        public int CompareTo(Entry other) =>
            KeyHash == other.KeyHash ? LowerHalf.CompareTo(other.LowerHalf) : KeyHash.CompareTo(other.KeyHash);

        /// <summary>A block counts as its first entry.</summary>
        public int CompareTo(List<Entry>? other) => CompareTo(other![0]);
    }
}
