using FlyMQ.Files;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Removes the folders of deleted logs, and the files of segments that retention has given up. It works on a thread that ends when nothing is left. Nobody waits for it, because large files take long.
/// Any thread may add to its work. The next start knows what it has to remove if a stop leaves something: by a folder's name, and by the start offset of a log.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="events">Told what cannot be removed.</param>
/// <param name="onOwnThread">Starts a thread; null when whoever has something to remove does so itself.</param>
internal sealed class FileRemovals(IFiles files, StorageEvents events, Func<Action, Task>? onOwnThread)
{
    /// <summary>Clients can delete topics faster than the thread removes them. Beyond this a deletion waits for its files, and its partitions count towards their limit meanwhile.</summary>
    private const int MaxWaitingForFolders = 10_000;

    /// <summary>This is higher, because the settler has to remove the segments beyond it.</summary>
    private const int MaxWaitingForSegments = 100_000;

    private readonly Lock _lock = new();
    private readonly Queue<Action> _waiting = new();
    private Task _thread = Task.CompletedTask;
    private bool _isRunning;
    private volatile bool _ended;

    /// <summary>Leaves folders to the thread.</summary>
    /// <returns>False when there is no thread, or too much waits for it. The caller then removes its own.</returns>
    public bool TryAdd(List<string> folders) => TryAdd([.. folders.Select(folder => (Action)(() => Remove(folder)))], MaxWaitingForFolders);

    /// <summary>Removes the files of a segment, on the thread if there is one and it has not too much to do.</summary>
    /// <param name="path">The segment's log file.</param>
    /// <param name="delete">Deletes the files.</param>
    public void RemoveSegment(string path, Action delete)
    {
        if (!TryAdd([Removal], MaxWaitingForSegments))
        {
            Removal();
        }

        void Removal()
        {
            try
            {
                delete();
            }
            catch (IOException e)
            {
                events.CannotDelete(path, e.Message);
            }
        }
    }

    /// <summary>Removes a folder now.</summary>
    public void Remove(string folder)
    {
        try
        {
            // File by file, so that a stop waits for one of them and not for a large log.
            foreach (var file in files.List(folder))
            {
                if (_ended)
                {
                    return;
                }

                files.Delete(Path.Combine(folder, file.Name));
            }

            files.DeleteFolder(folder);
        }
        catch (IOException e)
        {
            // The next start tries again: the name says what it is.
            events.CannotDelete(folder, e.Message);
        }
    }

    /// <summary>Returns when the thread has ended. It leaves what still waits.</summary>
    public void End()
    {
        Task thread;
        lock (_lock)
        {
            _ended = true;
            thread = _thread;
        }

        thread.GetAwaiter().GetResult();
    }

    private bool TryAdd(Action[] removals, int maxWaiting)
    {
        if (onOwnThread is null)
        {
            return false;
        }

        lock (_lock)
        {
            if (_waiting.Count >= maxWaiting)
            {
                return false;
            }

            Array.ForEach(removals, _waiting.Enqueue);
            if (!_isRunning && !_ended && _waiting.Count > 0)
            {
                _isRunning = true;
                _thread = onOwnThread(RemoveWaiting);
            }

            return true;
        }
    }

    private void RemoveWaiting()
    {
        while (Next() is { } removal)
        {
            removal();
        }
    }

    private Action? Next()
    {
        lock (_lock)
        {
            if (!_ended && _waiting.TryDequeue(out var removal))
            {
                return removal;
            }

            _isRunning = false;
            return null;
        }
    }
}
