namespace FlyMQ.Storage.Journal;

/// <summary>
/// Hands out <see cref="Chunk"/>s, keeps those that came back while there is use for them, and counts those in use. New memory costs a page fault for each page, which under load takes longer than
/// filling it. Safe to call from any thread.
/// </summary>
/// <param name="chunkBytes">The size of a chunk; a larger one is made when needed, and not kept.</param>
/// <param name="kept">The most chunks that are kept.</param>
internal sealed class ChunkPool(int chunkBytes, int kept)
{
    public const int PageSize = 4096;

    private readonly Lock _lock = new();
    private readonly Stack<Chunk> _free = new();
    private long _bytesOut;
    // Chunks that nobody has needed since the last look.
    private int _unused;

    /// <summary>Bytes of the chunks that somebody holds.</summary>
    public long BytesOut => Volatile.Read(ref _bytesOut);

    /// <summary>Told when a chunk comes back: producers may be waiting for room.</summary>
    public Action? Returned { get; set; }

    /// <exception cref="OutOfMemoryException">The system has refused the memory.</exception>
    public Chunk Rent(int atLeast)
    {
        var size = Math.Max(chunkBytes, AlignUp(atLeast));
        var isPooled = size == chunkBytes;
        var chunk = (isPooled ? TakeKept() : null) ?? new Chunk(this, size, isPooled);
        // Count only memory that exists. Nobody returns a failed allocation, so its bytes would fill the tails for ever.
        Interlocked.Add(ref _bytesOut, size);
        return chunk;
    }

    public void Return(Chunk chunk)
    {
        Interlocked.Add(ref _bytesOut, -chunk.Size);
        var keep = false;
        if (chunk.IsPooled)
        {
            lock (_lock)
            {
                keep = _free.Count < kept;
                if (keep)
                {
                    _free.Push(chunk);
                }
            }
        }

        if (!keep)
        {
            chunk.Free();
        }

        Returned?.Invoke();
    }

    /// <summary>Frees the chunks that are kept.</summary>
    public void Trim() => Free(int.MaxValue);

    /// <summary>Frees the chunks that nobody has needed since the last call.</summary>
    public void TrimUnused()
    {
        int unused;
        lock (_lock)
        {
            (unused, _unused) = (_unused, _free.Count);
        }

        Free(unused);
    }

    public static int AlignUp(int bytes) => checked(bytes + (PageSize - 1)) & ~(PageSize - 1);

    private Chunk? TakeKept()
    {
        lock (_lock)
        {
            if (!_free.TryPop(out var chunk))
            {
                return null;
            }

            _unused = Math.Min(_unused, _free.Count);
            chunk.Revive();
            return chunk;
        }
    }

    private void Free(int max)
    {
        for (; max > 0 && TakeKept() is { } chunk; max--)
        {
            chunk.Free();
        }
    }
}
