using FlyMQ.Base.Files;

namespace FlyMQ.TestKit.Disks;

/// <summary>
/// A file system in memory that forgets as the worst legal one would: bytes that were not flushed are lost or torn page by page, names that were not
/// synced come or go in any combination, flushes fail on command, and room and handles run out. One thread at a time.
/// </summary>
internal sealed class SimulatedDisk(Random random) : IFiles
{
    private readonly FolderInode _root = new();
    private readonly List<string> _open = [];
    private long _opsToPowerLoss = -1;
    private int _flushesToFailure = -1;
    private bool _failsWithNoSpace;
    private int _life;
    private bool _off;

    /// <summary>Bytes there is room for.</summary>
    public long Capacity { get; set; } = long.MaxValue;

    /// <summary>False: a flush that says yes and does nothing. The run must notice.</summary>
    public bool FlushesReachTheDisk { get; init; } = true;

    /// <summary>False: the log files of segments are never flushed, but the journal and the checkpoint are. The run must notice.</summary>
    public bool FlushesSegments { get; init; } = true;

    /// <summary>The files with this extension are never flushed, as with a planted answer before the flush. The run must notice.</summary>
    public string? Unflushed { get; set; }

    /// <summary>The most files that may be open; a folder that is synced is one for that long.</summary>
    public int MaxHandles { get; set; } = int.MaxValue;

    public int OpenHandles => _open.Count;

    /// <summary>The paths of the open files.</summary>
    public IReadOnlyList<string> OpenPaths => _open;

    /// <summary>The most log files of segments that were open at a time since the last start.</summary>
    public int MaxOpenLogs { get; private set; }

    public int FreedRanges { get; private set; }

    public int Flushes { get; private set; }

    /// <summary>The bytes that reads have returned, by path.</summary>
    public Dictionary<string, long> BytesRead { get; } = [];

    /// <summary>Called with a file's path when its flush begins: what other threads do meanwhile.</summary>
    public Action<string>? WhileFlushing { get; set; }

    /// <summary>Called with a path before the disk changes something there: what other threads do while one waits for the disk. They are not interrupted themselves.</summary>
    public Action<string>? WhileWaiting { get; set; }

    /// <summary>Opened since the last start.</summary>
    public List<string> Opened { get; } = [];

    /// <summary>The power went in the middle of a change, and every call fails until the next start.</summary>
    public bool IsOff => _off;

    public bool HasFailedFlush { get; private set; }

    public bool WasFull { get; private set; }

    public bool WasOutOfHandles { get; private set; }

    public long UsedBytes => Size(_root);

    /// <summary>Every file that holds something.</summary>
    public IEnumerable<string> Paths => PathsIn(_root, "/");

    /// <summary>Numbers for <see cref="FlyMQ.Storage.LogStoreOptions.NewSecret"/>. They come from the run's seed, so that the seed repeats the journal and the checkpoint to the byte.</summary>
    public uint NewSecret() => (uint)random.NextInt64();

    /// <summary>Changes one byte of a file, on disk and in the page cache.</summary>
    public void Damage(string path)
    {
        var (folder, name) = Resolve(path);
        ((FileInode)folder.Entries[name]).Damage(random);
    }

    /// <summary>The file and position of the last write that was flushed at once, as the journal's are. Writes of zeros do not count.</summary>
    public (string Path, int Position)? LastDirectWrite { get; private set; }

    /// <summary>Changes one bit at a position of a file, on disk and in the page cache.</summary>
    public void Damage(string path, int position)
    {
        var (folder, name) = Resolve(path);
        ((FileInode)folder.Entries[name]).Damage(position, random.Next(8));
    }

    /// <summary>Another disk with all that this one has now, as a snapshot of a running machine.</summary>
    public SimulatedDisk Copy()
    {
        var copy = new SimulatedDisk(random);
        CopyFolder(_root, copy._root);
        return copy;

        static void CopyFolder(FolderInode from, FolderInode to)
        {
            foreach (var (name, inode) in from.Entries)
            {
                if (inode is FileInode original)
                {
                    var file = new FileInode();
                    file.Write(original.Content, 0);
                    file.Flush();
                    to.Entries[name] = file;
                }
                else
                {
                    CopyFolder((FolderInode)inode, (FolderInode)(to.Entries[name] = new FolderInode()));
                }
            }

            to.Sync();
        }
    }

