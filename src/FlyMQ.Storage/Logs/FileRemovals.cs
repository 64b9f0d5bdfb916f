using FlyMQ.Base.Files;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Removes the folders of deleted logs, and the files of segments that retention has given up. It works on a thread that ends when nothing is left. Nobody waits for it, because large files take long.
/// Any thread may add to its work. The next start knows what it has to remove if a stop leaves something: by a folder's name, and by the start offset of a log.
/// </summary>
public sealed class FileRemovals
{
    /// <summary>Clients can delete topics faster than the thread removes them. Beyond this a deletion waits for its files, and its partitions count towards their limit meanwhile.</summary>
    private const int MaxWaitingForFolders = 10_000;

    /// <summary>This is higher, because the settler has to remove the segments beyond it.</summary>
    private const int MaxWaitingForSegments = 100_000;

    private readonly IFiles _files;
    private readonly StorageEvents _events;
    private readonly Func<Action, Task>? _onOwnThread;
    private readonly FileShrinker _shrinker;
    private readonly Lock _lock = new();
    private readonly Queue<Action> _waiting = new();

    // These come first, and a stop does not leave them: each has a file handle. OpenLogFiles limits their number.
    private readonly Queue<LogFile> _kept = new();
    private Task _thread = Task.CompletedTask;
    private bool _isRunning;
    private volatile bool _ended;
    private volatile bool _isAwaited;

    /// <param name="files">The file system.</param>
    /// <param name="events">Told what cannot be removed.</param>
    /// <param name="time">The clock.</param>
    /// <param name="needsRoom">True while the disk is nearly full. Large files are then freed at once.</param>
    /// <param name="onOwnThread">Starts a thread; null when whoever has something to remove does so itself.</param>
    public FileRemovals(IFiles files, StorageEvents events, TimeProvider time, Func<bool> needsRoom, Func<Action, Task>? onOwnThread)
    {
        (_files, _events, _onOwnThread) = (files, events, onOwnThread);
        _shrinker = new FileShrinker(files, events, time, isUrgent: () => _ended || _isAwaited || needsRoom(), Thread.Sleep);
    }

    /// <summary>Called when the folder of a deleted log is gone.</summary>
    public Action? FolderRemoved { get; init; }

    /// <summary>Leaves folders to the thread.</summary>
    /// <returns>False when there is no thread, or too much waits for it. The caller then removes its own.</returns>
    public bool TryAdd(List<string> folders) => TryAdd([.. folders.Select(folder => (Action)(() => Remove(folder, inSteps: true)))], MaxWaitingForFolders);

    /// <summary>Removes the files of a segment, on the thread if there is one and it has not too much to do.</summary>
    /// <param name="path">The segment's log file.</param>
    /// <param name="bytes">The size of that file.</param>
    /// <param name="delete">Deletes the files.</param>
    public void RemoveSegment(string path, long bytes, Action delete)
    {
        if (!TryAdd([() => _shrinker.Delete(path, bytes, Removal)], MaxWaitingForSegments))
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
                _events.CannotDelete(path, e.Message);
            }
        }
    }

    /// <summary>Closes a file that was kept open for its readers. The thread closes a large one, because that may free its blocks, and the last reader's thread has other connections to serve.</summary>
    public void CloseKept(LogFile file, long bytes)
    {
        if (bytes <= FileShrinker.StepBytes || !TryAddKept(file))
        {
            file.Close();
        }
    }

    /// <summary>Removes a folder at once, for a caller that waits.</summary>
    public void Remove(string folder) => Remove(folder, inSteps: false);

    /// <summary>Called at a clean stop. Waits until the thread has nothing left to remove.</summary>
    /// <returns>False if that takes longer.</returns>
    public bool TryFinish(TimeSpan patience)
    {
        Task thread;
        lock (_lock)
        {
            _isAwaited = true;
            thread = _thread;
        }

        return thread.Wait(patience > TimeSpan.Zero ? patience : TimeSpan.Zero);
    }

    /// <summary>Returns when the thread has ended. It leaves the folders and segments that still wait.</summary>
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

    private void Remove(string folder, bool inSteps)
    {
        try
        {
            // File by file, so that a stop waits for one of them and not for a large log.
            foreach (var file in _files.List(folder).Where(e => !e.IsFolder))
            {
                if (_ended)
                {
                    return;
                }

                var path = Path.Combine(folder, file.Name);
                if (inSteps)
                {
                    _shrinker.Delete(path, file.Length, () => _files.Delete(path));
                }
                else
                {
                    _files.Delete(path);
                }
            }

            _files.DeleteFolder(folder);
            FolderRemoved?.Invoke();
        }
        catch (IOException e)
        {
            // The next start tries again: the name says what it is.
            _events.CannotDelete(folder, e.Message);
        }
    }

    private bool TryAdd(Action[] removals, int maxWaiting)
    {
        if (_onOwnThread is null)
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
            if (!_ended && _waiting.Count > 0)
            {
                StartThread();
            }

            return true;
        }
    }

    private bool TryAddKept(LogFile file)
    {
        lock (_lock)
        {
            if (_onOwnThread is null || _ended)
            {
                return false;
            }

            _kept.Enqueue(file);
            StartThread();
            return true;
        }
    }

    // Under the lock.
    private void StartThread()
    {
        if (!_isRunning)
        {
            _isRunning = true;
            _thread = _onOwnThread!(RemoveWaiting);
        }
    }

    private void ShrinkAndClose(LogFile file)
    {
        using (var use = file.UseIfOpen())
        {
            if (use is { File: var open })
            {
                _shrinker.Shrink(open);
            }
        }

        file.Close();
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
            if (_kept.TryDequeue(out var kept))
            {
                return () => ShrinkAndClose(kept);
            }

            if (!_ended && _waiting.TryDequeue(out var removal))
            {
                return removal;
            }

            _isRunning = false;
            return null;
        }
    }
}
