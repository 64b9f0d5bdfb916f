using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Erasing;

/// <summary>
/// Takes deleted records out of the files that outlive them: the journal's, and the segment in which a log starts. It
/// leaves them for one interval first, in which a busy store overwrites or deletes most of them anyway. The settler owns it.
/// </summary>
internal sealed class Eraser(LogStore store)
{
    /// <summary>A record is gone after two of these, or three if its segment could not be closed at once.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(15);

    private Task _zeroing = Task.CompletedTask;
    private Task _rewriting = Task.CompletedTask;

    // The journal's generation one interval ago. The files of the last process count as generation 0.
    private long _lastGeneration;

    // No file may keep bytes of this generation or an earlier one. Null once none does.
    private long? _dueUpTo;
    private volatile bool _lacksRoom;

    /// <summary>Called once in each <see cref="Interval"/>.</summary>
    public void BeginInterval()
    {
        if (store.Failure is not null)
        {
            return;
        }

        _dueUpTo = _lastGeneration;
        _lastGeneration = store.Journal.Generation;
        _lacksRoom = false;
        // A whole pass also finds lost files, and kept files that are mostly holes.
        store.Collector.NoteDeletion();
        if (_rewriting.IsCompleted && store.Rewrites.Plan() is [_, ..] due)
        {
            _rewriting = store.Cleaner.RunAsync(throttle => store.Rewrites.Run(due, throttle));
        }
    }

    /// <summary>Takes the next step with the journal's files.</summary>
    /// <returns>True if a checkpoint has to free some.</returns>
    public bool TakeTurn()
    {
        if (_dueUpTo is not { } upTo || !_zeroing.IsCompleted || _lacksRoom || store.LacksRoom)
        {
            return false;
        }

        // The free ones first, because the journal goes on in one of them.
        var stale = store.Journal.FindStale(upTo);
        if (stale.HasFree)
        {
            _zeroing = store.OnOwnThreadAsync(() => Zero(() => store.Journal.ZeroFree(upTo)));
        }
        else if (stale.HasLast && (stale.IsNextReady || !store.IsFull))
        {
            store.Journal.BeginNextFile();
        }
        else if (!stale.HasLast && !stale.HasEarlier)
        {
            _dueUpTo = null;
        }

        return stale is { HasFree: false, HasLast: false, HasEarlier: true };
    }

    /// <summary>Returns when no journal file is being overwritten.</summary>
    public void Stop() => _zeroing.GetAwaiter().GetResult();

    /// <summary>Called at a clean stop, once no start reads the journal.</summary>
    /// <returns>False if some file still has records.</returns>
    public bool TryEmptyJournal()
    {
        try
        {
            store.Journal.Empty();
            return true;
        }
        catch (IOException e)
        {
            store.Events.CannotErase(store.JournalPath, e.Message);
            return false;
        }
    }

    private void Zero(Action zero)
    {
        try
        {
            zero();
        }
        catch (Exception e) when (e is StorageShortageException or OutOfMemoryException)
        {
            _lacksRoom = true;
            store.Events.CannotErase(store.JournalPath, e.Message);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            store.Fail(e, $"The storage failed ({e.Message}); the broker takes no more writes until it is restarted.");
        }
    }
}
