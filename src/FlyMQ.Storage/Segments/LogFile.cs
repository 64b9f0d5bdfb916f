using FlyMQ.Base.Files;
using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Segments;

/// <summary>
/// The log file of one segment: opened when somebody needs it, closed when another needs its place or nobody used it for a while. Read by anybody, written by the
/// settler only. A written file is flushed before it is closed, because only a handle that was open during the write reports its errors for sure.
/// </summary>
public sealed class LogFile(OpenLogFiles open, Func<IFile> openFile)
{
    private const int Closed = int.MinValue / 2;

    /// <summary>Left to the next checkpoint, all would go to the disk at once, and the journal's rounds would wait behind it. In smaller pieces it would take more writes.</summary>
    private const int WriteBackBytes = 64 << 10;

    /// <summary>The settler waits for each write past the page cache, so smaller ones would take longer than they save.</summary>
    public const int MinDirectBytes = 256 << 10;

    private readonly Lock _gate = new();
    // Held by whoever starts writes to the disk until an error of theirs is noted in _lost. Taken after the gate.
    private readonly Lock _starting = new();
    // The settler's: what lies below is on its way to the disk.
    private long _writeBackEnd = long.MaxValue;
    // The settler's: the page cache need not keep what lies from here on.
    private long _droppedFrom = long.MaxValue;
    private IFile? _file;
    private int _users = Closed;
    private bool _usedLately;
    private bool _needsFlush;
    // Written before a flush of the whole file system, which has yet to be confirmed.
    private bool _isInSync;
    private bool _isKept;
    private string? _lost;
    private UncoveredBytes? _uncovered;

    /// <summary>The file's place in <see cref="OpenLogFiles"/>, which alone changes it.</summary>
    public int Place { get; set; }

    /// <summary>Written since the last flush. A file that is closed is not.</summary>
    public bool NeedsFlush => Volatile.Read(ref _needsFlush) || Volatile.Read(ref _isInSync);

    /// <summary>True if <see cref="KeepIfRoom"/> has kept the file open.</summary>
    public bool IsKept => Volatile.Read(ref _isKept);

    /// <summary>True while the file has <see cref="UncoveredBytes"/> that the replay has not confirmed. Nobody may rely on what follows the checkpoint then.</summary>
    public bool IsUnconfirmed => _uncovered is not null;

    /// <summary>The open file, which stays so until the use is disposed.</summary>
    /// <exception cref="IOException"/>
    public LogFileUse Use() => Use(toWrite: false);

    /// <summary>Settler. The open file; another one may be flushed and closed for it.</summary>
    /// <exception cref="IOException"/>
    public LogFileUse UseAsSettler() => Use(toWrite: true);

    /// <summary>The open file, but only when it is open already.</summary>
    public LogFileUse? UseIfOpen() => TryEnter() ? new LogFileUse(this, _file!) : null;

    /// <summary>Settler. One gathering write.</summary>
    /// <param name="pieces">The bytes.</param>
    /// <param name="position">The end of the segment.</param>
    /// <param name="bypassesCache">True if the page cache need not keep the bytes. A large piece is written past it, a small one leaves it once it is on the disk.</param>
    /// <returns>True if the piece was written past the page cache.</returns>
    /// <exception cref="UnconfirmedBytesException">Only during a recovery.</exception>
    public bool Write(IReadOnlyList<ReadOnlyMemory<byte>> pieces, long position, bool bypassesCache = false)
    {
        if (_uncovered is { } uncovered)
        {
            (pieces, position) = (uncovered.ConfirmAndTakeRest(pieces), uncovered.End);
            // The comparison ends before the write. If that finds no room, its retry writes these batches whole.
            _uncovered = uncovered.IsAtEnd ? null : uncovered;
            if (pieces.Count == 0)
            {
                return false;
            }
        }

        var end = position;
        for (var i = 0; i < pieces.Count; i++)
        {
            end += pieces[i].Length;
        }

        using var use = Use(toWrite: true);
        try
        {
            _droppedFrom = bypassesCache ? Math.Min(_droppedFrom, position) : long.MaxValue;
            if (bypassesCache && end - position >= MinDirectBytes && use.File.TryWriteDirect(pieces, position))
            {
                // The checkpoint flushes the few pages that went through the cache.
                _writeBackEnd = _droppedFrom = long.MaxValue;
                return true;
            }

            use.File.Write(pieces, position);
            WriteBackPages(use.File, position, end);
            return false;
        }
        finally
        {
            // After the write: a flush that began before it may have missed it. Nobody closes the file meanwhile, for it is in use.
            Volatile.Write(ref _needsFlush, true);
        }
    }

