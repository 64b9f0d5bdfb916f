using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Segments;

/// <summary>
/// The offset index and the time index of one segment. Their files hold most entries, and any thread looks them up there. Memory holds those that the files lack: the settler adds entries, and checkpoints
/// save them. A crash may lose entries, and files may be lost. Then the entries are built from the headers of the log.
/// </summary>
public sealed class SegmentIndexes
{
    /// <summary>The segment that is written to saves its indexes when it has so many new entries, and so many bytes behind the last saved one. Until then checkpoints keep samples of them.</summary>
    private const int UnsavedEntries = 64, UnsavedBytes = 4 << 20;

    private const long Unknown = long.MinValue;

    private readonly Segment _segment;
    private readonly SegmentFiles _files;
    private readonly Lock _loading = new();
    private readonly int _place;
    private volatile IndexEnds? _ends;

    /// <summary>The files hold all entries, and no others. They are looked up there while memory has none.</summary>
    private volatile bool _areWhole;
    private IndexEntries _saved;

    /// <summary>The samples from the start's checkpoint, until the indexes are loaded or cut.</summary>
    private volatile IReadOnlyList<IndexSample> _restoredSamples = [];
    private bool _isSaving;
    private bool _wasClosedAtSave;

    /// <summary>The last <see cref="Write"/> found too little room, and there are no files.</summary>
    private volatile bool _areLeftOut;
    private volatile bool _isLogDamaged;
    private int _cuts;
    private int _bytes;
    private long _greatestInFiles = Unknown;
    private long _notedMaxTimestampMs = -1;
    private long _bytesSinceEntry = long.MaxValue;

    /// <param name="segment">The segment that the indexes are of.</param>
    /// <param name="files">Its folder.</param>
    /// <param name="saved">The first entries of the files, which are on disk for sure. Others may be missing, or of an earlier life. Null when the files hold all entries.</param>
    /// <param name="isNew">The segment has no batch yet, whatever files there are.</param>
    public SegmentIndexes(Segment segment, SegmentFiles files, IndexEntries? saved, bool isNew)
    {
        (_segment, _files, _saved, _areWhole) = (segment, files, saved ?? default, saved is null);
        _place = files.Indexes.NextPlace();
        _ends = isNew ? new IndexEnds(new(), new()) : null;
    }

    /// <summary>True when memory has the end of the indexes.</summary>
    public bool AreLoaded => _ends is not null;

    /// <summary>The number of entries that are on disk for sure.</summary>
    public IndexEntries Saved => _saved;

    /// <summary>How often the segment was cut.</summary>
    public int Cuts => Volatile.Read(ref _cuts);

    /// <summary>The damaged batch that prevents entries for what lies behind it; null while none was met.</summary>
    public DamagedLogException? Damage => _ends is { DamagedAt: >= 0 } ends ? DamageOf(ends) : null;

    /// <summary>The greatest timestamp of the batches settled, and the last offset of the first batch that has it. By the settler; −1 before <see cref="Load"/>.</summary>
    public long MaxTimestampMs { get; private set; } = -1;

    /// <summary>
    /// The greatest timestamp as checkpoints keep it; −1 if it is not known. The time index has no checksum. If it ends below this, it is damaged, and retention would delete young records.
    /// </summary>
    public long NotedMaxTimestampMs
    {
        get => Math.Max(MaxTimestampMs, Volatile.Read(ref _notedMaxTimestampMs));
        set => Volatile.Write(ref _notedMaxTimestampMs, value);
    }

    private Offset OffsetOfMaxTimestamp { get; set; }

    private TimeEntry Greatest => new(MaxTimestampMs, (int)(OffsetOfMaxTimestamp - _segment.BaseOffset));

    private IndexFile<OffsetEntry> OffsetFile => new(_files, _segment.BaseOffset);

    private IndexFile<TimeEntry> TimeFile => new(_files, _segment.BaseOffset);

    /// <exception cref="DamagedLogException">A damaged batch prevents entries for what lies behind it.</exception>
    public void RequireWhole()
    {
        if (Damage is { } damage)
        {
            throw damage;
        }
    }

