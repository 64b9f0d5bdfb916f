namespace FlyMQ.Tiering.Reading;

/// <summary>An object, or a block of one.</summary>
/// <param name="Block">−1 for an index, a page or a manifest.</param>
public readonly record struct CacheKey(Guid Object, int Block = -1);

/// <summary>One download, and then its outcome. The cache's lock guards what is not volatile.</summary>
public sealed class CacheEntry(CacheKey key, int bytes)
{
    public volatile object? Value;
    public volatile ObjectStoreException? Failure;

    public CacheKey Key => key;

    public int Bytes => bytes;

    public TaskCompletionSource Loaded { get; } = new();

    /// <summary>Its place in the order of use; null while it is loaded, and once it has left the cache.</summary>
    public LinkedListNode<CacheEntry>? Node { get; set; }

    public long UsedAtMs { get; set; }

    /// <summary>No reader has had it yet.</summary>
    public bool IsUnread { get; set; } = true;

    /// <summary>The answers that have yet to send its bytes.</summary>
    public int Holders { get; set; }

    /// <summary>The blocks that its first reader fetches ahead.</summary>
    public int Ahead { get; init; }
}

/// <summary>
/// What a node's readers have downloaded, within a budget. Readers share a download, and it goes on without them. Any
/// thread.
/// </summary>
/// <remarks>
/// What no reader has had yet is not evicted, or too many readers would evict each other's blocks and none would
/// advance. For the same reason an index or a page stays while it is in use, and may exceed the budget. A download that
/// finds no room does not begin, and its reader asks again.
/// </remarks>
public sealed class TierCache(TierParts parts)
{
    private const int MaxDownloads = 256;

    /// <summary>A reader that has left, or a client that takes no bytes, keeps its blocks for so long.</summary>
    private const int KeptMs = 15_000;

    private const int IdleMs = 60_000;

    /// <summary>Indexes, pages and manifests in use may take this much, or half of the budget.</summary>
    private const int LeastListBytes = 8 << 20;

    private readonly Lock _gate = new();
    private readonly Dictionary<CacheKey, CacheEntry> _entries = [];
    private readonly LinkedList<CacheEntry> _byUse = [];
    private long _bytes;
    private long _blockBytes;
    private long _unreadBytes;
    private int _downloads;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Finds an entry, and begins its download if there is none.</summary>
    /// <param name="bytes">The memory that the value takes.</param>
    /// <param name="ahead">For a new entry.</param>
    /// <param name="isPrefetch">Half of the budget is left to the readers that wait.</param>
    /// <param name="loaded">Called when a download that begins here has ended, with its failure.</param>
    /// <returns>Null if there is no room.</returns>
    public CacheEntry? Request(
        CacheKey key,
        int bytes,
        int ahead,
        bool isPrefetch,
        Func<Task<object>> load,
        Action<ObjectStoreException?> loaded
    )
    {
        CacheEntry? entry;
        lock (_gate)
        {
            if (_entries.TryGetValue(key, out entry))
            {
                if (
                    entry.Failure is null
                    || parts.MonotonicMs() - entry.UsedAtMs < parts.Options.RetryMs
                    || entry.IsUnread
                )
                {
                    return entry;
                }

                Remove(entry);
            }

            if (!TryMakeRoom(bytes, isPrefetch, isBlock: key.Block >= 0))
            {
                return null;
            }

            _entries[key] = entry = new CacheEntry(key, bytes) { Ahead = ahead };
            (_bytes, _unreadBytes) = (_bytes + bytes, _unreadBytes + bytes);
            _blockBytes += key.Block >= 0 ? bytes : 0;
            _downloads++;
        }

        _ = LoadAsync(entry, load, loaded);
        return entry;
    }