    /// <summary>After that many more changes the power goes, in the middle of one.</summary>
    public void LosePowerAfter(int changes) => _opsToPowerLoss = changes;

    /// <param name="flushes">The number of flushes that succeed first.</param>
    /// <param name="withNoSpace">The error is ENOSPC, as from a thin volume without blocks. The pages are lost all the same.</param>
    public void FailFlushAfter(int flushes, bool withNoSpace = false) => (_flushesToFailure, _failsWithNoSpace) = (flushes, withNoSpace);

    /// <summary>The write-back of closed files fails. Linux then evicts these files from memory, and their errors with them, so no flush fails.</summary>
    /// <returns>The number of these files. Some of their pages may have reached the disk.</returns>
    public int LoseWritesOfClosedFiles()
    {
        var files = FilesBelow(_root).Where(file => file.IsDirty && file.HandlesIn(_life) == 0).ToList();
        foreach (var file in files)
        {
            file.FailFlush(random);
            file.DropFromCache(0, 0);
        }

        return files.Count;
    }

    public void StopFailing()
    {
        _flushesToFailure = -1;
        HasFailedFlush = false;
        WasFull = false;
        WasOutOfHandles = false;
        EndShortages();
    }

    /// <summary>No further call lacks room or a handle. A flush may still fail for another reason.</summary>
    public void EndShortages()
    {
        Capacity = long.MaxValue;
        MaxHandles = int.MaxValue;
        _flushesToFailure = _failsWithNoSpace ? -1 : _flushesToFailure;
    }

    /// <summary>The process is gone; what it wrote is in the page cache.</summary>
    public void Kill()
    {
        _life++;
        _off = false;
        WhileWaiting = null;
        _opsToPowerLoss = -1;
        _open.Clear();
        MaxOpenLogs = 0;
        MaxHandles = int.MaxValue;
        WasOutOfHandles = false;
        Opened.Clear();
    }

    /// <summary>The machine was off; only the disk remembers.</summary>
    public void LosePower()
    {
        _root.LosePower(random);
        Kill();
    }

    public IFile Open(string path, FileOpenMode mode, FileAccessHint hint)
    {
        CheckPower();
        var (folder, name) = Resolve(path);
        var exists = folder.Entries.TryGetValue(name, out var inode);
        if (!exists && mode is FileOpenMode.Existing or FileOpenMode.Read)
        {
            throw new FileNotFoundException($"open {path}: no such file", path);
        }

        if (exists && mode is FileOpenMode.CreateNew or FileOpenMode.CreateNewPrivate)
        {
            throw new IOException($"open {path}: file exists");
        }

        CheckHandles(path);

        if (!exists)
        {
            Step(path);
            CheckRoom(FileInode.Page, path);
            inode = new FileInode { SkipsFlushes = Path.GetExtension(name) == (FlushesSegments ? Unflushed : ".log") };
            folder.Change(entries => entries[name] = inode);
        }

        Opened.Add(path);
        _open.Add(path);
        MaxOpenLogs = Math.Max(MaxOpenLogs, _open.Count(p => p.EndsWith(".log", StringComparison.Ordinal)));
        return new Handle(this, path, (FileInode)inode!, mode, hint);
    }

    public bool FileExists(string path)
    {
        CheckPower();
        return TryResolve(path, out var folder, out var name) && folder.Entries.TryGetValue(name, out var inode) && inode is FileInode;
    }

    public bool FolderExists(string path)
    {
        CheckPower();
        return path is "/" || (TryResolve(path, out var folder, out var name) && folder.Entries.TryGetValue(name, out var inode) && inode is FolderInode);
    }

    public void CreateFolder(string path)
    {
        if (FolderExists(path))
        {
            return;
        }

        CreateFolder(Path.GetDirectoryName(path)!);
        CreateFolderUnsynced(path);
        SyncFolder(Path.GetDirectoryName(path)!);
    }

    public void CreateFolderUnsynced(string path)
    {
        if (FolderExists(path))
        {
            return;
        }

        Step(path);
        CheckRoom(FileInode.Page, path);
        var (folder, name) = Resolve(path);
        var created = new FolderInode();
        folder.Change(entries => entries[name] = created);
    }

