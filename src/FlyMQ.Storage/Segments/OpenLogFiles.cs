namespace FlyMQ.Storage.Segments;

/// <summary>
/// The open log files of all logs of a store, and their maximum. At the maximum, opening one more closes another that is not in use, preferably one that has not been
/// used recently. Any thread may open files; only the settler closes those that must be flushed before.
/// </summary>
/// <remarks>
/// The file to close is chosen from all of them and is not the oldest: the settler goes through all logs in turn, so with one log more than handles the oldest file is always
/// the next one wanted. If every file is in use, one more is opened all the same, and its user closes it.
/// </remarks>
public sealed class OpenLogFiles(int limit, Action<int>? firstShared = null)
{
    private const int Looks = 16;

    /// <summary>This part of the maximum may be kept for readers of deleted files. One fetch can name tens of thousands of segments, and its client need not read the answer.</summary>
    private const int KeptPart = 4;

    // Multiples of the golden ratio are spread evenly, however many of them there are.
    private const uint GoldenRatio = 2654435769;

    private readonly Lock _lock = new();
    private readonly List<LogFile> _open = [];
    private int _count;
    private int _kept;
    private uint _turn;
    private bool _isShared;

    public int Limit => limit;

    /// <summary>What the settler has written and the disk has not.</summary>
    public WriteBackWindow WriteBack { get; } = new();

    /// <summary>Open, or about to be.</summary>
    public int Count => Volatile.Read(ref _count);

    public bool IsOver => Count > limit;

    /// <summary>Takes a place for a file that is about to be opened.</summary>
    /// <param name="mayFlush">True for the settler, which may close written files: they are flushed first.</param>
    /// <exception cref="IOException">That flush failed.</exception>
    public void Reserve(bool mayFlush)
    {
        do
        {
            lock (_lock)
            {
                if (_count < limit)
                {
                    _count++;
                    return;
                }
            }

            NoteShared();
        }
        while (CloseOne(mayFlush));
        lock (_lock)
        {
            _count++;
        }
    }

    /// <summary>Takes a place for the second file of an open segment. The next file that is opened closes others for it.</summary>
    public void CountAnother()
    {
        lock (_lock)
        {
            _count++;
        }
    }

    /// <summary>Gives a place back that was not needed.</summary>
    public void Unreserve()
    {
        lock (_lock)
        {
            _count--;
        }
    }

    /// <summary>By a file, on a place that was reserved.</summary>
    public void Opened(LogFile file)
    {
        lock (_lock)
        {
            file.Place = _open.Count;
            _open.Add(file);
        }
    }

    /// <summary>By a file, whose place is free.</summary>
    public void Closed(LogFile file)
    {
        lock (_lock)
        {
            var last = _open[^1];
            _open[file.Place] = last;
            last.Place = file.Place;
            _open.RemoveAt(_open.Count - 1);
            _count--;
        }
    }

    /// <summary>False while as many files are kept as may be.</summary>
    public bool MayKeepMore => Volatile.Read(ref _kept) < Math.Max(1, limit / KeptPart);

    /// <summary>Counts an open file that cannot be closed for another, until <see cref="EndKeeping"/>.</summary>
    /// <returns>False if too many files are kept already, or more are open than the maximum allows.</returns>
    public bool TryKeep()
    {
        lock (_lock)
        {
            var hasRoom = _count <= limit && MayKeepMore;
            _kept += hasRoom ? 1 : 0;
            return hasRoom;
        }
    }

    public void EndKeeping()
    {
        lock (_lock)
        {
            _kept--;
        }
    }

    /// <summary>Closes a file that is not in use.</summary>
    /// <returns>False when none was found.</returns>
    public bool CloseOne(bool mayFlush)
    {
        for (var look = 0; look < Looks && Next() is { } file; look++)
        {
            var isLate = look >= Looks / 2;
            if (file.NeedsFlush && mayFlush && isLate)
            {
                file.Flush();
            }

            if ((isLate || !file.WasUsedLately()) && file.TryClose())
            {
                return true;
            }
        }

        return false;
    }

    private LogFile? Next()
    {
        lock (_lock)
        {
            return _open.Count == 0 ? null : _open[(int)(((ulong)(_turn += GoldenRatio) * (ulong)_open.Count) >> 32)];
        }
    }

    private void NoteShared()
    {
        if (!Interlocked.Exchange(ref _isShared, true))
        {
            firstShared?.Invoke(limit);
        }
    }
}
