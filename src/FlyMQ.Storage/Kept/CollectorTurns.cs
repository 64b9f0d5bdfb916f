using FlyMQ.Storage.Recovery;

namespace FlyMQ.Storage.Kept;

/// <summary>Decides when the <see cref="KeptCollector"/> makes a pass, and runs it on a thread of its own.</summary>
public sealed class CollectorTurns
{
    /// <summary>A pass reads the places of all segments, so it is followed by a rest that is so many times as long.</summary>
    private const int RestFactor = 10;

    /// <summary>New files have little to free: small batches, which are in their segments by now.</summary>
    private static readonly TimeSpan NewFilesInterval = TimeSpan.FromSeconds(15);

    /// <summary>Strays are deleted by hand, and nobody tells the store.</summary>
    private static readonly TimeSpan StraysInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan MaxRest = TimeSpan.FromSeconds(30),
        RetryInterval = TimeSpan.FromSeconds(2);

    private readonly LogStore _store;
    private readonly StrayLogs _strays;
    private readonly KeptCollector _collector;
    private readonly Func<bool> _needsRoom;
    private Task _pass = Task.CompletedTask;

    // The last process may have left anything.
    private bool _isDeleted = true;
    private volatile bool _isStopping;
    private Func<bool>? _isLate;
    private bool _hasFailed;
    private long _collectedBelow;
    private long _lookedAtAllAt;
    private (long At, TimeSpan Pause, bool IsDone) _last = (0, TimeSpan.Zero, true);

    /// <param name="needsRoom">True while the disk is nearly full. Nothing rests then.</param>
    public CollectorTurns(LogStore store, StrayLogs strays, Func<bool> needsRoom)
    {
        (_store, _strays, _needsRoom) = (store, strays, needsRoom);
        _collector = new KeptCollector(
            store,
            strays,
            () => _isStopping || needsRoom(),
            () => _isLate?.Invoke() ?? _isStopping
        );
    }

    /// <inheritdoc cref="KeptCollector.Sweeps"/>
    public long Sweeps => _collector.Sweeps;

    /// <inheritdoc cref="KeptCollector.Sparse"/>
    public SparseFiles Sparse => _collector.Sparse;

    /// <summary>Places may have been deleted or cut off. Any thread.</summary>
    public void NoteDeletion()
    {
        Volatile.Write(ref _isDeleted, true);
        if (_needsRoom())
        {
            _store.WakeSettler();
        }
    }

    /// <summary>Settler. Begins a pass if one is due.</summary>
    /// <param name="covered">The generation that the checkpoint on disk names.</param>
    public void TakeTurn(long covered)
    {
        if (!_pass.IsCompleted || _isStopping)
        {
            return;
        }

        if (_strays.Count > 0 && _store.Time.GetElapsedTime(_lookedAtAllAt) >= StraysInterval)
        {
            Volatile.Write(ref _isDeleted, true);
        }

        if (IsDue(covered) && _store.Files.FolderExists(_store.Kept.Folder))
        {
            _pass.GetAwaiter().GetResult();
            _pass = _store.OnOwnThreadAsync(() => CollectOnce(covered));
        }
    }

    /// <summary>One pass on this thread.</summary>
    /// <inheritdoc cref="TakeTurn"/>
    public void CollectOnce(long covered)
    {
        var (began, isDone) = (_store.Time.GetTimestamp(), false);
        var looksAtAll = Interlocked.Exchange(ref _isDeleted, false);
        try
        {
            isDone = _collector.Collect(looksAtAll ? 0 : _collectedBelow, covered);
            _hasFailed = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            if (!_hasFailed)
            {
                _store.Events.CannotCollect(_store.Kept.Folder, e.Message);
            }

            _hasFailed = true;
        }

        if (!isDone)
        {
            Volatile.Write(ref _isDeleted, true);
        }

        _lookedAtAllAt = looksAtAll ? _store.Time.GetTimestamp() : _lookedAtAllAt;
        var rest = RestFactor * _store.Time.GetElapsedTime(began);
        (_collectedBelow, _last) = (covered, (_store.Time.GetTimestamp(), rest < MaxRest ? rest : MaxRest, isDone));
    }

    /// <summary>Returns when no pass runs any more. The next start makes up for it.</summary>
    public void Stop()
    {
        _isStopping = true;
        _pass.GetAwaiter().GetResult();
    }

    /// <summary>A last pass on this thread, after <see cref="Stop"/>.</summary>
    /// <param name="isLate">True when it has to end.</param>
    /// <returns>False if it has left something.</returns>
    public bool TryCollectLast(long covered, Func<bool> isLate)
    {
        if (!_store.Files.FolderExists(_store.Kept.Folder))
        {
            return true;
        }

        _isLate = isLate;
        CollectOnce(covered);
        return _last.IsDone;
    }

    private bool IsDue(long covered)
    {
        var (rested, isDeleted) = (_store.Time.GetElapsedTime(_last.At), Volatile.Read(ref _isDeleted));
        return (isDeleted || covered > _collectedBelow)
            && (_last.IsDone || rested >= RetryInterval)
            && (_needsRoom() || (rested >= _last.Pause && (isDeleted || rested >= NewFilesInterval)));
    }
}
