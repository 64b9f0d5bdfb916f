using System.Runtime.InteropServices;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Segments;

/// <summary>
/// A run of settled batches in one file, with its indexes. Written by the settler only; read by anybody who holds a reference. The log file is opened when
/// needed (<see cref="LogFile"/>), index files are for as long as they are read or written. All are deleted when the last reference goes.
/// </summary>
public sealed class Segment
{
    private readonly SegmentFiles _files;
    private readonly SegmentIndexes _indexes;
    private readonly LogFile _log;
    private readonly SegmentPlaces _places;
    private long _size;
    private CrashCut _crashCut;
    private int _references = 1;
    private bool _deleted;
    private bool _isNew;
    private bool _unlinked;
    private bool _isInherited;
    private long? _lostBytes;
    private volatile bool _hasFailedRead;

    /// <summary>A segment that is there.</summary>
    /// <param name="files">Its folder.</param>
    /// <param name="baseOffset">Its name.</param>
    /// <param name="size">The bytes of it that count.</param>
    /// <param name="entries">The entries of its index files that count, where these may lack others; null when they have all.</param>
    public Segment(SegmentFiles files, Offset baseOffset, long size, IndexEntries? entries)
        : this(files, baseOffset, size, entries, isNew: false)
    {
    }

    private Segment(SegmentFiles files, Offset baseOffset, long size, IndexEntries? entries, bool isNew)
    {
        _files = files;
        BaseOffset = baseOffset;
        _size = size;
        _crashCut = new CrashCut(size);
        _isNew = isNew;
        _indexes = new SegmentIndexes(this, files, entries, isNew);
        _log = new LogFile(files.LogFiles, OpenLog);
        _places = new SegmentPlaces(this, files);
    }

    /// <summary>An empty segment, whatever files of its name a crash may have left. Its first batch opens a file, and this does not.</summary>
    public static Segment Create(SegmentFiles files, Offset baseOffset) => new(files, baseOffset, 0, default(IndexEntries), isNew: true);

    /// <summary>A segment whose file is gone, or is not the right one. It counts as if it had a batch at least, so that each read tries to open it and fails.</summary>
    /// <param name="bytes">The length that the right file has; −1 if it is not known.</param>
    public static Segment Lost(SegmentFiles files, Offset baseOffset, long bytes) =>
        new(files, baseOffset, Math.Max(bytes, RecordBatchHeader.Size), entries: null) { _lostBytes = bytes };

    public Offset BaseOffset { get; }

    /// <summary>How many records there are. Under the log's gate.</summary>
    public RecordCount Records { get; set; } = RecordCount.Of(0);

    /// <summary>Bytes settled.</summary>
    public long Size => Volatile.Read(ref _size);

    /// <summary>The length that the checkpoint keeps; −1 if it is not known.</summary>
    public long NotedBytes => _lostBytes ?? Size;

    /// <summary>The greatest timestamp of the batches settled. By the settler; −1 before it has looked.</summary>
    public long MaxTimestampMs => _indexes.MaxTimestampMs;

    /// <inheritdoc cref="SegmentIndexes.NotedMaxTimestampMs"/>
    public long NotedMaxTimestampMs { get => _indexes.NotedMaxTimestampMs; set => _indexes.NotedMaxTimestampMs = value; }

    /// <summary>The latest append of a batch without a timestamp, ms since 1970; −1 if there is none. The checkpoint keeps it. Written by the settler.</summary>
    public long UntimedAppendMs { get; set; } = -1;

    /// <summary>Null without kept batches. The checkpoint keeps it. Written by the settler, and never ahead of the places.</summary>
    public KeptSummary? Kept { get => _places.Summary; set => _places.Summary = value; }

    /// <summary>The time of the first batch, ms since 1970; −1 when it is not known. The newest batch is as young at least.</summary>
    public long FirstTimestampMs { get; set; } = -1;

