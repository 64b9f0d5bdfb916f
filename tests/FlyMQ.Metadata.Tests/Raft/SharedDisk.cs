using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>A <see cref="SimulatedDisk"/> as the threads of one process see it, until the power goes.</summary>
internal sealed class SharedDisk(SimulatedDisk disk) : IFiles
{
    private readonly object _gate = new();
    private bool _isOff;
    private bool _isHeld;

    public TimeSpan FlushTime { get; set; }

    /// <summary>While it is held, no write reaches the disk.</summary>
    public void Hold(bool isHeld = true)
    {
        lock (_gate)
        {
            _isHeld = isHeld;
            Monitor.PulseAll(_gate);
        }
    }

    public void LosePower()
    {
        lock (_gate)
        {
            _isOff = true;
            disk.LosePower();
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Other programs take all the room that is left, or give it back.</summary>
    public void Fill(bool isFull = true) => Do(() => disk.Capacity = isFull ? disk.UsedBytes : long.MaxValue);

    public IFile Open(string path, FileOpenMode mode, FileAccessHint hint) =>
        new SharedFile(this, Get(() => disk.Open(path, mode, hint)));

    public bool FileExists(string path) => Get(() => disk.FileExists(path));

    public bool FolderExists(string path) => Get(() => disk.FolderExists(path));

    public void CreateFolder(string path) => Do(() => disk.CreateFolder(path));

    public void CreateFolderUnsynced(string path) => Do(() => disk.CreateFolderUnsynced(path));

    public void Rename(string from, string to) => Do(() => disk.Rename(from, to));

    public void RenameFolder(string from, string to) => Do(() => disk.RenameFolder(from, to));

    public void Delete(string path) => Do(() => disk.Delete(path));

    public void DeleteFolder(string path) => Do(() => disk.DeleteFolder(path));

    public IReadOnlyList<FolderEntry> List(string path) => Get(() => disk.List(path));

    public void SyncFolder(string path) => Do(() => disk.SyncFolder(path));

    public void SyncAll(string path) => Do(() => disk.SyncAll(path));

    public ulong FileSystemOf(string path) => disk.FileSystemOf(path);

    public long FreeBytes(string path) => Get(() => disk.FreeBytes(path));

    public long FreeInodes(string path) => disk.FreeInodes(path);

    public IDisposable? TryLock(string path) => disk.TryLock(path);

    private void Do(Action call, bool isWrite = false)
    {
        lock (_gate)
        {
            while (isWrite && _isHeld && !_isOff)
            {
                Monitor.Wait(_gate);
            }

            if (_isOff)
            {
                throw new PowerLossException();
            }

            call();
        }
    }

    private T Get<T>(Func<T> call)
    {
        T result = default!;
        Do(() => result = call());
        return result;
    }

    private sealed class SharedFile(SharedDisk disk, IFile file) : IFile
    {
        public long Length => disk.Get(() => file.Length);

        public long LastWriteMs => file.LastWriteMs;

        public int Read(Span<byte> destination, long position)
        {
            lock (disk._gate)
            {
                return file.Read(destination, position);
            }
        }

        public void Write(ReadOnlySpan<byte> source, long position) => Write([source.ToArray()], position);

        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
        {
            var bytes = new MemoryStream();
            sources.ToList().ForEach(source => bytes.Write(source.Span));
            disk.Do(() => file.Write(bytes.ToArray(), position), isWrite: true);
        }

        public void Flush()
        {
            if (disk.FlushTime > TimeSpan.Zero)
            {
                Thread.Sleep(disk.FlushTime);
            }

            disk.Do(file.Flush, isWrite: true);
        }

        public void DropFromCache(long position, long length) => disk.Do(() => file.DropFromCache(position, length));

        public void StartWriteBack(long position, long length) => throw new NotSupportedException();

        public void AwaitWriteBack(long position, long length) => throw new NotSupportedException();

        public void ConfirmSync(string synced) => throw new NotSupportedException();

        public void Truncate(long length) => throw new NotSupportedException();

        public FilePlace PlaceOf(string path) => throw new NotSupportedException();

        public void Preallocate(long length) => throw new NotSupportedException();

        public void Dispose()
        {
            lock (disk._gate)
            {
                file.Dispose();
            }
        }
    }
}
