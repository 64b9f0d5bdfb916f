using System.Diagnostics;
using FlyMQ.Base.Files;

namespace FlyMQ.Testing.Faults;

/// <summary>
/// The machine's files, with writes that can be slowed. Nothing is flushed, because the folder does not outlive the
/// process. Safe from any thread.
/// </summary>
internal sealed class TestDisk : IFiles
{
    private readonly IFiles _files = OsFiles.Instance;

    // A monitor, because slowed writes wait on it.
    private readonly object _gate = new();
    private TimeSpan _delay;
    private int _suspensions;

    /// <summary>The time that each write waits. A change also holds for the writes that are waiting.</summary>
    public TimeSpan Delay
    {
        set
        {
            if (value < TimeSpan.Zero && value != Timeout.InfiniteTimeSpan)
            {
                throw new ArgumentOutOfRangeException("delay", value, "A delay is zero or more, or infinite.");
            }

            Change(() => _delay = value == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : value);
        }
    }

    /// <summary>No write waits until the result is disposed. A node could not start or stop on a disk that hangs.</summary>
    public IDisposable SuspendDelay()
    {
        Change(() => _suspensions++);
        return new Suspension(this);
    }

    public IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
        new TestFile(_files.Open(path, mode), WaitToWrite);

    public bool FileExists(string path) => _files.FileExists(path);

    public bool FolderExists(string path) => _files.FolderExists(path);

    public void CreateFolder(string path)
    {
        if (!FolderExists(path))
        {
            CreateFolder(Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(path))!);
            CreateFolderUnsynced(path);
        }
    }

    public void CreateFolderUnsynced(string path) => _files.CreateFolderUnsynced(path);

    public void Rename(string from, string to) => _files.Rename(from, to);

    public void RenameFolder(string from, string to) => _files.RenameFolder(from, to);

    public void Delete(string path) => _files.Delete(path);

    public void DeleteFolder(string path) => _files.DeleteFolder(path);

    public IReadOnlyList<FolderEntry> List(string path) => _files.List(path);

    public void SyncFolder(string path) { }

    public void SyncAll(string path) { }

    public ulong FileSystemOf(string path) => _files.FileSystemOf(path);

    public long FreeBytes(string path) => _files.FreeBytes(path);

    public long FreeInodes(string path) => _files.FreeInodes(path);

    public IDisposable? TryLock(string path) => _files.TryLock(path);

    private void WaitToWrite()
    {
        var began = Stopwatch.GetTimestamp();
        lock (_gate)
        {
            while (
                _suspensions == 0 && (_delay - Stopwatch.GetElapsedTime(began)).TotalMilliseconds is > 0 and var leftMs
            )
            {
                Monitor.Wait(_gate, (int)Math.Min(Math.Ceiling(leftMs), int.MaxValue));
            }
        }
    }

    private void Change(Action change)
    {
        lock (_gate)
        {
            change();
            Monitor.PulseAll(_gate);
        }
    }

    private sealed class Suspension(TestDisk disk) : IDisposable
    {
        public void Dispose() => disk.Change(() => disk._suspensions--);
    }
}