    /// <summary>The position from which to look for the batch that holds an offset.</summary>
    /// <param name="log">The segment's log file.</param>
    /// <param name="offset">The offset.</param>
    public int FloorOfOffset(IFile log, Offset offset) => Floor(log, offset - _segment.BaseOffset, static (entry, relative) => entry.LastOffset <= relative);

    /// <summary>The last known beginning of a batch at or before a position.</summary>
    /// <param name="log">The segment's log file.</param>
    /// <param name="position">The position.</param>
    public int FloorOfPosition(IFile log, long position) => Floor(log, position, static (entry, limit) => entry.Position <= limit);

    /// <summary>Everything up to this relative offset is older than the time; −1 when nothing is known to be.</summary>
    /// <param name="log">The segment's log file.</param>
    /// <param name="timestampMs">The time, ms since 1970.</param>
    public int FloorOfTime(IFile log, long timestampMs)
    {
        var ends = EndsFor(log);
        TimeEntry? found = null;
        if (ends is null || !ends.Times.TryFind(timestampMs, IsOlder, out found))
        {
            if (TimeFile.ReadAround(ends?.Times.First, timestampMs, IsOlder) is { } piece && !_segment.IsUnlinked)
            {
                found = piece.LastWhile(timestampMs, IsOlder);
            }
            else if (ends is null)
            {
                Rebuild(log).Times.TryFind(timestampMs, IsOlder, out found);
            }
        }

        return found?.LastOffset ?? -1;

        static bool IsOlder(TimeEntry entry, long time) => entry.TimestampMs < time;
    }

    /// <summary>The greatest timestamp of the segment's batches, ms since 1970; −1 when none has one. Any thread.</summary>
    /// <exception cref="DamagedLogException">The time index is lost, and a damaged batch prevents a new one.</exception>
    public long FindMaxTimestampMs()
    {
        if (EndsFor(log: null) is not { } ends)
        {
            if (Volatile.Read(ref _greatestInFiles) is not Unknown and var known)
            {
                return known;
            }

            if (TimeFile.ReadEnd(count: null) is { } end && !LacksGreatest(end))
            {
                known = end.Last?.TimestampMs ?? -1;
                Volatile.Write(ref _greatestInFiles, known);
                return known;
            }

            ends = Rebuild(log: null);
        }

        return ends.DamagedAt < 0 ? Math.Max(MaxTimestampMs, ends.Times.Last?.TimestampMs ?? -1) : throw DamageOf(ends);
    }

    /// <summary>Settler. Has the end of the indexes in memory, to add entries to it.</summary>
    /// <param name="log">The segment's log file.</param>
    public void Load(IFile? log)
    {
        // The last entry may be greater than what the settler knows: a reader may have loaded the indexes, and older records were appended since.
        if (ReadEnds(log, isSettler: true)?.Times.Last is { } last && last.TimestampMs > MaxTimestampMs)
        {
            MaxTimestampMs = last.TimestampMs;
            OffsetOfMaxTimestamp = _segment.BaseOffset + last.LastOffset;
        }
    }

    /// <summary>Settler. A batch was appended to the log.</summary>
    public void Add(in SettledBatch batch, long position, int intervalBytes)
    {
        if (batch.MaxTimestampMs > MaxTimestampMs)
        {
            MaxTimestampMs = batch.MaxTimestampMs;
            OffsetOfMaxTimestamp = batch.NextOffset - 1;
        }

        if (_bytesSinceEntry >= intervalBytes && position > 0)
        {
            var ends = _ends!;
            ends.Offsets.Add(new OffsetEntry((int)(batch.NextOffset - _segment.BaseOffset - 1), (int)position));
            _bytesSinceEntry = 0;
            ends.AddTime(Greatest);
            CountBytes(ends);
        }

        _bytesSinceEntry = _bytesSinceEntry == long.MaxValue ? batch.Length : _bytesSinceEntry + batch.Length;
    }

    /// <summary>Recovery. Takes over what <see cref="TakeSamples"/> gave to the checkpoint.</summary>
    public void RestoreSamples(IReadOnlyList<IndexSample> samples) => _restoredSamples = samples;