    /// <summary>Settler. Called after it has changed the file in another way, while it still uses it.</summary>
    public void NoteChanged()
    {
        _writeBackEnd = _droppedFrom = long.MaxValue;
        Volatile.Write(ref _needsFlush, true);
    }

    // Whole pages only: the last one would be written twice.
    private void WriteBackPages(IFile file, long position, long end)
    {
        end &= -ChunkPool.PageSize;
        _writeBackEnd = Math.Min(_writeBackEnd, position & -ChunkPool.PageSize);
        while (end - _writeBackEnd >= WriteBackBytes)
        {
            var (start, length) = (_writeBackEnd, Math.Min(end - _writeBackEnd, open.WriteBack.MaxRangeBytes));
            StartWriteBack(file, start, length);
            _writeBackEnd += length;
            open.WriteBack.Add(this, start, length);
        }
    }

    // ext4 chooses a page's place on the disk only now. If there is none, it forgets the page and tells nobody but this caller.
    private void StartWriteBack(IFile file, long position, long length)
    {
        lock (_starting)
        {
            try
            {
                file.StartWriteBack(position, length);
            }
            catch (IOException e)
            {
                throw Lose(e);
            }
        }
    }

    /// <summary>Settler. Returns when a range is written that is on its way to the disk, or at once while another thread flushes the file: that may take long, and producers need the settler.</summary>
    /// <exception cref="IOException"/>
    public void AwaitWriteBack(long position, long length)
    {
        if (!_gate.TryEnter())
        {
            return;
        }

        // The operating system reports an error once. Under the gate no flush misses it.
        try
        {
            // A file that was closed was flushed before.
            _file?.AwaitWriteBack(position, length);
            // The cache may have the only copy of what could not be written.
            if (position + length > _droppedFrom && _lost is null)
            {
                // With the ranges before it: the system drops only whole groups of pages, and a group may lie in two ranges.
                _file?.DropFromCache(_droppedFrom, position + length - _droppedFrom);
            }
        }
        catch (IOException e)
        {
            throw Lose(e);
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>Settler.</summary>
    public void Truncate(long length)
    {
        using var use = Use(toWrite: true);
        use.File.Truncate(length);
        Volatile.Write(ref _needsFlush, true);
    }

    /// <summary>
    /// Everything that was written before is on disk when it returns. By the settler, and by the thread that flushes for a checkpoint while the settler writes on. The gate makes the
    /// second wait for the first: both may rely on the flush. Readers and writers of an open file do not take it. After a flush that failed none succeeds: the operating system takes what it could not
    /// write for written.
    /// </summary>
    /// <exception cref="IOException"/>
    public void Flush()
    {
        lock (_gate)
        {
            if (!NeedsFlush || _file is null)
            {
                return;
            }

            RequireWhole();
            // In this order: a file that needs a flush must at no time look as if it did not.
            Volatile.Write(ref _isInSync, true);
            Volatile.Write(ref _needsFlush, false);
            Confirm(file => file.Flush());
        }
    }

    /// <summary>
    /// Called before <see cref="IFiles.SyncAll"/>, which brings to disk what was written so far. What is written meanwhile needs another flush. <see cref="ConfirmSync"/> follows. Starts to write the file,
    /// because the flush of all files does not tell every error of one.
    /// </summary>
    /// <exception cref="IOException"/>
    public void BeginSync()
    {
        lock (_gate)
        {
            if (_needsFlush)
            {
                Volatile.Write(ref _isInSync, true);
                Volatile.Write(ref _needsFlush, false);
                StartWriteBack(_file!, 0, 0);
            }
        }
    }

    /// <inheritdoc cref="IFile.ConfirmSync"/>
    /// <exception cref="IOException"/>
    public void ConfirmSync(string synced)
    {
        lock (_gate)
        {
            // The settler may have flushed the file meanwhile, to close it.
            if (_isInSync && _file is not null)
            {
                RequireWhole();
                Confirm(file => file.ConfirmSync(synced));
            }
        }
    }

    /// <summary>Recovery. Keeps the <see cref="UncoveredBytes"/> for the next writes to confirm, or else cuts them off.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="from">The end of what the checkpoint covers.</param>
    /// <param name="end">The length of the file.</param>
    /// <param name="buffers">Memory to read them with. Null cuts them off.</param>
    public void KeepOrCutUncovered(string path, long from, long end, ChunkPool? buffers)
    {
        using var use = Use(toWrite: true);
        TakeInheritedError(use.File);
        // The pool gives a whole chunk.
        if (buffers?.Rent(ChunkPool.PageSize) is { } buffer)
        {
            try
            {
                _uncovered = UncoveredBytes.TryKeep(use.File, path, from, end, buffer.GetSpan());
            }
            finally
            {
                buffer.Release();
            }
        }

        if (_uncovered is null)
        {
            // The read may have made Linux write dirty pages.
            TakeInheritedError(use.File);
            use.File.Truncate(from);
        }

        // A cut file needs a flush. So does a kept one, whose last byte was written again.
        Volatile.Write(ref _needsFlush, true);
    }

    // Linux reports a failed write of the process before to the next one that flushes the file, and that would end this start.
    private static void TakeInheritedError(IFile file)
    {
        try
        {
            file.AwaitWriteBack(0, 0);
        }
        catch (IOException)
        {
            // The error concerns only bytes that no checkpoint covers, and the journal has those.
        }
    }

    /// <summary>Flushes what the process before wrote or cut, which does not show.</summary>
    public void FlushInherited()
    {
        using var use = Use(toWrite: true);
        Volatile.Write(ref _needsFlush, true);
        Flush();
    }

    /// <summary>True when it was used since this was asked before.</summary>
    public bool WasUsedLately() => Interlocked.Exchange(ref _usedLately, false);

    /// <summary>Closes it unless somebody uses it, it has to be flushed first, or it is kept.</summary>
    public bool TryClose()
    {
        if (!_gate.TryEnter())
        {
            return false;
        }

        try
        {
            if (_isKept || Interlocked.CompareExchange(ref _users, Closed, 0) != 0)
            {
                return false;
            }

            // Looked at when nobody can write any more.
            if (NeedsFlush)
            {
                Volatile.Write(ref _users, 0);
                return false;
            }

            CloseFile();
            return true;
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>The name is about to be deleted. Readers continue with the open handle, unless too many files are open or kept already.</summary>
    public void KeepIfRoom()
    {
        // Opening the file may close that of a live log, so ask first.
        if (!open.MayKeepMore)
        {
            return;
        }

        using var use = Use();
        lock (_gate)
        {
            _isKept = _isKept || open.TryKeep();
        }
    }

    /// <summary>By the owner, when nobody needs it any more.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_isKept)
            {
                _isKept = false;
                open.EndKeeping();
            }

            if (_file is not null)
            {
                Volatile.Write(ref _needsFlush, false);
                Volatile.Write(ref _isInSync, false);
                Volatile.Write(ref _users, Closed);
                CloseFile();
            }
        }
    }

    internal void Leave()
    {
        if (Interlocked.Decrement(ref _users) == 0 && open.IsOver)
        {
            TryClose();
        }
    }

    private LogFileUse Use(bool toWrite)
    {
        if (!_usedLately)
        {
            _usedLately = true;
        }

        if (TryEnter())
        {
            return new LogFileUse(this, _file!);
        }

        // Before the gate: making room enters those of others.
        open.Reserve(mayFlush: toWrite);
        var opened = false;
        lock (_gate)
        {
            try
            {
                // Under the gate nobody closes it.
                if (_file is null)
                {
                    _file = openFile();
                    opened = true;
                    open.Opened(this);
                    Volatile.Write(ref _users, 1);
                }
                else
                {
                    Interlocked.Increment(ref _users);
                }
            }
            finally
            {
                if (!opened)
                {
                    open.Unreserve();
                }
            }

            return new LogFileUse(this, _file);
        }
    }

    private bool TryEnter()
    {
        var users = Volatile.Read(ref _users);
        while (users >= 0)
        {
            var before = Interlocked.CompareExchange(ref _users, users + 1, users);
            if (before == users)
            {
                return true;
            }

            users = before;
        }

        return false;
    }

    // Never a shortage, even if the disk had no room: a later try would not write those pages again. Only the journal has them, so the store has to fail.
    private IOException Lose(IOException cause) => new(_lost = cause.Message, cause);

    private void RequireWhole()
    {
        if (_lost is not null)
        {
            throw new IOException(_lost);
        }
    }

    private void Confirm(Action<IFile> confirm)
    {
        try
        {
            confirm(_file!);
            lock (_starting)
            {
                // The settler may have started writes meanwhile, and only it has heard of their errors.
                RequireWhole();
            }

            Volatile.Write(ref _isInSync, false);
        }
        catch (IOException e)
        {
            throw Lose(e);
        }
    }

    private void CloseFile()
    {
        _file!.Dispose();
        _file = null;
        open.Closed(this);
    }
}

/// <summary>A log file that is open until this is disposed.</summary>
public readonly struct LogFileUse(LogFile log, IFile file) : IDisposable
{
    public IFile File => file;

    public void Dispose() => log.Leave();
}
