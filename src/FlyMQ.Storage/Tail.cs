using System.Numerics;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Settling;

namespace FlyMQ.Storage;

/// <summary>One batch in memory, waiting to be settled.</summary>
/// <param name="AppendedMs">The time of the append, ms since 1970.</param>
/// <param name="BytesBefore">The bytes of all batches that were appended to the log before this one, since the store was opened.</param>
/// <param name="Kept">The place where the batch stays, if the settler is not to copy it.</param>
public readonly record struct TailBatch(
    Chunk Chunk, int Position, int Length, Offset BaseOffset, Offset NextOffset, long MaxTimestampMs, long AppendedMs, LeaderEpoch Epoch, bool StartsSegment, int Records,
    long BytesBefore, KeptPlace Kept = default)
{
    /// <summary>The time that retention and rolling go by: records without a timestamp are as old as their append.</summary>
    public long RetentionTimestampMs => MaxTimestampMs >= 0 ? MaxTimestampMs : AppendedMs;

    public ReadOnlyMemory<byte> Bytes => Chunk.Memory.Slice(Position, Length);
}

/// <summary>The batches of a log that are not in its segments yet, in order. Touched under the log's gate only.</summary>
public sealed class Tail(SmallSegments smallSegments)
{
    private const int FirstLength = 8;

    private TailBatch[] _ring = new TailBatch[FirstLength];
    private int _head;
    private int _newSegments;

    public int Count { get; private set; }

    /// <summary>True when a batch begins a segment that the settler has yet to make.</summary>
    public bool StartsSegment => _newSegments > 0;

    public ref readonly TailBatch this[int index] => ref _ring[(_head + index) & (_ring.Length - 1)];

    /// <summary>True when the next batch needs a larger ring.</summary>
    public bool IsFull => Count >= _ring.Length;

    public void MakeRoom()
    {
        if (IsFull)
        {
            Resize(_ring.Length * 2);
        }
    }

    /// <summary>Allocates nothing, because the batch is in the journal by now. The caller has used <see cref="MakeRoom"/> before.</summary>
    public void Add(in TailBatch batch)
    {
        if (IsFull)
        {
            throw new InvalidOperationException("No room was made in the tail.");
        }

        _ring[(_head + Count) & (_ring.Length - 1)] = batch;
        Count++;
        if (batch.StartsSegment)
        {
            _newSegments++;
            smallSegments.AddToMake();
        }
    }

    /// <summary>Removes settled batches, and shrinks a ring that is mostly empty. No limit counts the rings, so a log must not keep that of its busiest moment.</summary>
    public void RemoveFirst(int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            Leaves(_ring[_head]);
            _ring[_head] = default;
            _head = (_head + 1) & (_ring.Length - 1);
            Count--;
        }

        if (_ring.Length > FirstLength && Count < _ring.Length / 4)
        {
            try
            {
                // With room for one more, which a caller of MakeRoom may count on.
                Resize(Math.Max(FirstLength, (int)BitOperations.RoundUpToPowerOf2((uint)Count + 1)));
            }
            catch (OutOfMemoryException)
            {
                // The large ring works as well, and the settler must go on.
            }
        }
    }

    public TailBatch RemoveLast()
    {
        var index = (_head + Count - 1) & (_ring.Length - 1);
        var batch = _ring[index];
        _ring[index] = default;
        Count--;
        Leaves(batch);
        return batch;
    }

    /// <summary>The index of the batch that holds an offset at or above the tail's start.</summary>
    public int IndexOf(Offset offset)
    {
        int low = 0, high = Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (this[middle].NextOffset <= offset)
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

    private void Resize(int length)
    {
        var ring = new TailBatch[length];
        for (var i = 0; i < Count; i++)
        {
            ring[i] = this[i];
        }

        (_ring, _head) = (ring, 0);
    }

    private void Leaves(in TailBatch batch)
    {
        if (batch.StartsSegment)
        {
            _newSegments--;
            smallSegments.RemoveToMake();
        }
    }
}
