using System.Buffers;
using System.Collections;
using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Journal;

/// <summary>
/// The one sequential file set that everything on the acknowledgement path goes to. <see cref="Append"/> copies a record into memory under a short
/// lock; <see cref="FlushOnce"/>, called by one writer, writes all that has accumulated at once, and so acknowledges a whole round. With
/// <see cref="SyncMode.Interval"/> a flusher puts on disk what the writer has written, beside it: no round waits for that.
/// </summary>
/// <remarks>
/// Each flush ends at a page boundary and the next begins after it. No acknowledged page is written again, so a torn write can
/// only damage records that are not acknowledged.
/// </remarks>
internal sealed class Journal : IDisposable
{
    private readonly JournalFiles _files;
    private readonly LogStoreOptions _options;
    private readonly RoundBuilder _builder;
    private readonly StorageEvents _events;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private readonly long _firstGeneration;
    private readonly FlushWaits _waits = new();
    private readonly SemaphoreSlim _work = new(0);
    private FlushRound _writing = new();
    private long _sequence;
    private bool _signalled;
    private long _flushedSequence;
    private string? _failure;
    private volatile bool _lacksRoom;
    private volatile bool _isHeld;
    private long _lacksRoomSince;
    private readonly long _firstSequence;
    private long _appendedBytes;
    private long _writtenBytes;
    private long _safeBytes;
    private long _unsyncedSince;
    private long _syncingSince;
    private long _rounds;

    /// <param name="files">The file system.</param>
    /// <param name="folder">The journal's own.</param>
    /// <param name="options">Sizes and sync mode.</param>
    /// <param name="chunks">The pool that memory is taken from.</param>
    /// <param name="events">The store's log lines.</param>
    /// <param name="time">The clock that measures flushes.</param>
    /// <param name="generation">The next file's; greater than any that a file on disk has.</param>
    /// <param name="sequence">The last record's; greater than any on disk.</param>
    public Journal(IFiles files, string folder, LogStoreOptions options, ChunkPool chunks, StorageEvents events, TimeProvider time, long generation, long sequence)
    {
        _options = options;
        _builder = new RoundBuilder(chunks, options, time, generation);
        _events = events;
        _time = time;
        SyncLatency = new LatencyHistogram(options.LatencyBuckets);
        _firstGeneration = generation;
        _sequence = sequence;
        _flushedSequence = _firstSequence = sequence;
        _files = new JournalFiles(files, folder, options, chunks, _lock);
        _files.OpenExisting();
    }

    /// <summary>How long flushes took: one for each round with <see cref="SyncMode.Commit"/>, one for each interval with <see cref="SyncMode.Interval"/>.</summary>
    public LatencyHistogram SyncLatency { get; }

    /// <summary>Everything up to this record is where the sync mode wants it.</summary>
    public long FlushedSequence => Volatile.Read(ref _flushedSequence);

    /// <summary>True while nothing is written for want of room: a round has found none and is tried again, or the journal <see cref="IsHeld"/>. Records wait in memory and are told to nobody.</summary>
    public bool LacksRoom => _lacksRoom || _isHeld;

    /// <summary>True from <see cref="Hold"/> until a checkpoint covers the records of the last process.</summary>
    public bool IsHeld => _isHeld;

    /// <inheritdoc cref="RoundBuilder.MayKeep"/>
    public bool MayKeep
    {
        get => _builder.MayKeep;
        set => _builder.MayKeep = value;
    }

    /// <inheritdoc cref="RoundBuilder.CopiedPages"/>
    public ConcurrentDictionary<long, BitArray> CopiedPages => _builder.CopiedPages;

    /// <inheritdoc cref="RoundBuilder.Generation"/>
    public long Generation
    {
        get
        {
            lock (_lock)
            {
                return _builder.Generation;
            }
        }
    }

