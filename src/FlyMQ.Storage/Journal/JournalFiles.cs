using FlyMQ.Base.Files;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Journal;

/// <summary>The journal's files: those in use, in the order of their generations, and free ones, which are used anew.</summary>
/// <param name="files">The file system.</param>
/// <param name="folder">The journal's folder.</param>
/// <param name="options">Sizes and sync mode.</param>
/// <param name="chunks">The pool of the memory that zeros are written from.</param>
/// <param name="journalLock">Guards both lists, so that the journal can look at them and at its rounds at once. Never held while a file is opened, written or deleted.</param>
internal sealed class JournalFiles(IFiles files, string folder, LogStoreOptions options, ChunkPool chunks, Lock journalLock) : IDisposable
{
    private const int ShareOfDisk = 8, MinFiles = 2, ChunksAtStop = 64;

    private readonly List<JournalFile> _used = [];
    private readonly List<JournalFile> _free = [];
    private readonly List<ReadOnlyMemory<byte>> _pieces = [];
    private readonly KeptFolder _kept = new(files, folder);
    private int _lastNumber;
    private long _bytesWritten;
    private long _limitBytes;

    /// <summary><c>storage.journal_bytes</c>, or less on a small disk, where segments need the room. It grows when a checkpoint finds more room, and never shrinks.</summary>
    public long LimitBytes => Volatile.Read(ref _limitBytes);

    /// <summary>True when no file is ready for the time when the present one is full, which will be soon, and the disk has room for one. Asks the file system, so not under the journal's lock.</summary>
    public bool NeedSpare
    {
        get
        {
            lock (journalLock)
            {
                if (_free.Count > 0 || _used.Count == 0 || _used[^1].IsKept || _used[^1].Written < options.JournalFileBytes / 2)
                {
                    return false;
                }
            }

            // Segments, checkpoints and other programs need the last room, and producers are refused below the reserve.
            return files.FreeBytes(folder) - options.JournalFileBytes >= options.MinFreeBytes;
        }
    }

    /// <summary>Bytes in the used files. Under the journal's lock.</summary>
    public long Written => _used.Sum(f => f.Written);

    /// <summary>Bytes that were written since the journal was opened.</summary>
    public long BytesWritten => Volatile.Read(ref _bytesWritten);

    /// <summary>Opens the files that are there. They can be used anew.</summary>
    public void OpenExisting()
    {
        RaiseLimit();
        foreach (var entry in files.List(folder).Where(e => JournalReader.IsJournalFile(e.Name)))
        {
            _lastNumber = Math.Max(_lastNumber, JournalReader.NumberOf(entry.Name));
            var file = Open(Path.Combine(folder, entry.Name), FileOpenMode.Existing);
            (file.UsedBytes, file.OldestGeneration) = (entry.Length, 0);
            _free.Add(file);
        }
    }

    /// <summary>Flushes the files that <see cref="OpenExisting"/> has found. Called before any is used.</summary>
    public void FlushExisting()
    {
        foreach (var file in _free)
        {
            file.File.Flush();
        }
    }

    /// <summary>The oldest generation that a replay needs once everything up to a record is covered.</summary>
    /// <returns>Null while no file is used.</returns>
    public long? OldestGenerationAfter(long coveredSequence)
    {
        lock (journalLock)
        {
            // Not one that has no round yet: its first may be torn, and only the file before it tells that no later round was flushed.
            var last = _used.FindLast(file => file.Written > 0);
            foreach (var file in _used)
            {
                if (file.LastSequence > coveredSequence || file == last)
                {
                    return file.Generation;
                }
            }

            return null;
        }
    }

    /// <summary>True when the used files have more than that, and some of it can be given up.</summary>
    public bool AreBeyond(long bytes)
    {
        lock (journalLock)
        {
            return _used.Count > 1 && Written > bytes;
        }
    }

    /// <summary>Called by the journal's writer. Writes the ranges of a round that are not written yet, in as few calls as there are files.</summary>
    public void Write(FlushRound round)
    {
        for (var i = round.Written; i < round.Ranges.Count; round.Written = i)
        {
            var first = round.Ranges[i];
            if (first.Length == 0)
            {
                i++;
                continue;
            }

            _pieces.Clear();
            var length = 0L;
            var last = first;
            for (; i < round.Ranges.Count && round.Ranges[i].Generation == first.Generation; i++)
            {
                if (round.Ranges[i].Length > 0)
                {
                    last = round.Ranges[i];
                    _pieces.Add(last.Chunk.Memory.Slice(last.Start, last.Length));
                    length += last.Length;
                }
            }

            var file = For(first.Generation, first.IsKept);
            file.UsedBytes = Math.Max(file.UsedBytes, first.FilePosition + length);
            if (_pieces.Count == 1)
            {
                file.File.Write(_pieces[0].Span, first.FilePosition);
            }
            else
            {
                file.File.Write(_pieces, first.FilePosition);
            }

            Volatile.Write(ref _bytesWritten, _bytesWritten + length);
            file.Written = first.FilePosition + length;
            file.LastSequence = last.LastSequence;
            file.IsUnsynced = options.Sync == SyncMode.Interval;
        }
    }

