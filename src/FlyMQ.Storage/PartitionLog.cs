using System.Buffers;
using System.Collections.Concurrent;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;
using FlyMQ.Storage.Transactions;

namespace FlyMQ.Storage;

/// <summary>
/// One partition's records: older ones in segments on disk, the newest in the tail in memory, which the journal makes durable. The partition's writer appends,
/// the journal's writer reports flushed batches, and any thread may read. The settler moves batches from the tail into segments (<see cref="SettledLog"/>).
/// </summary>
/// <remarks>
/// A log has two locks. <c>_appending</c> is held from the copy into the journal until the batch is in the tail. The journal's writer takes it before it reports a flush, so a flushed batch is always in
/// the tail. Readers do not take it. <see cref="LogState.Gate"/> guards tail and segments, and is taken after <c>_appending</c>.
/// </remarks>
public sealed partial class PartitionLog : IPartitionLog
{
    private readonly LogStore _store;
    private readonly LogSearch _search;
    private readonly JournaledLog _journaled;
    private readonly LogHandle _handle;
    private readonly Lock _appending = new();
    private string? _fenceReason;
    private bool? _isBesideJournal;

    internal PartitionLog(LogStore store, TopicIdPartition id, string topic, string folder, LogConfig config)
    {
        _store = store;
        Id = id;
        Topic = topic;
        Config = config;
        Files = new SegmentFiles(store.Files, folder, store.LogFiles, store.Metrics)
        {
            Indexes = store.Indexes, Removals = store.Removals, Kept = store.Kept, Collector = store.Collector, IndexRebuilt = store.Events.IndexRebuilt, HasRoomForIndexes = store.Space.HasRoomForIndexes,
            FileRebuilt = store.Events.FileRebuilt,
        };
        State = new LogState(id, store.SmallSegments, () => store.QueueToCount(this));
        Snapshots = new ProducerSnapshots(Files, store.Space, store.Events);
        AbortIndexes = new AbortIndexes(Files, State, store.Space);
        Settled = new SettledLog(this, State, Snapshots, store.Metrics);
        SideFiles = new SideFiles(State, Files);
        _search = new LogSearch(State, Metrics, store.Time);
        _journaled = new JournaledLog(OnRoundFlushed);
        _handle = new LogHandle(this);
    }

    public TopicIdPartition Id { get; }

    public string Topic { get; }

    public LogConfig Config { get; set; }

    internal AbortIndexes AbortIndexes { get; }

    public Offset StartOffset => State.StartOffset;

    public Offset EndOffset => State.EndOffset;

    public Offset FlushedOffset => State.FlushedOffset;

    public Offset TailStartOffset => State.TailStartOffset;

    public Offset HighWatermark
    {
        get => State.HighWatermark;
        set => State.HighWatermark = value;
    }

    public LeaderEpoch LatestEpoch
    {
        get
        {
            lock (State.Gate)
            {
                return State.Epochs.Latest;
            }
        }
    }

    Offset IPartitionLog.ClosedBelow
    {
        get
        {
            lock (State.Gate)
            {
                return State.NextSegment.BaseOffset;
            }
        }
    }

    public long SizeInBytes => State.SizeInBytes;

    public long RecordCount
    {
        get
        {
            lock (State.Gate)
            {
                return State.Records.Count;
            }
        }
    }

    public int SegmentCount => State.Segments.Length;

    public PartitionLogMetrics Metrics { get; } = new();

    public Offset CleanUpTo => State.Cleaner.Progress.CleanUpTo;

    public Offset CleanGoal => State.Cleaner.Progress is var progress && progress.Removals.OnceClean <= progress.CleanUpTo ? progress.CleanUpTo : Offset.Zero;

    public bool IsPlain => State.Cleaner.Progress.IsPlain;

    public Offset GapsBelow => State.Cleaner.Progress.GapsBelow;

    public long CleanedRecords => State.Cleaner.CleanedRecords;

    public Offset MarkersRemovedBelow => State.Cleaner.Progress.MarkersRemovedBelow;

    public CleaningFigures? Cleaning => Config.Compaction is null ? null : State.Cleaner.Figures;

    public string? FenceReason => Volatile.Read(ref _fenceReason);

    public ILogListener? Listener { get; set; }

    /// <summary>What the settler shares with the log's writer and readers.</summary>
    internal LogState State { get; }

