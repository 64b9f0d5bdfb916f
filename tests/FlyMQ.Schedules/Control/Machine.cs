using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Schedules.Control;

/// <summary>The files of a process on a simulated disk. Threads may pause at each call. Once the process is killed none of its calls returns.</summary>
internal sealed class Machine(SimulatedDisk disk) : IFiles
{
    private readonly object _power = new();
    private readonly TaskCompletionSource _ends = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _untilDeath;

    /// <summary>Completes when the process has done its work, or at a call that is so many calls away: a good moment to die.</summary>
    public async Task RunAsync(Task work, int calls)
    {
        _untilDeath = calls + 1;
        // WhenAny would do: but Coyote does not control the thread on which it completes.
        var end = EndAfterAsync(work);
        await _ends.Task;
        if (work.IsCompleted)
        {
            await end;
        }
    }

    /// <summary>Ends the process: its threads stand still at their next call. The caller goes on with the disk.</summary>
    public void Kill() => Monitor.Enter(_power);

    public IFile Open(string path, FileOpenMode mode, FileAccessHint hint) => Do(() => new OpenFile(this, disk.Open(path, mode, hint)));

    public bool FileExists(string path) => Do(() => disk.FileExists(path));

    public bool FolderExists(string path) => Do(() => disk.FolderExists(path));

    public void CreateFolder(string path) => Do(() => disk.CreateFolder(path));

    public void CreateFolderUnsynced(string path) => Do(() => disk.CreateFolderUnsynced(path));

    public void Rename(string from, string to) => Do(() => disk.Rename(from, to));

    public void RenameFolder(string from, string to) => Do(() => disk.RenameFolder(from, to));

    public void Delete(string path) => Do(() => disk.Delete(path));

    public void DeleteFolder(string path) => Do(() => disk.DeleteFolder(path));

    public IReadOnlyList<FolderEntry> List(string path) => Do(() => disk.List(path));

    public void SyncFolder(string path) => Do(() => disk.SyncFolder(path));

    public void SyncAll(string path)
    {
        Pauses.MayPause();
        Do(() => disk.SyncAll(path));
    }

    public ulong FileSystemOf(string path) => disk.FileSystemOf(path);

    public long FreeBytes(string path) => Do(() => disk.FreeBytes(path));

    public long FreeInodes(string path) => disk.FreeInodes(path);

    public IDisposable? TryLock(string path) => disk.TryLock(path);

    private async Task EndAfterAsync(Task work)
    {
        try
        {
            await work;
        }
        finally
        {
            _ends.TrySetResult();
        }
    }

    private void Do(Action call) => Do(() =>
    {
        call();
        return true;
    });

    private T Do<T>(Func<T> call)
    {
        Called();
        lock (_power)
        {
            return call();
        }
    }

    private void Called()
    {
        if (--_untilDeath == 0)
        {
            _ends.TrySetResult();
        }

        Pauses.Pass();
    }

    private sealed class OpenFile(Machine machine, IFile file) : IFile
    {
        public long Length => machine.Do(() => file.Length);

        public long LastWriteMs => 0;

        public int Read(Span<byte> destination, long position)
        {
            machine.Called();
            lock (machine._power)
            {
                return file.Read(destination, position);
            }
        }

        public int? TryReadDirect(Span<byte> pages, long position)
        {
            machine.Called();
            lock (machine._power)
            {
                return file.TryReadDirect(pages, position);
            }
        }

        public void Write(ReadOnlySpan<byte> source, long position)
        {
            machine.Called();
            lock (machine._power)
            {
                file.Write(source, position);
            }
        }

        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position) => machine.Do(() => file.Write(sources, position));

        public void StartWriteBack(long position, long length) => machine.Do(() => file.StartWriteBack(position, length));

        public void AwaitWriteBack(long position, long length) => machine.Do(() => file.AwaitWriteBack(position, length));

        public void Flush()
        {
            // A flush takes long, and other threads do much meanwhile.
            Pauses.MayPause();
            machine.Do(file.Flush);
        }

        public void ConfirmSync(string synced) => machine.Do(() => file.ConfirmSync(synced));

        public void Truncate(long length) => machine.Do(() => file.Truncate(length));

        public FilePlace PlaceOf(string path) => machine.Do(() => file.PlaceOf(path));

        public void Preallocate(long length) => machine.Do(() => file.Preallocate(length));

        public void Dispose() => machine.Do(file.Dispose);
    }
}