    /// <summary>Settler. Samples of the entries that a checkpoint does not save. Called after <see cref="BeginSave"/>.</summary>
    public IReadOnlyList<IndexSample> TakeSamples() => _ends switch
    {
        null => _restoredSamples,
        // Entries that went to the files without a checkpoint cannot be sampled, and would leave a wide gap.
        { CanBeWritten: true } ends when !_isSaving && ends.Offsets.Written == _saved.Offsets => ends.Sample(_files.Indexes.SampleIntervalBytes),
        _ => [],
    };

    /// <summary>Settler. True when a checkpoint may have to save entries, which have to be loaded for that.</summary>
    /// <param name="isLast">New batches go to this segment. What its files lack is built when somebody needs it.</param>
    public bool HaveToBeSaved(bool isLast) => _ends is not null || (!_areWhole && !isLast);

    /// <summary>Settler. Notes the entries that a checkpoint has to save. <see cref="Write"/> and <see cref="EndSave"/> follow, or <see cref="GiveUpSave"/>.</summary>
    /// <param name="isLast">New batches go to this segment. Its entries are saved when there are many.</param>
    /// <param name="withAll">Saves them even if there are few, so that the next start has nothing to build.</param>
    /// <returns>Null when there is nothing to save, or not yet.</returns>
    public IndexEntries? BeginSave(bool isLast, bool withAll)
    {
        if (!isLast && _ends is { IsUnread: true, ReplacesFiles: false } unread)
        {
            // The next start takes the files of such a segment for whole. Without them it reads the log again, which the disk may be able to do by then.
            DeleteFiles();
            _ends = unread with { ReplacesFiles = true };
        }

        if (_ends is not { DamagedAt: < 0 } ends || _segment.Size == 0)
        {
            return null;
        }

        if (withAll || !isLast)
        {
            ends.AddTime(Greatest);
        }

        if (isLast && !HasMuchUnsaved(ends) && !(withAll && ends.Count != _saved))
        {
            return null;
        }

        (_isSaving, _wasClosedAtSave) = (true, !isLast);
        return ends.Count;
    }

    /// <summary>Writes the entries that the files lack. By the thread that flushes for a checkpoint.</summary>
    /// <param name="entries">As far as the checkpoint goes; the settler may have added more.</param>
    /// <param name="flush">False when the caller flushes them.</param>
    public void Write(IndexEntries entries, bool flush)
    {
        var ends = _ends!;
        // Two files for each of tens of thousands of segments could take the room of the next start. That start builds missing indexes from the log, but it takes stale files for whole.
        var leavesOut = _wasClosedAtSave && _isSaving && (ends.ReplacesFiles || (ends.Offsets.Written, ends.Times.Written) == (0, 0)) && !_files.HasRoomForIndexes();
        if (leavesOut && !_areLeftOut)
        {
            DeleteFiles();
        }

        _areLeftOut = leavesOut;
        if (leavesOut)
        {
            return;
        }

        if (ends.ReplacesFiles)
        {
            OffsetFile.Replace(ends.Offsets);
            TimeFile.Replace(ends.Times);
            return;
        }

        OffsetFile.Append(ends.Offsets, entries.Offsets, flush);
        TimeFile.Append(ends.Times, entries.Times, flush);
    }

    /// <summary>Called when the entries that <see cref="Write"/> wrote are on disk.</summary>
    public void NoteSaved(IndexEntries entries) => _saved = _areLeftOut ? default : entries;

    /// <summary>Settler. The checkpoint has come about: memory lets go of the entries that it has saved.</summary>
    /// <param name="isLast">New batches go to this segment.</param>
    public void EndSave(bool isLast)
    {
        _isSaving = false;
        if (_ends is not { } ends)
        {
            return;
        }

        if (_areLeftOut)
        {
            // From now on a start takes this segment's files for whole, so they must not appear half written.
            Keep(ends with { ReplacesFiles = true });
            return;
        }

        // A segment that was the last when the checkpoint began may lack the greatest time of its last batches. The next checkpoint saves it.
        if (isLast || ends.Count != _saved || Greatest.TimestampMs > (ends.Times.Last?.TimestampMs ?? -1))
        {
            Keep(ends.After(_saved));
            return;
        }

        Volatile.Write(ref _greatestInFiles, ends.Times.Last?.TimestampMs ?? -1);
        _areWhole = true;
        Keep(null);
    }