    /// <summary>The settler's side.</summary>
    internal SettledLog Settled { get; }

    /// <summary>The files beside the segments.</summary>
    internal SideFiles SideFiles { get; }

    internal ProducerSnapshots Snapshots { get; }

    internal SegmentFiles Files { get; }

    internal string Folder => Files.Folder;

    /// <inheritdoc cref="ILogListener.AppliesRetention"/>
    internal bool AppliesRetention => Listener?.AppliesRetention != false;

    /// <summary>True after <see cref="Freeze"/>. The log is read as far as it goes.</summary>
    internal bool IsFrozen { get; private set; }

    /// <summary>The line of the checkpoint that the start found the files not to fit. It may name a segment that the log lacks.</summary>
    internal LogCheckpoint? FrozenAt { get; set; }

    /// <summary>Why the log stays out of service after a restart too; null when the next start judges it anew.</summary>
    internal string? LastingFence { get; set; }

    public LogAppend Append(in ReadOnlySequence<byte> batch, in RecordBatchHeader header, Offset baseOffset, LeaderEpoch leaderEpoch, bool? diskWasFull = null)
    {
        if (FenceReason is not null)
        {
            return new LogAppend(LogFault.Fenced, StartsSegment: false);
        }

        if (((diskWasFull ?? _store.Space.IsFull) || _store.IsStuck) && (!Config.MayUseReserve || _store.IsOutOfMemory))
        {
            return new LogAppend(LogFault.StorageFull, StartsSegment: false);
        }

        var next = baseOffset + (header.LastOffsetDelta + 1L);
        lock (_appending)
        {
            var nowMs = NowMs();
            State.MakeRoomInTail();
            var maxDiskBytes = _store.Space.MaxDiskBytes(Config, header.SizeInBytes);
            var slot = _store.Journal.Append(JournalRecordKind.Batch, Id, leaderEpoch, baseOffset, batch, _journaled, next, followsGap: baseOffset > EndOffset, nowMs, maxDiskBytes,
                IsKeepable(header.SizeInBytes));
            if (slot.Chunk is null)
            {
                return new LogAppend(slot == JournalSlot.OverLimit ? LogFault.StorageFull : LogFault.Fenced, StartsSegment: false);
            }

            try
            {
                Metrics.Wrote(header.SizeInBytes);
                return new LogAppend(LogFault.None, State.Append(slot.Chunk, slot.Position, header, baseOffset, next, leaderEpoch, nowMs, Config, slot.Kept));
            }
            catch
            {
                slot.Chunk.Release();
                // The journal has the batch. If another one got its offset, a replay would keep this one and drop the acknowledged one.
                Fence("An append broke off after its batch was in the journal, probably for want of memory. Restart the broker.");
                throw;
            }
        }
    }

    public void TakeProducerSnapshot(Offset offset, IReadOnlyList<ProducerSnapshotEntry> producers)
    {
        lock (State.Gate)
        {
            Snapshots.Add(offset, producers);
        }
    }

    public T RecoverProducers<T>(Func<RecoveredProducers, T> read)
    {
        var first = State.PinSegments();
        try
        {
            // Begin at the newest snapshot, even if it is below the start offset. Deleted records whose files still exist show the last sequences of their producers.
            var ((offset, producers), isInline) = Snapshots.ReadNewest(first, EndOffset);
            if (offset < MarkersRemovedBelow)
            {
                // Newer snapshots were cut off or lost. This one may show a transaction as open whose marker is gone. The cleaned log has all that a new replica gets.
                (offset, producers, isInline) = (Offset.Max(first, StartOffset), [], false);
            }

            var batches = offset >= EndOffset ? [] : CheckedHeaders.From(State, offset);
            return read(new RecoveredProducers(offset, producers, batches.Select(batch => batch.Header), isInline)
            {
                Checked = batches,
                Earlier = CheckedHeaders.From(State, Offset.Max(first, StartOffset)).TakeWhile(batch => batch.Header.BaseOffset < offset),
                AbortIndexes = AbortIndexes,
                UncheckedBatches = new LogContents(State).HeadersFrom(offset),
            });
        }
        finally
        {
            State.UnpinSegments();
        }
    }

    public void EndSegment()
    {
        lock (State.Gate)
        {
            State.NextSegment.End();
        }
    }