    /// <summary>Under the journal's lock. The files with something to flush; until <see cref="Flushed"/> none of them is closed or used anew.</summary>
    public List<JournalFile> TakeUnsynced()
    {
        var files = _used.FindAll(f => f.IsUnsynced);
        foreach (var file in files)
        {
            (file.IsFlushing, file.IsUnsynced) = (true, false);
        }

        return files;
    }

    public void Flushed(List<JournalFile> files)
    {
        lock (journalLock)
        {
            files.ForEach(f => f.IsFlushing = false);
        }
    }

    /// <summary>
    /// Files that no replay needs may be written anew, but for one that is being flushed: its turn is the next checkpoint's. The file that a replay begins with stays, also when all of it is covered: its
    /// last record tells which flush came last.
    /// </summary>
    /// <param name="generation">The generation that the checkpoint on disk names.</param>
    public void Recycle(long generation)
    {
        RaiseLimit();
        var surplus = new List<JournalFile>();
        lock (journalLock)
        {
            var max = Math.Max(MinFiles, LimitBytes / options.JournalFileBytes);
            while (_used.Count > 0 && !_used[0].IsFlushing && _used[0].Generation < generation)
            {
                var file = _used[0];
                _used.RemoveAt(0);
                if (!file.IsKept && _used.Count + _free.Count < max)
                {
                    _free.Add(file);
                }
                else
                {
                    surplus.Add(file);
                }
            }
        }

        foreach (var file in surplus)
        {
            if (file.IsKept)
            {
                Finish(file);
                continue;
            }

            file.Dispose();
            files.Delete(file.Path);
        }
    }

    /// <summary>
    /// Writes zeros to a file ahead of its use when the present one is half full: flushing into blocks that were written before costs half as much, for
    /// the file system has nothing to note down. One caller at a time, beside the writer.
    /// </summary>
    public void PrepareSpare()
    {
        string path;
        lock (journalLock)
        {
            path = NextPath();
        }

        JournalFile? spare = null;
        try
        {
            spare = Open(path, FileOpenMode.OpenOrCreate);
            WriteZeros(spare.File, 0, options.JournalFileBytes);
            files.SyncFolder(folder);
        }
        catch (Exception e)
        {
            spare?.Dispose();
            if (e is not (StorageShortageException or OutOfMemoryException))
            {
                throw;
            }

            // A spare file only saves time later, so its room is left to others.
            files.Delete(path);
            return;
        }

        lock (journalLock)
        {
            _free.Add(spare);
        }
    }

    /// <summary>Called at a clean stop, when nothing writes any more.</summary>
    public void FinishKept()
    {
        List<JournalFile> kept;
        lock (journalLock)
        {
            kept = _used.FindAll(file => file.IsKept);
            _used.RemoveAll(file => file.IsKept);
        }

        kept.ForEach(Finish);
    }

    /// <summary>Says which files have bytes of a generation, or of an earlier one.</summary>
    public StaleFiles FindStale(long upTo)
    {
        lock (journalLock)
        {
            return new StaleFiles(_free.Exists(IsStale), _used is [.., var last] && IsStale(last), _used.SkipLast(1).Any(IsStale), IsNextReady: _free.Count > 0);
        }

        bool IsStale(JournalFile file) => file.OldestGeneration <= upTo;
    }

    /// <summary>Under the journal's lock. True once the writer has begun the file of a generation.</summary>
    public bool HasBegun(long generation) => _used is [.., var last] && last.Generation == generation;

    /// <summary>Overwrites what the free files have of a generation, or of an earlier one. They keep their room. One caller at a time, beside the writer.</summary>
    /// <param name="chunksAtOnce">The size of a write. The journal's rounds wait behind a large one.</param>
    public void ZeroFree(long upTo, int chunksAtOnce = 1)
    {
        while (TakeFree(file => file.OldestGeneration <= upTo) is { } file)
        {
            try
            {
                // A busy journal has overwritten all but the end.
                var from = file.Generation <= upTo ? 0 : file.Written;
                WriteZeros(file.File, from, file.UsedBytes, chunksAtOnce);
                (file.UsedBytes, file.OldestGeneration) = (from, from == 0 ? long.MaxValue : file.Generation);
            }
            finally
            {
                lock (journalLock)
                {
                    _free.Add(file);
                }
            }
        }
    }