    /// <summary>The bytes of all records that were written. Takes no lock.</summary>
    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    /// <summary>The last record's in memory.</summary>
    public long AppendedSequence => Volatile.Read(ref _sequence);

    /// <summary>The journal's queue, its size on disk and its totals. Takes the lock that appends take, for a few reads and a look at each file.</summary>
    public JournalLoad Load
    {
        get
        {
            lock (_lock)
            {
                var since = _syncingSince != 0 ? _syncingSince : _unsyncedSince != 0 ? _unsyncedSince : _writing.BeganAt != 0 ? _writing.BeganAt : _builder.Filling.BeganAt;
                return new JournalLoad
                {
                    QueuedRecords = _sequence - _flushedSequence,
                    UnflushedBytes = _appendedBytes - _safeBytes,
                    OldestUnflushed = since == 0 ? TimeSpan.Zero : _time.GetElapsedTime(since),
                    FileBytes = _files.Written,
                    FileBytesLimit = _files.LimitBytes,
                    RecordsWritten = _flushedSequence - _firstSequence,
                    BytesWritten = _files.BytesWritten,
                    Rounds = _rounds,
                };
            }
        }
    }

    /// <summary><see cref="DiskBytesOf"/> all records so far. Takes no lock.</summary>
    public long AppendedDiskBytes => DiskBytesOf(Volatile.Read(ref _appendedBytes), _builder.Round - 1, settledBytes: Volatile.Read(ref _appendedBytes));

    /// <summary>Like <see cref="AppendedDiskBytes"/>, but counts only what is already written to the journal and to segments.</summary>
    /// <param name="settledBytes">The part of <see cref="WrittenBytes"/> that is in segments.</param>
    public long WrittenDiskBytes(long settledBytes) => DiskBytesOf(WrittenBytes, Volatile.Read(ref _rounds), settledBytes);

    /// <summary>The oldest generation that a replay needs once everything up to a record is covered.</summary>
    public long OldestGenerationAfter(long coveredSequence)
    {
        // Records that were appended meanwhile may reach into later files, but they begin in this one.
        return _files.OldestGenerationAfter(coveredSequence) ?? _firstGeneration;
    }

    /// <summary>True if this process has written a flushed record, and no power loss can take it.</summary>
    public bool IsOnDisk(long flushedSequence) => _options.Sync == SyncMode.Commit && flushedSequence > _firstSequence;

    /// <summary>The generation that the next process begins with: greater than that of any record so far.</summary>
    /// <param name="secret">The next process' own.</param>
    public long NextGeneration(uint secret)
    {
        lock (_lock)
        {
            return JournalGeneration.Next(_builder.Generation, secret);
        }
    }

    /// <summary>True when a checkpoint should make files free. Then half of the journal is left for what comes while it is written.</summary>
    public bool NeedsCheckpoint => _isHeld || _files.AreBeyond(_files.LimitBytes / 2);

    /// <summary>True when a quarter of the journal is full. A start after a crash reads that, and as much of the segments, which takes a slow disk more than a second.</summary>
    public bool IsLongToReplay => _files.AreBeyond(_files.LimitBytes / 4);

    /// <summary>True when checkpoints do not keep up: the journal has grown past <c>storage.journal_bytes</c>.</summary>
    public bool IsOverLimit => _files.AreBeyond(_files.LimitBytes);

    /// <summary>True when <see cref="PrepareSpare"/> has something to do.</summary>
    public bool NeedsSpare => Volatile.Read(ref _failure) is null && _files.NeedSpare;

    /// <summary>Told once, on the writer's thread, when a flush failed: nothing after the last completed round is on disk for sure.</summary>
    public Action<string>? Failed { get; set; }

    /// <summary>Called by the writer when it has begun another file and the journal <see cref="NeedsCheckpoint"/>. A small journal is full long before the tails wake the settler.</summary>
    public Action? HalfFull { get; set; }