    public async ValueTask AdvanceStartOffsetAsync(Offset startOffset)
    {
        if (startOffset <= StartOffset)
        {
            return;
        }

        // A mark takes a page of the journal, and may free nothing.
        if (FenceReason is null && !Config.MayUseReserve && (_store.Journal.LacksRoom || _store.Space.WouldTakeRoomToStart(_store.Journal.AppendedDiskBytes)))
        {
            await AdvanceStartWithoutRoomAsync(startOffset).ConfigureAwait(false);
            return;
        }

        RequireWritable();
        // Set this before the journal record is written. A checkpoint may cover that record, and then no replay reads it. So the checkpoint must already have the new start offset.
        lock (State.Gate)
        {
            State.GiveUpBelow(startOffset);
        }

        if (await MarkAsync(JournalRecordKind.StartOffset, startOffset, waitsForRoom: Config.MayUseReserve).ConfigureAwait(false))
        {
            RaiseStart(startOffset);
            FreeBelowLeadersStart();
        }
        else
        {
            await AdvanceStartWithoutRoomAsync(startOffset).ConfigureAwait(false);
        }
    }

    public bool HasRoomToCut => _store.HasRoomForWholeCheckpoint;

    public async ValueTask TruncateAsync(Offset offset)
    {
        if (offset >= EndOffset)
        {
            return;
        }

        RequireWritable();
        await MarkAsync(JournalRecordKind.Truncate, offset, waitsForRoom: true).ConfigureAwait(false);
        try
        {
            await _store.Cuts.RunAsync(this, () => new LogTruncation(this).Begin(offset)).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // The journal already has the truncation, but the files or the checkpoint may not. Only a restart, which repeats the truncation, makes them agree again.
            _store.Fail(e, $"The truncation of {Folder} to {offset} failed ({e.Message}); the broker takes no more writes until it is restarted, which repeats it.");
            throw;
        }
    }

    public ValueTask SkipToAsync(Offset start) => SkipToAsync(start, producers: null);

    ValueTask IPartitionLog.SkipToAsync(ProducerSnapshot producers) => SkipToAsync(producers.Offset, producers.Producers);

    long IPartitionLog.BytesFrom(Offset offset) => _search.BytesFrom(offset);

    long IPartitionLog.EstimateBytesFrom(Offset offset) => _search.EstimateBytesFrom(offset);

    Offset IPartitionLog.AgedBelow(Offset from, long ageMs, long newerBytes, long nowMs) => _search.AgedBelow(from, ageMs, newerBytes, nowMs);

    private async ValueTask SkipToAsync(Offset start, IReadOnlyList<ProducerSnapshotEntry>? producers)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(EndOffset, Offset.Zero);
        RequireWritable();
        var lacksRoom = false;
        try
        {
            await _store.Cuts.RunAsync(this, () =>
            {
                // The disk may have filled since the caller looked. Nothing has changed yet, so the log can try again.
                lacksRoom = !HasRoomToCut;
                if (lacksRoom)
                {
                    return new CutFiles(NeedsCheckpoint: false, static () => { });
                }

                State.StartOffset = start;
                Settled.SkipToStart();
                if (producers is not null)
                {
                    // Before the checkpoint, so that no crash leaves the new start without them.
                    TakeProducerSnapshot(start, producers);
                    Snapshots.WriteUpTo(start, freedBytes: long.MaxValue);
                }

                return new CutFiles(NeedsCheckpoint: true, static () => { });
            }).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // A replay would take the next batch for one after a hole.
            Fence($"The log could not begin at offset {start}: {e.Message}.");
            throw;
        }