    public void Rename(string from, string to)
    {
        Step(from);
        var (folder, name) = Resolve(from);
        var (target, newName) = Resolve(to);
        if (!folder.Entries.TryGetValue(name, out var inode))
        {
            throw new FileNotFoundException($"rename {from}: no such file", from);
        }

        if (!target.Entries.ContainsKey(newName))
        {
            CheckRoom(FileInode.Page, to);
        }

        if (folder != target)
        {
            // Both folders change or neither does. Two unsynced changes could not say that.
            folder.Entries.Remove(name);
            target.Entries[newName] = inode;
            folder.Sync();
            target.Sync();
            return;
        }

        folder.Change(entries =>
        {
            entries.Remove(name);
            entries[newName] = inode;
        });
    }

    public void RenameFolder(string from, string to) => Rename(from, to);

    public void Delete(string path)
    {
        Step(path);
        if (TryResolve(path, out var folder, out var name) && folder.Entries.ContainsKey(name))
        {
            folder.Change(entries => entries.Remove(name));
        }
    }

    public void DeleteFolder(string path)
    {
        if (!FolderExists(path))
        {
            return;
        }

        foreach (var entry in List(path))
        {
            if (entry.IsFolder)
            {
                DeleteFolder(Path.Combine(path, entry.Name));
            }
            else
            {
                Delete(Path.Combine(path, entry.Name));
            }
        }

        Delete(path);
    }

    public IReadOnlyList<FolderEntry> List(string path)
    {
        CheckPower();
        return [.. FolderAt(path).Entries.Select(e => new FolderEntry(e.Key, e.Value is FolderInode, e.Value is FileInode file ? file.Length : 0))];
    }

    public void SyncFolder(string path)
    {
        CheckPower();
        CheckHandles(path);
        Step(path);
        Flushed(path);
        if (FlushesReachTheDisk)
        {
            FolderAt(path).Sync();
        }
    }

    public void SyncAll(string path)
    {
        CheckPower();
        CheckHandles(path);
        Step(path);
        Flushed(path);
        if (!FlushesReachTheDisk)
        {
            return;
        }

        SyncFoldersBelow(_root);
        var files = FilesBelow(_root).Where(file => file.IsDirty && !file.SkipsFlushes).ToList();
        foreach (var file in files.Where(file => file.HandlesIn(_life) > 0 && FlushFails()).ToList())
        {
            // Only those who have the file open learn it.
            file.FailFlush(random);
            file.HasLostWrites = true;
            files.Remove(file);
        }

        if (WhileFlushing is { } others)
        {
            FlushBeside(files, () =>
            {
                others(path);
                CheckPower();
            });
        }
        else
        {
            files.ForEach(file => file.Flush());
        }
    }

    public ulong FileSystemOf(string path) => 0;

    public bool CanFreeRanges(string path) => true;

    public long FreeBytes(string path)
    {
        CheckPower();
        return Math.Max(0, Capacity - UsedBytes);
    }

    public long FreeInodes(string path) => long.MaxValue;

    public IDisposable? TryLock(string path) => throw new NotSupportedException("The store takes no lock.");

    // What others write meanwhile needs another flush.
    private static void FlushBeside(IEnumerable<FileInode> files, Action others) => files.Aggregate(others, (inner, file) => () => file.Flush(inner))();

    private static void SyncFoldersBelow(FolderInode folder)
    {
        folder.Sync();
        foreach (var inner in folder.Entries.Values.OfType<FolderInode>())
        {
            SyncFoldersBelow(inner);
        }
    }

    private static IEnumerable<FileInode> FilesBelow(FolderInode folder) =>
        folder.Entries.Values.SelectMany(entry => entry is FolderInode inner ? FilesBelow(inner) : [(FileInode)entry]);

    private static IEnumerable<string> PathsIn(FolderInode folder, string path) => folder.Entries.SelectMany(entry => entry.Value switch
    {
        FolderInode inner => PathsIn(inner, Path.Combine(path, entry.Key)),
        FileInode { Length: > 0 } => [Path.Combine(path, entry.Key)],
        _ => [],
    });

    private static bool Holds(FolderInode folder, FileInode file) => folder.Entries.Values.Any(e => e == file || (e is FolderInode inner && Holds(inner, file)));

    private static long Size(Inode inode) => inode switch
    {
        FolderInode folder => folder.Entries.Values.Sum(Size),
        FileInode file => file.AllocatedBytes,
        _ => 0,
    };