    /// <summary>Copies one record to the journal's memory; the chunk is retained for the caller when there is a payload.</summary>
    /// <param name="kind">The record's kind.</param>
    /// <param name="id">The partition that the record belongs to.</param>
    /// <param name="epoch">The leader's.</param>
    /// <param name="offset">The base offset of a batch, the offset of a mark.</param>
    /// <param name="payload">The batch; its base offset and leader epoch are stamped on the copy.</param>
    /// <param name="log">The log that is notified when the round is flushed.</param>
    /// <param name="end">The offset after the batch, which the log is notified of.</param>
    /// <param name="followsGap">The log ends below the batch's base offset.</param>
    /// <param name="appendedMs">The time of a batch's append, ms since 1970.</param>
    /// <param name="maxDiskBytes">The most that all records so far may take of the disk, this one included (<see cref="DiskBytesOf"/>).</param>
    /// <param name="isKeepable">The batch may stay in the journal's file for good.</param>
    /// <returns><see cref="JournalSlot.Failed"/> or <see cref="JournalSlot.OverLimit"/> if nothing was appended.</returns>
    public JournalSlot Append(
        JournalRecordKind kind, TopicIdPartition id, LeaderEpoch epoch, Offset offset, in ReadOnlySequence<byte> payload, JournaledLog? log, Offset end, bool followsGap = false,
        long appendedMs = -1, long maxDiskBytes = long.MaxValue, bool isKeepable = false)
    {
        var length = (int)payload.Length;
        var size = JournalRecord.SizeOf(length);
        JournalSlot slot;
        bool signal;
        lock (_lock)
        {
            if (_failure is not null)
            {
                return JournalSlot.Failed;
            }

            if (DiskBytesOf(_appendedBytes + size, _builder.Round, settledBytes: _appendedBytes + size) > maxDiskBytes)
            {
                return JournalSlot.OverLimit;
            }

            // Everything that allocates comes first. An append that throws must leave no record behind.
            var (chunk, position) = _builder.Reserve(size);
            var record = chunk.Span(position, size);
            payload.CopyTo(record[JournalRecord.HeaderSize..]);
            record[(JournalRecord.HeaderSize + length)..].Clear();
            if (kind == JournalRecordKind.Batch)
            {
                RecordBatchHeader.Stamp(record[JournalRecord.HeaderSize..], offset, epoch);
                chunk.Retain();
            }

            _sequence++;
            _appendedBytes += size;
            if (_builder.Filling.BeganAt == 0)
            {
                _builder.Filling.BeganAt = _time.GetTimestamp();
            }

            JournalRecord.Write(
                record, kind, _options.Sync == SyncMode.Commit, followsGap, length, _builder.Generation, _sequence, _builder.Round, id, epoch, kind == JournalRecordKind.Batch ? appendedMs : offset.Value);
            var kept = isKeepable ? _builder.Keep(length) : default;
            if (!isKeepable)
            {
                _builder.NoteCopied(size);
            }

            _builder.Advance(size, _sequence);
            if (log is not null)
            {
                _builder.Touch(log, end);
            }

            slot = new JournalSlot(chunk, position + JournalRecord.HeaderSize, _sequence, kept);
            signal = !_signalled && !AppendGroup.TryDefer(this);
            _signalled |= signal;
        }

        if (signal)
        {
            SignalWork();
        }

        return slot;
    }

    /// <summary>Tells the writer of new records.</summary>
    public void SignalWork()
    {
        // While records keep coming the writer never waits, and a signal for each round would fill the semaphore in some weeks. A signal that is left wakes it for this record, too.
        if (_work.CurrentCount == 0)
        {
            _work.Release();
        }
    }