    /// <summary>Settler. The checkpoint did not come about.</summary>
    public void GiveUpSave() => _isSaving = false;

    /// <summary>
    /// Settler. Moves entries from memory to the files, for all indexes together take too much. Nobody flushes them: after a crash only the entries count that a checkpoint has saved.
    /// </summary>
    /// <exception cref="IOException"/>
    public void MoveToFiles()
    {
        if (_ends is { CanBeWritten: true } ends && !_isSaving)
        {
            Write(ends.Count, flush: false);
            Keep(ends.After(ends.Count));
        }
    }

    /// <summary>Settler. Forgets everything from a position and an offset on. What the files have of the rest is as after a crash: what was on disk for sure counts.</summary>
    public void TruncateTo(long position, Offset offset)
    {
        lock (_loading)
        {
            var lastOffset = offset - _segment.BaseOffset - 1;
            _saved = new IndexEntries(
                OffsetFile.CountBelow(_areWhole ? null : _saved.Offsets, position - 1, static (entry, last) => entry.Position <= last),
                TimeFile.CountBelow(_areWhole ? null : _saved.Times, lastOffset, static (entry, last) => entry.LastOffset <= last));
            (_areWhole, _isLogDamaged) = (false, false);
            Volatile.Write(ref _cuts, _cuts + 1);
            MaxTimestampMs = NotedMaxTimestampMs = -1;
            _bytesSinceEntry = long.MaxValue;
            Keep(null);
        }
    }

    /// <summary>The segment is gone.</summary>
    public void Forget() => Keep(null);

    // Entries that went to the file without a checkpoint are not in memory any more, and there were many.
    private bool HasMuchUnsaved(IndexEnds ends) =>
        ends.Count.Offsets - _saved.Offsets >= UnsavedEntries && (_saved.Offsets < ends.Offsets.First || _segment.Size - ends.Offsets.At(_saved.Offsets).Position >= UnsavedBytes);

    private void DeleteFiles()
    {
        _files.Delete(_segment.BaseOffset, LogFileNames.OffsetIndex);
        _files.Delete(_segment.BaseOffset, LogFileNames.TimeIndex);
    }

    private DamagedLogException DamageOf(IndexEnds ends) => new(_segment.LogPath, ends.DamagedAt, ends.IsUnread);

    private int Floor(IFile log, long wanted, Func<OffsetEntry, long, bool> isBelow)
    {
        var ends = EndsFor(log);
        if (ends is not null && ends.Offsets.TryFind(wanted, isBelow, out var newest))
        {
            return newest?.Position ?? 0;
        }

        if (_files.Indexes.Find(_place, this, wanted, isBelow) is { } known)
        {
            return known.Position;
        }

        var cuts = Cuts;
        var claimed = 0;
        // After the read: the file may be that of a cleaned segment by now, whose first entries are the same.
        if (OffsetFile.ReadAround(ends?.Offsets.First, wanted, isBelow) is { } piece && !_segment.IsUnlinked)
        {
            if (piece.LastWhile(wanted, isBelow) is not { } entry)
            {
                return 0;
            }

            // An entry from a file is believed if the log has its batch.
            if (_isLogDamaged || IsBatch(log, entry))
            {
                _files.Indexes.Keep(_place, new IndexPiece(this, cuts, piece));
                return entry.Position;
            }

            claimed = entry.Position;
        }

        if (ends is not null)
        {
            // The settler adds to these indexes, and nobody else may replace them. A search from the segment's start is slower, and as good.
            return 0;
        }

        ends = Rebuild(log, claimed);
        if (claimed > 0 && ends.DamagedAt == claimed)
        {
            // The index was right: a batch begins there, and it is damaged. Other entries lead to the batches behind it.
            _isLogDamaged = true;
            return claimed;
        }

        ends.Offsets.TryFind(wanted, isBelow, out newest);
        return newest?.Position ?? 0;
    }