        if (lacksRoom)
        {
            throw new IOException("The disk is too full to cut the log.");
        }
    }

    public LogRead Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        var read = ReadPart(from, upTo, maxBytes, atLeastOneBatch, out var endsPart);
        return endsPart && read.Records!.Length < maxBytes && read.NextOffset < upTo ? JoinedRecords.ReadOn(this, read, upTo, maxBytes) : read;
    }

    /// <summary>Reads from one segment, or from the tail.</summary>
    /// <param name="endsPart">True when the read ended because a segment does: the next batch, if there is one, lies in what follows.</param>
    /// <inheritdoc cref="Read"/>
    internal LogRead ReadPart(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch, out bool endsPart)
    {
        endsPart = false;
        for (var next = from; ;)
        {
            Segment segment;
            Offset segmentEnd;
            lock (State.Gate)
            {
                if (State.IsDeleted)
                {
                    return new LogRead(LogFault.Fenced, null, ReadsFiles: false, from);
                }

                if (from < StartOffset || from > EndOffset)
                {
                    return new LogRead(LogFault.OffsetOutOfRange, null, ReadsFiles: false, from);
                }

                if (next >= upTo || next == EndOffset)
                {
                    return new LogRead(LogFault.None, null, ReadsFiles: false, from);
                }

                if (next >= State.TailStartOffset)
                {
                    return ReadTail(next, upTo, maxBytes, atLeastOneBatch);
                }

                if (!State.TryRetainSegmentOf(next, out segment, out segmentEnd))
                {
                    return new LogRead(LogFault.Fenced, null, ReadsFiles: false, from);
                }
            }

            if (ReadSegment(segment, segmentEnd, next, upTo, maxBytes, atLeastOneBatch) is { } read)
            {
                endsPart = read.Records is not null && read.NextOffset >= segmentEnd;
                return read;
            }

            // The last offsets of the segment have no record any more: the next batch is in what follows.
            next = segmentEnd;
        }
    }

    public long BytesBelow(Offset offset) => _search.BytesBelow(offset);

    public long EstimateRemoved(Offset from, Offset upTo) => from < GapsBelow ? RemovedRecords.Estimate(State, from, upTo) : 0;

    public long CountRecords(Offset from, Offset upTo) => RemovedRecords.CountLeft(State, from, upTo);

    public Offset EndOfSegment(Offset offset) => RemovedRecords.EndOfSegment(State, offset);

    public bool HasGapAfter(Offset offset) => RemovedRecords.HasGapAfter(State, offset);

    public Offset SkipEmptyBatches(Offset from, Offset upTo) => RemovedRecords.SkipEmpty(State, from, upTo);

    public TimestampedOffset? FindByTimestamp(long timestampMs, Offset upTo, long maxBytes = long.MaxValue) => SearchOfAll.FindByTimestamp(timestampMs, upTo, maxBytes);

    public TimestampedOffset? FindMaxTimestamp(Offset upTo, long maxBytes = long.MaxValue) => SearchOfAll.FindMaxTimestamp(upTo, maxBytes);

    public BatchPlace? Locate(Offset offset, bool mayReadFiles) => _search.Locate(offset, mayReadFiles);

    public double? RetentionHeadroomSeconds(Offset offset, BatchPlace place) => FenceReason is null ? _search.RetentionHeadroomSeconds(offset, place, Config) : null;

    public EpochEnd EndOfEpoch(LeaderEpoch epoch)
    {
        lock (State.Gate)
        {
            return State.Epochs.EndOf(epoch, EndOffset);
        }
    }

    public LeaderEpoch EpochAt(Offset offset)
    {
        lock (State.Gate)
        {
            return State.Epochs.At(offset);
        }
    }

    public IReadOnlyList<AbortedTransaction> AbortedIn(Offset from, Offset upTo) => [];

    public int ApplyRetention() => _store.ApplyRetention([this]);

    /// <summary>False after the log has left the store, also when another one was opened for the partition since.</summary>
    internal bool IsIn(ConcurrentDictionary<TopicIdPartition, PartitionLog> logs) => logs.GetValueOrDefault(Id) == this;

    // A log goes out of service in four ways. Each refuses appends, and the first reason stays.
    //   Fence         A read, a write or the whole store failed. The next start judges the log anew: the disk may be able to read again what it cannot read now.
    //   FenceForGood  A segment has wrong bytes. The checkpoint keeps the fence until the topic is deleted. Readers get what lies around the damage.
    //   Freeze        The start found damage. The log's files are left as they are, and its batches in the journal are salvaged.
    //   Leave         The partition was deleted, or the log is set aside. This is no error to report. Reads are refused too.
    // The settler still moves a fenced log's flushed batches into segments, but not those of a frozen one.
    public void Fence(string reason)
    {
        Interlocked.CompareExchange(ref _reasonBesidesLoss, reason, null);
        Report(reason);
    }

    private void Report(string reason)
    {
        if (Interlocked.CompareExchange(ref _fenceReason, reason, null) is null)
        {
            try
            {
                _store.Events.LogFenced(Topic, Id.Partition, reason);
            }
            finally
            {
                // Also if there was no memory for the line in the log.
                Listener?.OnFenced(reason);
            }
        }
    }

    internal void Fence(DamagedLogException damage)
    {
        // A damaged kept file can be taken away, and its records given up.
        if (!damage.IsUnread && !Array.Exists(State.Segments, segment => segment.Kept is not null && segment.LogPath == damage.FilePath))
        {
            FenceForGood(damage);
        }
        else if (!TryFenceForLostKept())
        {
            Fence(damage.Message);
        }
    }

    internal void FenceForGood(DamagedLogException damage)
    {
        LastingFence ??= damage.Message;
        Fence(damage.Message);
    }

    internal void Freeze(string reason)
    {
        IsFrozen = true;
        Fence(reason);
    }

    internal void Leave(string reason)
    {
        lock (State.Gate)
        {
            // Before the folder has another name: a reader that does not find a file learns that the log is gone.
            State.IsDeleted = true;
        }

        Files.NoteLeaving();
        _handle.Cut();
        Interlocked.CompareExchange(ref _reasonBesidesLoss, reason, null);
        if (Interlocked.CompareExchange(ref _fenceReason, reason, null) is null)
        {
            Listener?.OnFenced(reason);
        }
    }

    internal void RaiseStart(Offset startOffset)
    {
        lock (State.Gate)
        {
            if (startOffset <= StartOffset)
            {
                return;
            }

            var former = State.StartOffset;
            State.StartOffset = startOffset;
            State.Records.StartRaised(former);
        }

        Listener?.OnStartOffsetAdvanced(startOffset);
        if (!AbortIndexes.IsEmpty)
        {
            // The settler deletes those that are no longer needed, also in an idle log.
            _store.QueueToSettle(this);
        }
    }

    /// <summary>Start. A batch from the journal that is not in the segments; in memory until settled.</summary>
    internal void Replay(Chunk chunk, int position, in RecordBatchHeader header, long appendedMs, KeptPlace kept = default)
    {
        if (kept.IsKept)
        {
            FindFileSystem();
        }

        State.MakeRoomInTail();
        // Journals of older versions do not tell the time of an append. Taking it for new keeps records too long, and never too short.
        State.Append(chunk, position, header, header.BaseOffset, header.NextOffset, header.LeaderEpoch, appendedMs >= 0 ? appendedMs : NowMs(), Config, IsKeepable(header.SizeInBytes) ? kept : default);
        State.FlushedOffset = EndOffset;
    }

    /// <summary>Settler. No batch is kept before this. A log on another disk than the journal has to take its room there.</summary>
    internal void FindFileSystem()
    {
        try
        {
            _isBesideJournal ??= _store.Files.FileSystemOf(Folder) == _store.Files.FileSystemOf(_store.JournalPath);
        }
        catch (IOException)
        {
            // Its batches are copied, and that write tells what is wrong with the folder.
            _isBesideJournal = false;
        }
    }

    // The cleaner would copy the batches of a compacted log soon.
    private bool IsKeepable(int batchBytes) => batchBytes >= _store.Keeping.MinBatchBytes && _isBesideJournal == true && Config is { Compaction: null, MayUseReserve: false };

    /// <summary>The journal's writer: a round with batches of this log is on disk, or with other modes than commit written to the operating system.</summary>
    private void OnRoundFlushed(Offset end)
    {
        // The journal may be quicker than the append that it writes for. A checkpoint looks for flushed batches in the tail, so they have to be there first.
        lock (_appending)
        {
            // An append that broke off is in the journal, but not in the log.
            State.FlushedOffset = Offset.Max(State.FlushedOffset, Offset.Min(end, EndOffset));
        }

        // Also for a fenced log: the next checkpoint covers the round, and what it covers has to be in a segment.
        _store.QueueToSettle(this);
        if (FenceReason is null)
        {
            Listener?.OnFlushed(end);
        }
    }

    private void RequireWritable()
    {
        if (FenceReason is { } reason)
        {
            throw new IOException(reason);
        }

        if (_store.Journal.LacksRoom)
        {
            // Refuse instead of waiting: the caller, and everybody who waits for it, would wait until the disk has room.
            throw new StorageFullException("The journal has no room: nothing is written until there is some.");
        }
    }

    // A follower's segments end elsewhere than its leader's. The one that has deleted records takes no further batch, so that a later start offset frees it.
    private void FreeBelowLeadersStart()
    {
        if (AppliesRetention)
        {
            return;
        }

        lock (State.Gate)
        {
            if (State.NextSegment.BaseOffset < StartOffset)
            {
                State.NextSegment.End();
            }

            if (State.SegmentsBelow(StartOffset) == 0 && StartOffset < EndOffset)
            {
                return;
            }
        }

        _store.ExpireFollowersSoon();
    }

    // A client may delete records in order to make room, so this must not need any.
    private async ValueTask AdvanceStartWithoutRoomAsync(Offset startOffset)
    {
        lock (State.Gate)
        {
            State.GiveUpBelow(startOffset);
        }

        await _store.RaiseStartWithoutRoomAsync(this).ConfigureAwait(false);
        if (StartOffset < startOffset)
        {
            throw new StorageFullException("The disk has no room for the new start offset. The records are deleted when there is some.");
        }
    }

    private Task<bool> MarkAsync(JournalRecordKind kind, Offset offset, bool waitsForRoom)
    {
        var slot = _store.Journal.Append(kind, Id, LeaderEpoch.None, offset, ReadOnlySequence<byte>.Empty, log: null, offset);
        // −1 means that the journal has failed. Waiting for the largest sequence then throws its error.
        return _store.Journal.WhenFlushedAsync(slot.Sequence < 0 ? long.MaxValue : slot.Sequence, waitsForRoom);
    }

    private LogRead ReadTail(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        var first = State.Tail.IndexOf(from);
        int count = 0, bytes = 0;
        var next = from;
        while (first + count < State.Tail.Count && count < TailRecords.MaxBatches)
        {
            ref readonly var batch = ref State.Tail[first + count];
            if (batch.NextOffset > upTo || ((long)bytes + batch.Length > maxBytes && !(atLeastOneBatch && count == 0)))
            {
                break;
            }

            bytes += batch.Length;
            next = batch.NextOffset;
            count++;
        }

        if (count == 0)
        {
            return new LogRead(LogFault.None, null, ReadsFiles: false, from);
        }

        var batches = ArrayPool<TailBatch>.Shared.Rent(count);
        for (var i = 0; i < count; i++)
        {
            batches[i] = State.Tail[first + i];
            batches[i].Chunk.Retain();
        }

        return new LogRead(LogFault.None, new TailRecords(_handle, batches, count, bytes, next), ReadsFiles: false, next);
    }

    /// <returns>Null when no batch of the segment reaches beyond the offset.</returns>
    private LogRead? ReadSegment(Segment segment, Offset segmentEnd, Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        Settled.SegmentsReadAt = _store.Time.GetTimestamp();
        var handedOver = false;
        try
        {
            if (_store.RecentReads.Locate(Id, segment, segmentEnd, from, upTo, maxBytes, atLeastOneBatch) is not { } range)
            {
                return null;
            }

            var records = range.Length > 0 ? new FileRecords(segment, range.Start, range.Length, Metrics) : null;
            handedOver = records is not null;
            return new LogRead(LogFault.None, records, ReadsFiles: true, range.NextOffset);
        }
        catch (IOException) when (State.IsDeleted || segmentEnd <= _lostBelow || (segment.IsUnlinked && from < _lostBelow))
        {
            return new LogRead(LogFault.Fenced, null, ReadsFiles: true, from);
        }
        catch (IOException e) when (e is TooManyOpenFilesException or RecordsGoneException)
        {
            // The cleaner has replaced a segment whose file could not be kept open. The next read finds the new one.
            return new LogRead(LogFault.TooManyOpenFiles, null, ReadsFiles: true, from);
        }
        catch (IOException e)
        {
            // Damage, a file that is gone, a disk that fails: a fault of this log, and none of the others that a client fetches with it.
            if (e is not DamagedLogException { IsUnread: true } || !TryFenceForLostKept())
            {
                Fence(e.Message);
            }

            return new LogRead(LogFault.Fenced, null, ReadsFiles: true, from);
        }
        finally
        {
            if (!handedOver)
            {
                segment.Release();
            }
        }
    }

    private long NowMs() => TimeOfDay.Of(_store.Time).LatestMs;
}