    /// <summary>Completes when a record is flushed. With threads off it flushes.</summary>
    /// <param name="sequence">The record's.</param>
    /// <param name="waitsForRoom">False ends the wait when the journal has no room. The record is still written later.</param>
    /// <returns>False if the wait has ended for want of room.</returns>
    /// <exception cref="IOException">The journal has failed.</exception>
    public Task<bool> WhenFlushedAsync(long sequence, bool waitsForRoom)
    {
        if (!_options.Threads)
        {
            while (FlushedSequence < sequence && FlushOnce())
            {
            }
        }

        lock (_lock)
        {
            if (_failure is not null && _flushedSequence < sequence)
            {
                return Task.FromException<bool>(new IOException(_failure));
            }

            var isFlushed = _flushedSequence >= sequence;
            return isFlushed || (LacksRoom && !waitsForRoom) ? Task.FromResult(isFlushed) : _waits.Add(sequence, waitsForRoom);
        }
    }

    /// <summary>Waits until there is something to flush, or the time is over, or somebody woke the writer.</summary>
    /// <returns>False when the time is over.</returns>
    public bool WaitForWork(int timeoutMs) => _work.Wait(timeoutMs);

    public void Wake() => _work.Release();

    /// <summary>Writes all records that have accumulated. One caller at a time.</summary>
    /// <returns>False when there was nothing, or no room for it, or the journal has failed.</returns>
    public bool FlushOnce()
    {
        if (Volatile.Read(ref _failure) is not null || _isHeld || (_lacksRoom ? _writing : TakeRound()) is not { } round)
        {
            return false;
        }

        try
        {
            var began = _time.GetTimestamp();
            _files.Write(round);
            if (_options.Sync == SyncMode.Commit)
            {
                SyncLatency.Record(_time.GetElapsedTime(began));
            }
        }
        catch (StorageShortageException e)
        {
            // Only this round uses its pages, so it can be written again. Unlike a failed flush, a full disk loses nothing.
            if (!_lacksRoom)
            {
                _lacksRoom = true;
                _lacksRoomSince = _time.GetTimestamp();
                _events.JournalLacksRoom(e.Message);
                lock (_lock)
                {
                    _waits.LacksRoom();
                }
            }

            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Fail(e);
            return false;
        }

        if (_lacksRoom)
        {
            _lacksRoom = false;
            SayHasRoom();
        }

        foreach (var touched in round.Logs)
        {
            touched.Log.Flushed(touched.End);
        }

        // Raised last: a checkpoint covers every record up to this sequence, and has to find them in the logs' tails as flushed.
        Volatile.Write(ref _flushedSequence, round.LastSequence);
        CompleteWaiting(round);
        var beganFile = round.Ranges.Exists(static range => range.FilePosition == 0);
        ReleaseChunks(round);
        round.Clear();
        if (beganFile && NeedsCheckpoint)
        {
            HalfFull?.Invoke();
        }

        return true;
    }

    /// <summary>The most disk space that records take: once in the journal, whose rounds end with a whole page, and once in segments. It counts from the start of the process, and never falls.</summary>
    private static long DiskBytesOf(long journalBytes, long rounds, long settledBytes) => journalBytes + (rounds * ChunkPool.PageSize) + settledBytes;

    private FlushRound? TakeRound()
    {
        lock (_lock)
        {
            _signalled = false;
            if (_failure is not null || _builder.Finish(next: _writing) is not { } round)
            {
                return null;
            }

            round.LastSequence = _sequence;
            round.AppendedBytes = _appendedBytes;
            _writing = round;
            return round;
        }
    }

    /// <summary>
    /// With <see cref="SyncMode.Interval"/>: puts on disk what has been written since the last time. One caller at a time, beside the writer and the settler.
    /// </summary>
    public void SyncWritten()
    {
        long written;
        List<JournalFile> files;
        lock (_lock)
        {
            files = _failure is null ? _files.TakeUnsynced() : [];
            if (files.Count == 0)
            {
                return;
            }

            written = _writtenBytes;
            (_syncingSince, _unsyncedSince) = (_unsyncedSince, 0);
        }

        try
        {
            var began = _time.GetTimestamp();
            foreach (var file in files)
            {
                file.File.Flush();
            }

            SyncLatency.Record(_time.GetElapsedTime(began));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Fail(e);
            return;
        }
        finally
        {
            _files.Flushed(files);
        }

        lock (_lock)
        {
            _safeBytes = written;
            _syncingSince = 0;
        }
    }