    private void CheckPower()
    {
        if (_off)
        {
            throw new PowerLossException();
        }
    }

    private void Step(string path)
    {
        if (PowerGoesNow(path))
        {
            throw new PowerLossException();
        }
    }

    private bool PowerGoesNow(string path)
    {
        CheckPower();
        if (WhileWaiting is { } others)
        {
            WhileWaiting = null;
            others(path);
            WhileWaiting = others;
        }

        if (_opsToPowerLoss < 0 || _opsToPowerLoss-- > 0)
        {
            return false;
        }

        _off = true;
        return true;
    }

    private bool FlushFails()
    {
        Flushes++;
        if (_flushesToFailure < 0 || _flushesToFailure-- > 0)
        {
            return false;
        }

        HasFailedFlush = true;
        return true;
    }

    private IOException FlushError(string call, string path)
    {
        WasFull |= _failsWithNoSpace;
        return _failsWithNoSpace ? new StorageFullException($"{call} {path}: no space left on device") : new IOException($"{call} {path}: input/output error");
    }

    private void Flushed(string path)
    {
        if (FlushFails())
        {
            throw FlushError("fsync", path);
        }
    }

    // A new name may need another block of its folder.
    private void CheckRoom(long growth, string path)
    {
        if (Capacity != long.MaxValue && UsedBytes + growth > Capacity)
        {
            WasFull = true;
            throw new StorageFullException($"No room for {path}.");
        }
    }

    private void CheckHandles(string path)
    {
        if (OpenHandles >= MaxHandles)
        {
            WasOutOfHandles = true;
            throw new TooManyOpenFilesException($"open {path}: too many open files");
        }
    }

    private FolderInode FolderAt(string path)
    {
        var folder = _root;
        foreach (var part in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            folder = folder.Entries.TryGetValue(part, out var inode) && inode is FolderInode found ? found : throw new DirectoryNotFoundException(path);
        }

        return folder;
    }

    private (FolderInode Folder, string Name) Resolve(string path) => (FolderAt(Path.GetDirectoryName(path)!), Path.GetFileName(path));

    private bool TryResolve(string path, out FolderInode folder, out string name)
    {
        try
        {
            (folder, name) = Resolve(path);
            return true;
        }
        catch (DirectoryNotFoundException)
        {
            folder = _root;
            name = "";
            return false;
        }
    }

    private sealed class Handle : IFile
    {
        private readonly SimulatedDisk _disk;
        private readonly string _path;
        private readonly FileInode _inode;
        private readonly FileOpenMode _mode;
        private readonly FileAccessHint _hint;
        private readonly int _life;
        private bool _closed;

        public Handle(SimulatedDisk disk, string path, FileInode inode, FileOpenMode mode, FileAccessHint hint)
        {
            (_disk, _path, _inode, _mode, _hint, _life) = (disk, path, inode, mode, hint, disk._life);
            _inode.Opened(_life);
        }

        public long Length
        {
            get
            {
                Check();
                return _inode.Length;
            }
        }

        // Only segments without timestamps need it, and the simulation's records have some.
        public long LastWriteMs => throw new NotSupportedException($"{_path}: the simulated disk keeps no times.");

        public int Read(Span<byte> destination, long position)
        {
            Check();
            var count = (int)Math.Clamp(_inode.Length - position, 0, destination.Length);
            _inode.Content.Slice((int)Math.Min(position, _inode.Length), count).CopyTo(destination);
            _disk.BytesRead[_path] = _disk.BytesRead.GetValueOrDefault(_path) + count;
            return count;
        }

        public int? TryReadDirect(Span<byte> pages, long position)
        {
            Check();
            Assert.True(pages.Length % FileInode.Page == 0 && position % FileInode.Page == 0, "A direct read is not of whole pages.");
            return _disk.OpenHandles < _disk.MaxHandles ? _inode.ReadPastCache(pages, (int)position) : null;
        }

        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            => Write(sources.SelectMany(s => s.ToArray()).ToArray(), position);

