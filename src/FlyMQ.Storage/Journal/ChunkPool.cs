using FlyMQ.Base.Buffers;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Storage.Journal;

/// <summary>
/// Hands out <see cref="Chunk"/>s, keeps those that came back while there is use for them, and counts those in use. New memory costs a page fault for each page, which under load takes longer than
/// filling it. Safe to call from any thread.
/// </summary>
/// <param name="chunkBytes">The size of an ordinary chunk. A larger batch gets a larger one.</param>
/// <param name="maxKeptBytes">The limit for the chunks that are kept.</param>
public sealed class ChunkPool(int chunkBytes, long maxKeptBytes)
{
    public const int PageSize = 4096;

    /// <summary>The pool asks for huge pages only while this much is in use. A huge page is resident as a whole, and an idle broker should stay small.</summary>
    public const int BusyBytes = 4 << 20;

    // Large chunks come in few sizes, so that a kept one fits a later batch.
    private readonly int _sizeStep = AlignUp(chunkBytes / 8);
    private readonly Lock _lock = new();
    // The chunk that came back last is at the end.
    private readonly List<Chunk> _kept = [];
    private long _keptBytes;
    // The kept bytes that nobody has needed since the last look.
    private long _unusedBytes;
    private long _bytesOut;
    private bool _isClosed;

    /// <summary>True if new chunks of a busy pool lie in huge pages, two in each. See <see cref="HugePage"/> for the reason.</summary>
    public bool UsesHugePages { get; init; }

    /// <summary>Bytes of the chunks that somebody holds.</summary>
    public long BytesOut => Volatile.Read(ref _bytesOut);

    /// <summary>Told when a chunk comes back: producers may be waiting for room.</summary>
    public Action? Returned { get; set; }

    /// <exception cref="OutOfMemoryException">The system has refused the memory.</exception>
    public Chunk Rent(int atLeast)
    {
        var size = atLeast <= chunkBytes ? chunkBytes : checked(atLeast + (_sizeStep - 1)) / _sizeStep * _sizeStep;
        if (TakeKept(size) is { } chunk)
        {
            chunk.Revive();
        }
        else
        {
            var isInHugePage = UsesHugePages && Platform.Pages.HasHugePages && 2L * size == HugePage.Bytes && BytesOut >= BusyBytes;
            // The new memory replaces kept chunks of other sizes. Otherwise those would come on top of the memory that tails may take.
            FreeOldest(isInHugePage ? HugePage.Bytes : size);
            chunk = isInHugePage ? SplitHugePage() : new Chunk(this, Platform.Pages.Allocate(size), size);
        }

        // Count only memory that exists. Nobody returns a failed allocation, so its bytes would fill the tails for ever.
        Interlocked.Add(ref _bytesOut, size);
        return chunk;
    }

    public void Return(Chunk chunk)
    {
        Interlocked.Add(ref _bytesOut, -chunk.Size);
        KeepOrFree(chunk);
        Returned?.Invoke();
    }

    /// <summary>Frees the chunks that are kept.</summary>
    public void Trim() => FreeOldest(long.MaxValue);

    /// <summary>Frees the chunks that are kept, and each that comes back later. The garbage collector frees none of them.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
        }

        Trim();
    }

    /// <summary>Frees the chunks that nobody has needed since the last call.</summary>
    public void TrimUnused()
    {
        long unused;
        lock (_lock)
        {
            (unused, _unusedBytes) = (_unusedBytes, _keptBytes);
        }

        FreeOldest(unused);
    }

    public static int AlignUp(int bytes) => checked(bytes + (PageSize - 1)) & ~(PageSize - 1);

    // Returns the first half, and keeps the second one for the next caller.
    private Chunk SplitHugePage()
    {
        const int Half = HugePage.Bytes / 2;
        var page = Platform.Pages.AllocateHugePage();
        KeepOrFree(new Chunk(this, page + Half, Half));
        return new Chunk(this, page, Half);
    }

    private void KeepOrFree(Chunk chunk)
    {
        if (!TryKeep(chunk))
        {
            chunk.Free();
        }
    }

    private bool TryKeep(Chunk chunk)
    {
        lock (_lock)
        {
            if (_isClosed || _keptBytes + chunk.Size > maxKeptBytes)
            {
                return false;
            }

            _kept.Add(chunk);
            _keptBytes += chunk.Size;
            return true;
        }
    }

    private Chunk? TakeKept(int size)
    {
        lock (_lock)
        {
            for (var i = _kept.Count - 1; i >= 0; i--)
            {
                if (_kept[i].Size == size)
                {
                    return RemoveAt(i);
                }
            }

            return null;
        }
    }

    private void FreeOldest(long bytes)
    {
        while (bytes > 0 && TakeOldest() is { } chunk)
        {
            bytes -= chunk.Size;
            chunk.Free();
        }
    }

    private Chunk? TakeOldest()
    {
        lock (_lock)
        {
            return _kept.Count == 0 ? null : RemoveAt(0);
        }
    }

    // Under the lock.
    private Chunk RemoveAt(int index)
    {
        var chunk = _kept[index];
        _kept.RemoveAt(index);
        _keptBytes -= chunk.Size;
        _unusedBytes = Math.Min(_unusedBytes, _keptBytes);
        return chunk;
    }
}