    /// <summary>
    /// Called before the first append, by a start that found no room for its checkpoint. The files of the last process are the only copy of what it replayed, so nothing is written until
    /// <see cref="Recycle"/>.
    /// </summary>
    /// <exception cref="IOException"/>
    public void Hold()
    {
        // Clients will read these records. The last process may have ended before its flush.
        _files.FlushExisting();
        (_isHeld, _lacksRoomSince) = (true, _time.GetTimestamp());
    }

    /// <inheritdoc cref="JournalFiles.Recycle"/>
    public void Recycle(long generation)
    {
        _files.Recycle(generation);
        if (_isHeld)
        {
            SayHasRoom();
            _isHeld = false;
            Wake();
        }
    }

    /// <summary>Goes on in another file, so that a checkpoint can free the present one. Does nothing if that is about to happen.</summary>
    public void BeginNextFile()
    {
        lock (_lock)
        {
            if (_files.HasBegun(_builder.Generation))
            {
                _builder.EndFile();
                // A mark of no log. It has the first page for itself, because a start that cannot read that page may take the file for unused.
                Append(JournalRecordKind.StartOffset, default, LeaderEpoch.None, Offset.Zero, ReadOnlySequence<byte>.Empty, log: null, Offset.Zero);
                _builder.EndPage();
            }
        }
    }

    /// <inheritdoc cref="JournalFiles.FindStale"/>
    public StaleFiles FindStale(long upTo) => _files.FindStale(upTo);

    /// <inheritdoc cref="JournalFiles.ZeroFree"/>
    public void ZeroFree(long upTo) => _files.ZeroFree(upTo);

    /// <inheritdoc cref="JournalFiles.Empty"/>
    public void Empty() => _files.Empty();

    /// <inheritdoc cref="JournalFiles.FinishKept"/>
    public void FinishKept() => _files.FinishKept();

    /// <inheritdoc cref="JournalFiles.PrepareSpare"/>
    public void PrepareSpare()
    {
        if (NeedsSpare)
        {
            _files.PrepareSpare();
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            // They wait for a round that found no room on the disk.
            _waits.Fail("The journal was closed before it was flushed.");
            ReleaseChunks(_writing);
            ReleaseChunks(_builder.Filling);
            _builder.Dispose();
        }

        _files.Dispose();
        _work.Dispose();
    }

    private void SayHasRoom() => _events.JournalHasRoom((long)_time.GetElapsedTime(_lacksRoomSince).TotalMilliseconds);

    private void CompleteWaiting(FlushRound round)
    {
        lock (_lock)
        {
            _rounds++;
            _writtenBytes = round.AppendedBytes;
            if (_options.Sync != SyncMode.Interval)
            {
                _safeBytes = _writtenBytes;
            }
            else if (_unsyncedSince == 0)
            {
                _unsyncedSince = round.BeganAt;
            }

            round.BeganAt = 0;
            _waits.Complete(round.LastSequence);
        }
    }

    private static void ReleaseChunks(FlushRound round)
    {
        foreach (var range in round.Ranges)
        {
            if (range.ReleasesChunk)
            {
                range.Chunk.Release();
            }
        }

        round.Ranges.Clear();
    }

    private void Fail(Exception e)
    {
        var reason = $"The journal could not be flushed ({e.Message}). Nothing that this flush covered was acknowledged; the broker takes no more writes until it is restarted.";
        lock (_lock)
        {
            _failure = reason;
            _lacksRoom = false;
            _waits.Fail(reason, e);
        }

        _events.JournalFailed(e, reason);
        Failed?.Invoke(reason);
    }
}