    /// <summary>Called at a clean stop, after <see cref="FinishKept"/>. Two files stay, for a start on a full disk. Zeros in all would take seconds.</summary>
    public void Empty()
    {
        _free.AddRange(_used);
        _used.Clear();
        foreach (var file in _free.OrderByDescending(file => file.File.Length).Skip(MinFiles).ToList())
        {
            _free.Remove(file);
            file.Dispose();
            files.Delete(file.Path);
        }

        ZeroFree(upTo: long.MaxValue - 1, ChunksAtStop);
        files.SyncFolder(folder);
    }

    public void Dispose()
    {
        foreach (var file in _used.Concat(_free))
        {
            file.Dispose();
        }

        _used.Clear();
        _free.Clear();
    }

    // rsync skips a file with the length and the second of its copy, which it may have made while this one was half full. So a finished one ends with a hole.
    private static void Finish(JournalFile kept)
    {
        using (kept)
        {
            try
            {
                kept.File.Truncate(kept.File.Length + ChunkPool.PageSize);
            }
            catch (StorageFullException)
            {
                // No reader needs the hole.
            }
        }
    }

    private void RaiseLimit()
    {
        if (LimitBytes < options.JournalBytes)
        {
            var share = Math.Max(2L * options.JournalFileBytes, files.FreeBytes(folder) / ShareOfDisk);
            Volatile.Write(ref _limitBytes, Math.Clamp(share, LimitBytes, options.JournalBytes));
        }
    }

    private JournalFile For(long generation, bool isKept)
    {
        JournalFile? file = null;
        string? path = null;
        lock (journalLock)
        {
            if (_used.Count > 0 && _used[^1].Generation == generation)
            {
                return _used[^1];
            }

            if (!isKept && (file = TakeFree(static _ => true)) is null)
            {
                path = NextPath();
            }
        }

        if (file is not null && !files.FileExists(file.Path))
        {
            // Somebody has deleted it, so no start would find what is written to it.
            file.Dispose();
            return For(generation, isKept);
        }

        if (isKept)
        {
            file = new JournalFile(_kept.PathOf(generation), _kept.Create(generation, options.JournalFileBytes)) { IsKept = true };
        }
        else if (file is null)
        {
            file = Open(path!, FileOpenMode.OpenOrCreate);
            try
            {
                files.SyncFolder(folder);
            }
            catch (IOException e)
            {
                file.Dispose();
                if (e is StorageShortageException)
                {
                    // The next attempt takes another.
                    files.Delete(file.Path);
                }

                throw;
            }
        }

        file.Generation = generation;
        file.OldestGeneration = Math.Min(file.OldestGeneration, generation);
        file.Written = 0;
        file.LastSequence = 0;
        file.IsUnsynced = false;
        lock (journalLock)
        {
            _used.Add(file);
        }

        return file;
    }

    private JournalFile? TakeFree(Predicate<JournalFile> fits)
    {
        lock (journalLock)
        {
            if (_free.FindLastIndex(fits) is not (>= 0 and var index))
            {
                return null;
            }

            var file = _free[index];
            _free.RemoveAt(index);
            return file;
        }
    }

    // The way the journal itself writes. Zeros in the page cache would cost as much as records, and take the place of what consumers read.
    private void WriteZeros(IFile file, long from, long end, int chunksAtOnce = 1)
    {
        var zeros = chunks.Rent(options.ChunkBytes);
        try
        {
            zeros.GetSpan().Clear();
            for (var position = from; position < end;)
            {
                var (start, pieces) = (position, new List<ReadOnlyMemory<byte>>(chunksAtOnce));
                for (; position < end && pieces.Count < chunksAtOnce; position += zeros.Size)
                {
                    pieces.Add(zeros.Memory[..ChunkPool.AlignUp((int)Math.Min(zeros.Size, end - position))]);
                }

                file.Write(pieces, start);
            }

            if (options.Sync != SyncMode.Commit)
            {
                file.Flush();
            }
        }
        finally
        {
            zeros.Release();
        }
    }

    private JournalFile Open(string path, FileOpenMode mode)
        => new(path, files.Open(path, mode, options.Sync == SyncMode.Commit ? FileAccessHint.DirectDataSync : FileAccessHint.Buffered));

    // Under the lock: the writer and the settler make files at the same time, and none of them may be the other's.
    private string NextPath() => Path.Combine(folder, JournalReader.NameOf(++_lastNumber));
}

/// <summary>The files of the journal that have old bytes.</summary>
/// <param name="HasLast">The file that was written last has some.</param>
/// <param name="HasEarlier">Another one that a replay reads has some.</param>
/// <param name="IsNextReady">The journal needs no room to go on in another file.</param>
internal readonly record struct StaleFiles(bool HasFree, bool HasLast, bool HasEarlier, bool IsNextReady);