    private bool IsBatch(IFile log, OffsetEntry entry)
    {
        Span<byte> bytes = stackalloc byte[RecordBatchHeader.Size];
        return entry.Position > 0 && entry.Position < _segment.Size && log.Read(bytes, entry.Position) == bytes.Length
            && RecordBatchHeader.TryRead(bytes, out var header) && header.NextOffset - _segment.BaseOffset - 1 == entry.LastOffset;
    }

    /// <summary>The end of the indexes; null when the files have all of them.</summary>
    private IndexEnds? EndsFor(IFile? log) => _ends ?? (_areWhole ? null : ReadEnds(log, isSettler: false));

    private IndexEnds? ReadEnds(IFile? log, bool isSettler)
    {
        if (_ends is { } there)
        {
            return there;
        }

        lock (_loading)
        {
            if (_ends is not null || (_areWhole && !isSettler))
            {
                return _ends;
            }

            var ends = OffsetFile.ReadEnd(_areWhole ? null : _saved.Offsets) is { } offsets && TimeFile.ReadEnd(_areWhole ? null : _saved.Times) is { } times
                ? Complete(log, new IndexEnds(offsets, times))
                : null;
            if (ends is null || (ends.DamagedAt < 0 && LacksGreatest(ends.Times)))
            {
                _restoredSamples = [];
                ends = Complete(log, new IndexEnds(new(), new()))!;
                NoteRebuilt(ends);
            }

            _saved = new IndexEntries(ends.Offsets.Written, ends.Times.Written);
            if (isSettler || !_files.Indexes.IsOver)
            {
                Keep(ends);
                _areWhole = false;
            }

            return ends;
        }
    }

    /// <summary>The files of a full segment are lost or wrong. The next checkpoint replaces them.</summary>
    /// <param name="log">The segment's log file.</param>
    /// <param name="claimed">The position where a file says that a batch begins, and none does. The file is right if the log is damaged there.</param>
    private IndexEnds Rebuild(IFile? log, int claimed = 0)
    {
        lock (_loading)
        {
            if (_ends is { } there)
            {
                return there;
            }

            var ends = Complete(log, new IndexEnds(new(), new(), ReplacesFiles: true))!;
            NoteRebuilt(ends);
            if (!_files.Indexes.IsOver && (claimed == 0 || ends.DamagedAt != claimed))
            {
                Keep(ends);
            }

            return ends;
        }
    }

    /// <inheritdoc cref="IndexBuilder.Complete"/>
    private IndexEnds? Complete(IFile? log, IndexEnds ends)
    {
        if (_segment.Size == 0)
        {
            // There may be no file yet.
            return ends;
        }

        if (log is not null)
        {
            return IndexBuilder.Complete(_segment, log, ends, _restoredSamples);
        }

        using var use = _segment.UseLog();
        return IndexBuilder.Complete(_segment, use.File, ends, _restoredSamples);
    }

    private bool LacksGreatest(IndexEnd<TimeEntry> times) => (times.Last?.TimestampMs ?? -1) < Volatile.Read(ref _notedMaxTimestampMs);

    private void NoteRebuilt(IndexEnds ends)
    {
        if (ends.DamagedAt < 0)
        {
            // The log has the last word. Otherwise a note that is too high would cause a rebuild after each start.
            NotedMaxTimestampMs = ends.Times.Last?.TimestampMs ?? -1;
        }

        // A last reader of a deleted segment finds no index either.
        if (!_segment.IsUnlinked)
        {
            _files.IndexRebuilt?.Invoke(_segment.LogPath);
        }
    }

    private void Keep(IndexEnds? ends)
    {
        _ends = ends;
        _restoredSamples = [];
        CountBytes(ends);
    }

    private void CountBytes(IndexEnds? ends)
    {
        var bytes = ends?.Bytes ?? 0;
        _files.Indexes.Add(bytes - Interlocked.Exchange(ref _bytes, bytes));
    }
}