        public void Write(ReadOnlySpan<byte> source, long position)
        {
            CheckWritable();
            Assert.True(_hint != FileAccessHint.DirectDataSync || (source.Length % FileInode.Page == 0 && position % FileInode.Page == 0), "A direct write is not of whole pages.");
            var direct = _hint != FileAccessHint.Buffered;
            if (_disk.PowerGoesNow(_path))
            {
                WriteInPart(source, (int)position, direct);
                throw new PowerLossException();
            }

            var growth = _inode.GrowthBy((int)position, source.Length);
            if (growth > 0 && _disk.Capacity != long.MaxValue && _disk.UsedBytes + growth > _disk.Capacity)
            {
                WriteInPart(source, (int)position, direct);
                _disk.CheckRoom(growth, _path);
            }

            if (direct && _disk.FlushFails())
            {
                _inode.FailDirect(source, (int)position, _disk.Chance);
                throw _disk.FlushError("write", _path);
            }

            _inode.Write(source, (int)position);
            _disk.LastDirectWrite = direct && source.ContainsAnyExcept((byte)0) ? (_path, (int)position) : _disk.LastDirectWrite;
            if (direct && _disk.FlushesReachTheDisk && !_inode.SkipsFlushes)
            {
                _inode.Flush();
            }
        }

        // Any page may reach the disk before a flush, whoever asks for it. If the disk has no place for new pages, they are forgotten, and only this caller learns it.
        public void StartWriteBack(long position, long length)
        {
            CheckWritable();
            if (_inode.IsDirty && _disk.FlushFails())
            {
                _inode.FailFlush(_disk.Chance);
                throw _disk.FlushError("sync_file_range", _path);
            }
        }

        public void AwaitWriteBack(long position, long length) => CheckWritable();

        public void DropFromCache(long position, long length)
        {
            Check();
            _inode.DropFromCache((int)position, (int)length);
        }

        public void Flush()
        {
            Check();
            RequireWhole("fdatasync");
            if (_inode.SkipsFlushes)
            {
                return;
            }

            if (_disk is { WhileFlushing: { } others, FlushesReachTheDisk: true })
            {
                _inode.Flush(() =>
                {
                    others(_path);
                    Check();
                    _disk.Step(_path);
                });
                return;
            }

            _disk.Step(_path);
            if (_disk.FlushFails())
            {
                _inode.FailFlush(_disk.Chance);
                throw _disk.FlushError("fdatasync", _path);
            }

            if (_disk.FlushesReachTheDisk)
            {
                _inode.Flush();
            }
        }

        public void ConfirmSync(string synced)
        {
            Check();
            _disk.Step(_path);
            RequireWhole("sync_file_range");
        }

        public void Truncate(long length)
        {
            CheckWritable();
            _disk.Step(_path);
            _inode.Truncate((int)length);
        }

        public FilePlace PlaceOf(string path)
        {
            Check();
            return _disk.TryResolve(path, out var folder, out var name) && folder.Entries.GetValueOrDefault(name) == _inode ? FilePlace.Here
                : Holds(_disk._root, _inode) ? FilePlace.Moved
                : FilePlace.Deleted;
        }

        public bool TryFreeRanges(IEnumerable<(long Position, long Length)> ranges)
        {
            CheckWritable();
            if (_inode.HandlesIn(_life) > 1)
            {
                return false;
            }

            foreach (var (position, length) in ranges)
            {
                _disk.Step(_path);
                _inode.Free((int)position, (int)length);
                _disk.FreedRanges++;
            }

            return true;
        }

        public void Preallocate(long length) => CheckWritable();

        public void Dispose()
        {
            if (!_closed && _life == _disk._life)
            {
                _disk._open.Remove(_path);
                _inode.Closed();
            }

            _closed = true;
        }

        private void WriteInPart(ReadOnlySpan<byte> source, int position, bool direct)
        {
            if (direct)
            {
                _inode.FailDirect(source, position, _disk.Chance);
            }
            else
            {
                _inode.Write(source[.._disk.Chance.Next(source.Length + 1)], position);
            }
        }

        private void RequireWhole(string call)
        {
            if (_inode.HasLostWrites)
            {
                throw _disk.FlushError(call, _path);
            }
        }

        private void Check()
        {
            ObjectDisposedException.ThrowIf(_closed, this);
            _disk.CheckPower();
            Assert.True(_life == _disk._life, $"{_path} is used by a process that is gone.");
        }

        private void CheckWritable()
        {
            Check();
            Assert.True(_mode != FileOpenMode.Read, $"{_path} was opened for reading.");
        }
    }

    private Random Chance => random;
}