    /// <summary>The number of index entries that are on disk for sure.</summary>
    public IndexEntries SavedEntries => _indexes.Saved;

    /// <summary>Written since the last checkpoint began. By the settler.</summary>
    public bool IsDirty { get; private set; }

    /// <summary>The damaged batch that prevents indexes for what lies behind it; null while none was met.</summary>
    public DamagedLogException? Damage => _indexes.Damage;

    /// <inheritdoc cref="SegmentIndexes.Cuts"/>
    public int Cuts => _indexes.Cuts;

    public string LogPath => _files.PathOf(BaseOffset, LogFileNames.Log);

    public string PlacesPath => _files.PathOf(BaseOffset, LogFileNames.Places);

    /// <inheritdoc cref="LogFile.IsUnconfirmed"/>
    public bool IsUnconfirmed => _log.IsUnconfirmed;

    /// <summary>The files have lost their names, or are about to.</summary>
    public bool IsUnlinked => Volatile.Read(ref _unlinked);

    public bool TryRetain()
    {
        while (true)
        {
            var references = Volatile.Read(ref _references);
            if (references == 0)
            {
                return false;
            }

            if (Interlocked.CompareExchange(ref _references, references + 1, references) == references)
            {
                return true;
            }
        }
    }

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) > 0)
        {
            return;
        }

        if (_log.IsKept)
        {
            _files.Removals.CloseKept(_log, Size);
        }
        else
        {
            CloseFiles();
        }

        _indexes.Forget();
        if (_deleted)
        {
            _files.Removals.RemoveSegment(LogPath, Size, DeleteFiles);
        }
    }

    /// <summary>The files go when the last reader does, and nobody waits for that. The owner's reference is given back here.</summary>
    public void Delete()
    {
        _deleted = true;
        Release();
    }

    /// <summary>Deletes the names at once, because another segment may take them. Readers continue with the open file.</summary>
    public void Unlink()
    {
        KeepForReaders();
        DeleteFiles();
        Release();
    }

    /// <summary>The names are about to be deleted. The file stays open for readers until the last one is done. If there is no handle for that, they learn that the records are gone.</summary>
    public void KeepForReaders()
    {
        if (Volatile.Read(ref _references) > 1)
        {
            TryKeepOpen();
        }

        _places.NoteUnlinking();
        Volatile.Write(ref _unlinked, true);
    }

    /// <summary>Keeps the log file open until the last reference goes. False if there is no handle for that.</summary>
    public bool TryKeepOpen()
    {
        try
        {
            _log.KeepIfRoom();
            return _log.IsKept;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private void DeleteFiles()
    {
        // Not the producers' snapshot of the same name: it tells of what came before the segment, and goes when a newer one has it.
        foreach (var kind in (ReadOnlySpan<string>)[LogFileNames.Log, LogFileNames.OffsetIndex, LogFileNames.TimeIndex, LogFileNames.TransactionIndex])
        {
            _files.Delete(BaseOffset, kind);
        }

        _files.DeletePlaces(BaseOffset, afterLog: true);
        if (Kept is not null)
        {
            // Also if the places were lost, and the collector has waited for them.
            _files.Collector?.NoteDeletion();
        }
    }

    /// <summary>Settler. Appends batches to the log file, in one write, and indexes them in memory. If they are kept, which all or none are, only their places are written. Checkpoints write the index files.</summary>
    /// <param name="batches">The batches to write, as the indexes need to know them.</param>
    /// <param name="pieces">The bytes of the batches, in order.</param>
    /// <param name="indexIntervalBytes">Bytes between index entries.</param>
    /// <param name="bypassesCache">True if the page cache need not keep the batches.</param>
    /// <returns>True if they were written past it.</returns>
    /// <exception cref="DamagedLogException">The indexes are lost, and a damaged batch prevents new ones. Nothing was written.</exception>
    /// <exception cref="UnconfirmedBytesException">Only during a recovery.</exception>
    public bool Append(ReadOnlySpan<SettledBatch> batches, IReadOnlyList<ReadOnlyMemory<byte>> pieces, int indexIntervalBytes, bool bypassesCache = false)
    {
        // Before the log file is written, after which its handle cannot be had for another file until it is flushed.
        LoadIndexesAsSettler();
        _indexes.RequireWhole();
        // Open until the size has risen: whoever opens the file takes only the places below the size.
        using var kept = batches[0].Kept.IsKept ? _log.UseAsSettler() : (LogFileUse?)null;
        if (kept is { File: SegmentFile file })
        {
            try
            {
                _places.Keep(file, batches);
            }
            finally
            {
                _log.NoteChanged();
            }
        }

        var isDirect = kept is null && _log.Write(pieces, _size, bypassesCache);
        IsDirty = true;
        var position = _size;
        foreach (var batch in batches)
        {
            UntimedAppendMs = batch.MaxTimestampMs < 0 ? Math.Max(UntimedAppendMs, batch.AppendedMs) : UntimedAppendMs;
            _indexes.Add(batch, position, indexIntervalBytes);
            position += batch.Length;
        }

        Volatile.Write(ref _size, position);
        return isDirect;
    }

    /// <summary>Settler. Notes what a checkpoint that begins now has to bring to disk.</summary>
    /// <param name="isLast">New batches go to this segment. Its indexes are written now and then.</param>
    /// <param name="withIndexes">They are written whatever they hold, so that the next start has nothing to build.</param>
    /// <returns>Null when all of it is there. Holds a reference to the segment otherwise.</returns>
    public SegmentFlush? BeginFlush(bool isLast, bool withIndexes)
    {
        IndexEntries? entries = null;
        if (_indexes.HaveToBeSaved(isLast))
        {
            LoadIndexesAsSettler();
            entries = _indexes.BeginSave(isLast, withIndexes);
        }

        if ((!IsDirty && entries is null) || !TryRetain())
        {
            return null;
        }

        IsDirty = false;
        _crashCut.BeginCheckpoint(_size);
        return new SegmentFlush(this, _size, entries);
    }

    /// <inheritdoc cref="SegmentIndexes.TakeSamples"/>
    public IReadOnlyList<IndexSample> TakeIndexSamples() => _indexes.TakeSamples();

    /// <inheritdoc cref="SegmentIndexes.RestoreSamples"/>
    public void RestoreIndexSamples(IReadOnlyList<IndexSample> samples) => _indexes.RestoreSamples(samples);

    /// <summary>Settler. The checkpoint is on disk that began when the segment had this size.</summary>
    public void Checkpointed(long size) => _crashCut.EndCheckpoint(size);

    /// <summary>Settler. The checkpoint did not come about: the next one has to flush the segment again.</summary>
    public void KeepUnflushed()
    {
        IsDirty = true;
        _indexes.GiveUpSave();
    }

    /// <summary>The log file is on disk when it returns, and may be closed.</summary>
    public void FlushLog()
    {
        if (_isInherited)
        {
            _log.FlushInherited();
            _isInherited = false;
        }
        else
        {
            _log.Flush();
        }
    }

    /// <inheritdoc cref="LogFile.BeginSync"/>
    public void BeginSync() => _log.BeginSync();

    /// <summary>The log file is on disk when it returns, but for what the disk's cache has. Called after <see cref="BeginSync"/> and <see cref="IFiles.SyncAll"/>.</summary>
    /// <param name="synced">The path that the latter was called with.</param>
    public void ConfirmSync(string synced)
    {
        if (_isInherited && !_log.NeedsFlush)
        {
            // The process before may have cut the file without a flush, and this one has not written to it.
            FlushLog();
        }
        else
        {
            _log.ConfirmSync(synced);
            _isInherited = false;
        }
    }

    /// <inheritdoc cref="SegmentIndexes.Write"/>
    public void WriteIndexes(IndexEntries entries, bool flush) => _indexes.Write(entries, flush);

    /// <summary>Called when the entries that <see cref="WriteIndexes"/> wrote are on disk.</summary>
    public void IndexesSaved(IndexEntries entries) => _indexes.NoteSaved(entries);

    /// <inheritdoc cref="SegmentIndexes.EndSave"/>
    public void EndSaveOfIndexes(bool isLast) => _indexes.EndSave(isLast);

    /// <inheritdoc cref="SegmentIndexes.MoveToFiles"/>
    public void MoveIndexesToFiles() => _indexes.MoveToFiles();

    /// <summary>Settler. Forgets everything from a position and an offset on; the log file keeps it until <see cref="CutLogFile"/>.</summary>
    /// <exception cref="DamagedLogException"/>
    public void ForgetBehind(long position, Offset offset)
    {
        if (Kept is { } kept && kept.LastPosition >= position)
        {
            using var use = _log.Use();
            Kept = ((SegmentFile)use.File).SummaryBelow(position, kept.FirstGeneration);
        }

        Volatile.Write(ref _size, position);
        _crashCut.Truncate(position);
        _indexes.TruncateTo(position, offset);
        FirstTimestampMs = -1;
        IsDirty = true;
    }

    /// <summary>Settler. The log file ends where the segment does; the index files do with the next checkpoint.</summary>
    public void CutLogFile()
    {
        using var use = _log.Use();
        if (use.File.Length > _size || use.File is SegmentFile { HasPlaces: true })
        {
            _log.Truncate(_size);
            _files.Collector?.NoteDeletion();
        }

        IsDirty = true;
    }

    /// <summary>Recovery. Takes over the file after a crash. The last process may have changed it without a flush.</summary>
    /// <param name="length">The length of the file.</param>
    /// <param name="buffers">Memory to read the <see cref="UncoveredBytes"/> with. Null cuts them off.</param>
    /// <param name="hasPlaces">The segment has kept batches, whose places may reach further than the file.</param>
    public void Inherit(long length, ChunkPool? buffers, bool hasPlaces = false)
    {
        (_isInherited, IsDirty) = (true, true);
        if (length > _size || hasPlaces)
        {
            _log.KeepOrCutUncovered(LogPath, _size, length, buffers);
        }
    }

    /// <summary>The position and the header of the batch that holds an offset; null after the last batch.</summary>
    /// <exception cref="DamagedLogException"/>
    public (long Position, RecordBatchHeader Header)? Locate(Offset offset)
    {
        if (Size == 0)
        {
            // There may be no file yet.
            return null;
        }

        using var use = _log.Use();
        return Locate(use.File, offset);
    }

    /// <summary>
    /// Makes sure that the offsets of a batch end before those of the next one, and before the segment's end. Nobody checks the checksum here, and a damaged offset looks like a gap.
    /// </summary>
    /// <param name="position">The position of the batch.</param>
    /// <param name="header">The header of the batch.</param>
    /// <param name="end">The offset that the segment ends at.</param>
    /// <exception cref="DamagedLogException"/>
    public void RequirePlace(long position, in RecordBatchHeader header, Offset end)
    {
        var next = Headers(position).Skip(1).Select(h => (Offset?)h.BaseOffset).FirstOrDefault() ?? end;
        if (header.NextOffset > next)
        {
            throw new DamagedLogException(LogPath, position);
        }
    }

    /// <summary>The greatest timestamp of all batches, ms since 1970; −1 when none has one. Any thread.</summary>
    /// <exception cref="DamagedLogException">The time index is lost, and a damaged batch prevents a new one.</exception>
    public long FindMaxTimestampMs() => _indexes.FindMaxTimestampMs();

    /// <summary>
    /// True when all records are older than a time, as retention goes by it: the greatest timestamp counts, as in Kafka. Records without one count from their append, also beside
    /// older records that have one. Of segments that older versions wrote without any timestamp, the file tells the last write. For the settler, who asks this of many segments: files are read only when
    /// what memory has is older.
    /// </summary>
    /// <exception cref="IOException"/>
    public bool IsOlderThan(long timeMs)
    {
        if (Math.Max(FirstTimestampMs, Math.Max(MaxTimestampMs, UntimedAppendMs)) >= timeMs)
        {
            return false;
        }

        if (Math.Max(FindMaxTimestampMs(), UntimedAppendMs) is >= 0 and var greatest)
        {
            return greatest < timeMs;
        }

        using var use = _log.Use();
        return use.File.LastWriteMs < timeMs;
    }

    /// <summary>
    /// The header of the batch that holds an offset, and the time that retention goes by (<see cref="IsOlderThan"/>). For a look at a segment that nobody may read for long: a file that is not open is not
    /// afterwards either.
    /// </summary>
    /// <exception cref="IOException"/>
    public (RecordBatchHeader Header, long RetentionTimestampMs)? Peek(Offset offset)
    {
        if (_log.UseIfOpen() is { } inUse)
        {
            using var use = inUse;
            return Peek(use.File, offset);
        }

        using var opened = _places.Join(_files.Files.Open(LogPath, FileOpenMode.Read), FileOpenMode.Read);
        return Peek(opened, offset);
    }

    /// <summary>The first batch at or after an offset whose greatest timestamp is at least a time.</summary>
    /// <exception cref="DamagedLogException"/>
    public (long Position, RecordBatchHeader Header)? LocateTimestamp(long timestampMs, Offset from)
    {
        if (Size == 0)
        {
            return null;
        }

        using var use = _log.Use();
        var known = _indexes.FloorOfTime(use.File, timestampMs);
        var start = known < 0 ? 0 : _indexes.FloorOfOffset(use.File, BaseOffset + known);
        return HeaderReader.Find(this, use.File, start, header => header.MaxTimestamp >= timestampMs && header.NextOffset > from);
    }

    /// <summary>The greatest timestamp of the batches that reach beyond one offset and end at or below another, by reading their headers; −1 when there is none.</summary>
    /// <exception cref="DamagedLogException"/>
    public long MaxTimestampBetween(Offset from, Offset upTo) => Locate(from) is { } first
        ? Headers(first.Position).TakeWhile(header => header.NextOffset <= upTo).Select(header => header.MaxTimestamp).DefaultIfEmpty(-1).Max()
        : -1;

    /// <summary>The whole batches from a position on that fit into the bytes and lie below the offset.</summary>
    /// <exception cref="DamagedLogException"/>
    public SegmentRange RangeFrom(long start, Offset startOffset, long maxBytes, Offset upTo)
    {
        var size = Size;
        var limit = Math.Min(size, start + Math.Max(0, maxBytes));
        var next = startOffset;
        var end = start;
        using var use = _log.Use();
        // A batch that an index entry names is a boundary: only the rest after it has to be walked.
        // One at the limit itself may belong to a batch that the settler has added since the size was read.
        // A kept file may be missing in between. Unless the walk finds that, each answer would break off and cost the client its connection.
        var position = _hasFailedRead ? start : Math.Max(start, _indexes.FloorOfPosition(use.File, limit - 1));
        var headers = new HeaderReader(this, use.File, size);
        try
        {
            if (position > start && headers.HeaderAt(position).BaseOffset > upTo)
            {
                headers.Dispose();
                headers = new HeaderReader(this, use.File, size);
                position = Math.Max(start, _indexes.FloorOfOffset(use.File, upTo - 1));
            }

            if (position > start)
            {
                next = headers.HeaderAt(position).BaseOffset;
                end = position;
            }

            while (position < limit)
            {
                var header = headers.HeaderAt(position);
                if (position + header.SizeInBytes > limit)
                {
                    break;
                }

                if (header.NextOffset > upTo)
                {
                    return new SegmentRange(start, end, next, IsFull: false);
                }

                position += header.SizeInBytes;
                next = header.NextOffset;
                end = position;
            }
        }
        finally
        {
            headers.Dispose();
        }

        return new SegmentRange(start, end, next, IsFull: end < size);
    }

    /// <summary>Every batch header from a position on, as the file has them now.</summary>
    /// <exception cref="DamagedLogException"/>
    public IEnumerable<RecordBatchHeader> Headers(long position)
    {
        var size = Size;
        if (size == 0)
        {
            // There may be no file yet.
            yield break;
        }

        using var use = _log.Use();
        var headers = new HeaderReader(this, use.File, size);
        try
        {
            while (position < size)
            {
                var header = headers.HeaderAt(position);
                yield return header;
                position += header.SizeInBytes;
            }
        }
        finally
        {
            headers.Dispose();
        }
    }

    public int Read(Span<byte> destination, long position)
    {
        using var use = _log.Use();
        try
        {
            return use.File.Read(destination, position);
        }
        catch (IOException e) when (e is not (StorageShortageException or RecordsGoneException))
        {
            _hasFailedRead = true;
            throw;
        }
    }

    /// <summary>Like <see cref="IFile.SendTo"/>, but stops before bytes that the caller has to copy (<see cref="CrashCut"/>).</summary>
    public int SendTo(SafeHandle socket, long position, int count)
    {
        if (_crashCut.SafeBytes(position, count) is not (> 0 and var safe))
        {
            return 0;
        }

        using var use = _log.Use();
        try
        {
            return use.File.SendTo(socket, position, safe);
        }
        catch (DamagedLogException)
        {
            _hasFailedRead = true;
            throw;
        }
    }

    public void CloseFiles() => _log.Close();

    /// <summary>The open log file, for the segment's indexes.</summary>
    public LogFileUse UseLog() => _log.Use();

    /// <summary>Settler. Closes the file when nobody has used it since the last time.</summary>
    public void CloseIfIdle()
    {
        if (!_log.WasUsedLately())
        {
            _log.TryClose();
        }
    }

    private (long Position, RecordBatchHeader Header)? Locate(IFile log, Offset offset) =>
        HeaderReader.Find(this, log, _indexes.FloorOfOffset(log, offset), header => header.NextOffset > offset);

    private (RecordBatchHeader Header, long RetentionTimestampMs)? Peek(IFile log, Offset offset)
    {
        if (Locate(log, offset) is not { } found)
        {
            return null;
        }

        var greatest = Math.Max(FindMaxTimestampMs(), UntimedAppendMs);
        return (found.Header, greatest >= 0 ? greatest : log.LastWriteMs);
    }

    private IFile OpenLog()
    {
        // The name may be another's by now.
        if (IsUnlinked)
        {
            throw new RecordsGoneException($"{LogPath} was deleted or cut off.");
        }

        if (_lostBytes is not null)
        {
            throw new FileNotFoundException($"{LogPath} was missing at the start, or was not the right file.", LogPath);
        }

        // A log that holds something is never created anew by accident.
        var opened = Size > 0 ? _files.Files.Open(LogPath, FileOpenMode.Existing) : _files.OpenOrCreate(LogPath);
        try
        {
            if (_isNew && opened.Length > 0)
            {
                opened.Truncate(0);
            }

            if (_isNew)
            {
                _files.DeletePlaces(BaseOffset);
            }
        }
        catch
        {
            opened.Dispose();
            throw;
        }

        // From now on this segment has written everything in the file, even if it opens the file again or cuts it back to nothing.
        _isNew = false;

        return _places.Join(opened, FileOpenMode.Existing);
    }

    private void LoadIndexesAsSettler()
    {
        if (_indexes.AreLoaded || Size == 0)
        {
            _indexes.Load(log: null);
            return;
        }

        // Headers may have to be read. A reader could not close a written file for that.
        using var use = _log.UseAsSettler();
        _indexes.Load(use.File);
    }
}