    /// <summary>A reader has got an entry's value or failure.</summary>
    /// <returns>True for the first one.</returns>
    public bool NoteRead(CacheEntry entry)
    {
        lock (_gate)
        {
            var isFirst = entry.IsUnread;
            MarkRead(entry);
            if (entry.Failure is null)
            {
                Touch(entry);
            }

            return isFirst;
        }
    }

    /// <summary>An answer takes an entry (1), makes progress with it (0), or lets it go (−1).</summary>
    public void Hold(CacheEntry entry, int change)
    {
        lock (_gate)
        {
            entry.Holders += change;
            Touch(entry);
        }
    }

    /// <summary>Called once a round. Gives back the memory of readers that have left.</summary>
    /// <param name="isShort">The process is short of memory, so all goes that nobody waits for.</param>
    public void Trim(bool isShort = false)
    {
        lock (_gate)
        {
            var nowMs = parts.MonotonicMs();
            for (var node = _byUse.First; node is { Value: var entry }; )
            {
                node = node.Next;
                var idleMs = nowMs - entry.UsedAtMs;
                if (idleMs >= KeptMs)
                {
                    MarkRead(entry);
                }

                if (MayGo(entry, nowMs) && (isShort || idleMs >= IdleMs))
                {
                    Remove(entry);
                }
            }
        }
    }

    private bool MayGo(CacheEntry entry, long nowMs) =>
        nowMs - entry.UsedAtMs >= KeptMs
        || (
            entry is { IsUnread: false, Holders: 0 }
            && (entry.Key.Block >= 0 || _bytes - _blockBytes > Math.Max(LeastListBytes, parts.Options.CacheBytes / 2))
        );

    private bool TryMakeRoom(int bytes, bool isPrefetch, bool isBlock)
    {
        var (limit, nowMs) = (parts.Options.CacheBytes, parts.MonotonicMs());
        if (
            _downloads >= (isPrefetch ? MaxDownloads / 2 : MaxDownloads)
            || (isPrefetch && _unreadBytes + bytes > limit / 2)
        )
        {
            return false;
        }

        for (var node = _byUse.First; node is { Value: var entry } && _bytes + bytes > limit; )
        {
            node = node.Next;
            if (MayGo(entry, nowMs))
            {
                Remove(entry);
            }
        }

        // Blocks that wait for their readers are of no use without their indexes. And one block may exceed the budget.
        return _bytes + bytes <= limit || (!isPrefetch && (!isBlock || _blockBytes <= limit / 2));
    }

    private async Task LoadAsync(CacheEntry entry, Func<Task<object>> load, Action<ObjectStoreException?> loaded)
    {
        (object? Value, ObjectStoreException? Failure) outcome;
        try
        {
            outcome = (await load().ConfigureAwait(false), null);
        }
        catch (Exception e)
        {
            // Nobody awaits this task, so every failure goes to the readers and to the log.
            outcome = (null, e as ObjectStoreException ?? new(ObjectFault.Unreachable, e.Message, e));
        }

        lock (_gate)
        {
            (entry.Value, entry.Failure) = outcome;
            (entry.Node, entry.UsedAtMs) = (_byUse.AddLast(entry), parts.MonotonicMs());
            _downloads--;
        }

        loaded(outcome.Failure);
        entry.Loaded.SetResult();
    }

    private void Touch(CacheEntry entry)
    {
        if (entry.Node is { } node)
        {
            _byUse.Remove(node);
            _byUse.AddLast(node);
            entry.UsedAtMs = parts.MonotonicMs();
        }
    }

    private void MarkRead(CacheEntry entry)
    {
        _unreadBytes -= entry.IsUnread ? entry.Bytes : 0;
        entry.IsUnread = false;
    }

    private void Remove(CacheEntry entry)
    {
        MarkRead(entry);
        _byUse.Remove(entry.Node!);
        _entries.Remove(entry.Key);
        _bytes -= entry.Bytes;
        _blockBytes -= entry.Key.Block >= 0 ? entry.Bytes : 0;
        (entry.Node, entry.Value) = (null, null);
    }
}
