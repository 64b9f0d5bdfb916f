using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Base.Threads;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Erasing;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;
using FlyMQ.Storage.Settling;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Storage;

/// <summary>
/// All logs of a node over one journal. Two threads: the journal's writer, which writes what has accumulated, and the settler (<see cref="Settler"/>), which does everything that comes later. A third one
/// flushes the files of a checkpoint while it lasts. With <see cref="SyncMode.Interval"/> another flushes the journal.
/// Files that nobody needs any more are removed on a thread of their own (<see cref="FileRemovals"/>), and compacted logs are cleaned on another (<see cref="LogCleaner"/>).
/// </summary>
public sealed class LogStore : ILogStore
{
    private const string TopicsFolder = "topics";
    private const long CheckpointMarginBytes = 4 << 20;

    private readonly LogStoreOptions _options;
    private readonly ConcurrentDictionary<TopicIdPartition, PartitionLog> _logs = new();
    private readonly ChunkPool _chunks;
    private readonly TailRoom _room;
    private readonly SpaceWatch _space;
    private readonly StrayLogs _strays;
    private readonly LogFolders _folders;
    private readonly SettleQueue _queue;
    private readonly Checkpointer _checkpointer;
    private readonly Checkpoints _checkpoints;
    private readonly LogCatalog _catalog;
    private readonly StartsFile _startsFile;
    private readonly RoomMaker _roomMaker;
    private readonly Settler _settler;
    private readonly Lock _closing = new();
    private bool _closed;
    private JournalThreads? _journalThreads;
    private string? _failure;
    private long _steps;
    private bool? _canKeep;

    private LogStore(IFiles files, LogStoreOptions options, TimeProvider time, ILogger logger)
    {
        _options = options;
        Time = time;
        Events = new StorageEvents(logger);
        LogFiles = new OpenLogFiles(options.OpenLogFiles, Events.LogFilesShared);
        Indexes = new IndexMemory(options.IndexMemoryBytes, options.IndexSampleIntervalBytes);
        SmallSegments = new SmallSegments(options.SmallSegments);
        RecentReads = new RecentReads(time);
        Files = new HandleSparingFiles(files, SpareHandle);
        _chunks = new ChunkPool(options.ChunkBytes, maxKeptBytes: Math.Max(2L * options.ChunkBytes, options.TailMemoryBytes)) { UsesHugePages = options is { HugePages: true, Sync: SyncMode.Commit } };
        _room = new TailRoom(_chunks, options.TailMemoryBytes) { LimitNow = options.LimitNow, MinLimitBytes = 8L * options.ChunkBytes };
        Load = new StoreLoad(() => Journal!.WrittenBytes, minBytesPerInterval: () => _room.MinGatheredBytes, time);
        CacheBypass = new CacheBypass(options.DirectWrites, Load, time);
        _space = new SpaceWatch(Files, options, Events, () => (_logs.Count, SmallSegments.Count), () => Journal!.WrittenDiskBytes(_queue!.SettledJournalBytes), () => Failure is not null);
        _strays = new StrayLogs(Files, TopicsPath);
        _folders = new LogFolders(Files, TopicsPath, Events);
        Waiting = new WaitingRecords(Files, options.DataDir);
        Kept = new KeptFolder(Files, JournalPath);
        Collector = new CollectorTurns(this, _strays, () => !options.Threads || NeedsRoomSoon);
        Removals = new FileRemovals(Files, Events, time, () => NeedsRoomSoon, options.Threads ? OnOwnThreadAsync : null) { FolderRemoved = Collector.NoteDeletion };
        _checkpointer = new Checkpointer(Files, options, _logs, Events, Stepped);
        _catalog = new LogCatalog(this, _logs, _folders, _strays, _checkpointer, options.DataDir);
        Cuts = new LogCuts(this);
        Cleaner = new LogCleaner(this, _logs, options);
        Rewrites = new Rewrites(this);
        Eraser = new Eraser(this);
        _queue = new SettleQueue(this, _logs, _checkpointer);
        _startsFile = new StartsFile(Files, options.DataDir);
        _roomMaker = new RoomMaker(this, _logs, _queue, _checkpointer, _startsFile, options.Sync);
        _checkpoints = new Checkpoints(this, _logs, _queue, _checkpointer, _roomMaker);
        _settler = new Settler(this, _logs, _queue, _checkpoints, _checkpointer, _chunks, _space, options);
        Journal = null!;
    }

    public IReadOnlyCollection<IPartitionLog> Logs => [.. _logs.Values];

    public bool IsFull => _space.IsFull || IsStuck;

    public bool IsReserveLow => _space.IsReserveLow;

    public bool IsReserveAtRisk => _space.IsReserveAtRisk(Journal.AppendedDiskBytes);

    /// <inheritdoc cref="SpaceWatch.BytesNeeded"/>
    public long FreeBytesNeeded => _space.BytesNeeded;

    /// <summary>
    /// True while the journal cannot be written and what waits for it has filled the memory that tails may take (<c>storage.tail_memory_bytes</c>): then nobody
    /// appends, for memory is all that records would go to.
    /// </summary>
    internal bool IsOutOfMemory => Journal.LacksRoom && _room.IsTaken;

    /// <summary>True while the disk refuses writes, and either the journal or the tails can take no more.</summary>
    internal bool IsStuck => LacksRoom && (Journal.LacksRoom || _room.IsTaken);

    internal SpaceWatch Space => _space;

    internal TailRoom Room => _room;

    internal StoreLoad Load { get; }

    internal CacheBypass CacheBypass { get; }

    internal SettlePace Pace => _settler.Pace;

    // A store that has failed tries no more writes, so it would never learn that there is room.
    public bool LacksRoom => (_queue.LacksRoom || Journal.LacksRoom) && Failure is null;

    public string? Failure => Volatile.Read(ref _failure);

    public StorageProgress Progress
    {
        get
        {
            // In this order, so that records flushed between the two reads do not look like work that is left.
            var flushed = Journal.FlushedSequence;
            return new StorageProgress(Journal.AppendedSequence, flushed, Volatile.Read(ref _steps));
        }
    }

    /// <summary>Logs that take no more writes. Walks over all of them, without a lock.</summary>
    public int FencedLogs => Fenced.Count();

    /// <inheritdoc cref="FencedLogs"/>
    public IEnumerable<IPartitionLog> Fenced => _logs.Select(log => log.Value).Where(log => log.FenceReason is not null || log.Listener?.IsFenced == true);

    /// <summary>Logs that take writes, although background work has found a file of theirs missing or damaged.</summary>
    public int DamagedLogs => _logs.Count(log => log.Value is { FenceReason: null, IsDamaged: true });

    /// <summary>Logs in the data folder that the cluster's metadata does not know.</summary>
    public int StrayLogs => _strays.Count;

    /// <summary>How long the journal's flushes took, one entry for each.</summary>
    public LatencyHistogram SyncLatency => Journal.SyncLatency;

    /// <summary>Counts the settler's writes, and how often producers had to wait for it.</summary>
    public LogStoreMetrics Metrics { get; } = new();

    /// <summary>The journal's queue and totals.</summary>
    public JournalLoad JournalLoad => Journal.Load;

    /// <summary>The tails' memory, its limit, and the bytes of records that wait to be settled. Walks over all logs, without a lock.</summary>
    public TailLoad TailLoad
    {
        get
        {
            var unsettled = 0L;
            foreach (var (_, log) in _logs)
            {
                unsettled += log.State.TailBytes;
            }

            return new TailLoad(_chunks.BytesOut, _options.TailMemoryBytes, unsettled);
        }
    }

    /// <summary>The journal's writer, its flusher and the settler, while they run.</summary>
    public int ThreadCount => (_journalThreads?.Count ?? 0) + (_settler.IsRunning ? 1 : 0);

    internal IFiles Files { get; }

    internal OpenLogFiles LogFiles { get; }

    internal IndexMemory Indexes { get; }

    internal RecentReads RecentReads { get; }

    internal SmallSegments SmallSegments { get; }

    internal FileRemovals Removals { get; }

    internal KeptFolder Kept { get; }

    internal WaitingRecords Waiting { get; }

    internal CollectorTurns Collector { get; }

    internal KeepingRules Keeping => _options.Keeping;

    /// <summary>True if the journal's file system can free the room of single kept batches.</summary>
    internal bool CanKeep => _canKeep ??= Files.CanFreeRanges(JournalPath);

    internal LogCuts Cuts { get; }

    internal LogCleaner Cleaner { get; }

    internal Rewrites Rewrites { get; }

    internal Eraser Eraser { get; }

    internal int JournalFileBytes => _options.JournalFileBytes;

    internal TimeProvider Time { get; }

    internal StorageEvents Events { get; }

    internal Journal.Journal Journal { get; private set; }

    internal string TopicsPath => Path.Combine(_options.DataDir, TopicsFolder);

    internal string JournalPath => Path.Combine(_options.DataDir, "journal");

    // There is no journal yet while the old one is replayed.
    private bool NeedsRoomSoon => _space.IsNearlyFull || Journal is null || LacksRoom;

    /// <summary>Lets go of memory that is only kept for the next append.</summary>
    public void GiveBackMemory() => _chunks.Trim();

    /// <summary>Opens a data folder, recovers its logs, and starts the store's threads when the options say so.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="options">The data folder and the limits.</param>
    /// <param name="configOf">A topic's configuration, by its id; asked for the logs found.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">The logger of the store's findings.</param>
    /// <param name="recovery">Told how far it is.</param>
    /// <param name="topicOf">Returns the topic of a log that the metadata expects on this node. Such a log is fenced if it has had records and its folder is missing.</param>
    /// <param name="cancellation">Gives the recovery up. The next start repeats it.</param>
    /// <exception cref="IOException">The folder cannot be read or written, or the journal is damaged (<see cref="JournalDamagedException"/>).</exception>
    /// <exception cref="InvalidDataException">The checkpoint is damaged or of another version.</exception>
    /// <exception cref="OperationCanceledException">The recovery was given up. No file is open.</exception>
    public static LogStore Open(
        IFiles files, LogStoreOptions options, Func<TopicIdPartition, LogConfig> configOf, TimeProvider time, ILogger logger, RecoveryProgress? recovery = null,
        Func<TopicIdPartition, string?>? topicOf = null, CancellationToken cancellation = default)
    {
        recovery?.Begin();
        var began = time.GetTimestamp();
        var store = new LogStore(files, options, time, logger);
        try
        {
            store.Recover(configOf, topicOf, comparesUncovered: true, began, recovery, cancellation);
        }
        catch (UnconfirmedBytesException e)
        {
            store.Events.RecoversAgain(e.Path);
            store = new LogStore(files, options, time, logger);
            store.Recover(configOf, topicOf, comparesUncovered: false, began, recovery, cancellation);
        }

        recovery?.End(time.GetElapsedTime(began));
        if (options.Threads)
        {
            store._journalThreads = new JournalThreads(store.Journal, options, time);
            store.LogFiles.WriteBack.LimitBytes = () => store._room.IsFilling || store.Load.IsBusy() ? store._room.WriteBackBytes : WriteBackWindow.CalmBytes;
            store._settler.Start(runsLast: options.SchedulerHints);
        }

        return store;
    }

    /// <summary>What a data folder has of a store. Without the checkpoint, no store has been opened there.</summary>
    public static StoreFiles FilesIn(string dataDir) => new(
        Path.Combine(dataDir, StoreCheckpoint.FileName), Path.Combine(dataDir, StoreCheckpoint.CleanShutdown), Path.Combine(dataDir, StartsFile.FileName),
        Path.Combine(dataDir, TopicsFolder), Path.Combine(dataDir, "journal"));

    public IPartitionLog? Find(TopicIdPartition id) => _logs.GetValueOrDefault(id);

    public ValueTask<IPartitionLog> CreateAsync(TopicIdPartition id, string topic, LogConfig config) => _catalog.CreateAsync(id, topic, config);

    public ValueTask<IReadOnlyList<IPartitionLog>> CreateAsync(string topic, IReadOnlyList<TopicIdPartition> ids, LogConfig config) => _catalog.CreateAsync(topic, ids, config);

    public async ValueTask SetAsideAsync(IReadOnlyCollection<TopicIdPartition> ids) => await OnSettlerAsync(() => _catalog.SetAside(ids)).ConfigureAwait(false);

    public ValueTask DeleteAsync(TopicIdPartition id) => DeleteAsync([id]);

    public ValueTask DeleteAsync(IReadOnlyCollection<TopicIdPartition> ids) => _catalog.DeleteAsync(ids);

    public async ValueTask DiscardAsync(IReadOnlyCollection<TopicIdPartition> ids)
    {
        await DeleteAsync(ids).ConfigureAwait(false);
        // A replay would append the old log's batches to the new one.
        if (!await Journal.WhenFlushedAsync(Journal.AppendedSequence, waitsForRoom: false).ConfigureAwait(false))
        {
            throw new StorageFullException("The journal has no room.");
        }

        await OnSettlerAsync(RequireWholeCheckpoint).ConfigureAwait(false);
    }

    public ValueTask WaitForRoomAsync(CancellationToken cancellation)
    {
        // While the disk has no room nobody can say when the wait would end. The append is refused instead.
        if (!_room.IsTaken || LacksRoom || Failure is not null || !_options.Threads)
        {
            return ValueTask.CompletedTask;
        }

        Metrics.WaitedForRoom();
        return _room.WaitAsync(_settler.Wake, cancellation);
    }

    public TimeSpan PauseBefore(long bytes) => _room.PauseBefore(bytes) is { Ticks: > 0 } pause && !LacksRoom && Failure is null && _options.Threads ? pause : TimeSpan.Zero;

    public bool TailsAreFull => _room.IsTaken && Failure is null;

    public void SettleSoon() => _settler.Hurry();

    public string? RefusalOf(int newLogs) => Failure ?? _space.RefusalOf(newLogs);

    public ValueTask CloseCleanlyAsync(CancellationToken cancellation)
    {
        // A stop that takes too long is given up, and the store is disposed meanwhile. What that closes is not on disk, so no checkpoint may say so afterwards.
        lock (_closing)
        {
            if (!_closed)
            {
                CloseCleanly();
            }
        }

        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        lock (_closing)
        {
            if (!_closed)
            {
                _closed = true;
                Close();
            }
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>The journal's step: writes all records that have accumulated, and with <see cref="SyncMode.Commit"/> flushes them.</summary>
    /// <returns>False when there was nothing to do.</returns>
    public bool FlushOnce() => Journal.FlushOnce();

    /// <summary>The flusher's step, with <see cref="SyncMode.Interval"/>: flushes what the journal has written.</summary>
    public void SyncJournalOnce() => Journal.SyncWritten();

    /// <summary>Another of the settler's steps: makes the journal's next file ready when the present one is half full.</summary>
    public void PrepareJournalOnce() => Journal.PrepareSpare();

    /// <summary>Another of the settler's steps: looks whether there is room, and whether the journal's next file may be a kept one.</summary>
    public void WatchSpaceOnce()
    {
        _space.LookOnce();
        // A kept file needs new room, and a reused one does not.
        Journal.MayKeep = _options is { WriteOnce: true, Sync: SyncMode.Commit } && !NeedsRoomSoon && Failure is null && _options.HasKeptFormat() && CanKeep;
    }

    /// <summary>The collector's step: frees the kept batches that no segment has any more.</summary>
    internal void CollectOnce() => Collector.CollectOnce(_checkpointer.Generation);

    /// <summary>The settler's step: everything flushed is moved into segments.</summary>
    /// <returns>False when there was nothing to do.</returns>
    public bool SettleOnce() => _queue.SettleOnce();

    /// <summary>Another of the settler's steps: reads some headers of one log whose records could not be counted as they came.</summary>
    /// <param name="batches">How many headers at most.</param>
    /// <returns>False when every log is counted.</returns>
    public bool CountRecordsOnce(int batches = SettleQueue.CountedAtOnce) => _queue.CountOnce(batches);

    /// <summary>Another of the settler's steps: closes the files of segments that nobody has used since the last time.</summary>
    public void CloseIdleFilesOnce() => _settler.CloseIdleFilesOnce();

    /// <summary>Another of the settler's steps: deletes the folders of deleted logs that could not be deleted at first.</summary>
    public void DeleteLeftFoldersOnce() => _catalog.DeleteLeftFolders();

    /// <summary>The cleaner's step: one pass over each compacted log that needs one, as far as the last checkpoint covers it.</summary>
    /// <returns>False when no pass was made.</returns>
    public bool CleanOnce() => !_checkpoints.IsUnderWay && Cleaner.CleanOnce();

    /// <summary>Settles everything, flushes it, says so on disk, and frees the journal files that are no longer needed.</summary>
    public void CheckpointOnce() => TryCheckpoint();

    /// <summary>The first of a checkpoint's three steps, which the settler takes; <see cref="FlushCheckpointOnce"/> and <see cref="EndCheckpointOnce"/> follow, with anything in between.</summary>
    /// <returns>False when one is under way already, or nothing can be written.</returns>
    public bool BeginCheckpointOnce() => _checkpoints.BeginOnce();

    /// <summary>The second step, taken beside the settler.</summary>
    public void FlushCheckpointOnce() => _checkpoints.FlushOnce();

    /// <summary>The third step, which the settler takes.</summary>
    public void EndCheckpointOnce() => _checkpoints.EndOnce();

    /// <inheritdoc cref="Checkpoints.TryWrite"/>
    internal bool TryCheckpoint(bool whole = false, bool withIndexes = false) => _checkpoints.TryWrite(whole, withIndexes);

    /// <summary>True when the disk has room for all tails and a checkpoint, even if the journal makes its next file meanwhile. Any thread.</summary>
    internal bool HasRoomForWholeCheckpoint => !LacksRoom && _space.FreeBytes() > _chunks.BytesOut + _options.JournalFileBytes + CheckpointMarginBytes;

    /// <summary>Settler. Writes a checkpoint that covers the whole journal.</summary>
    internal void RequireWholeCheckpoint()
    {
        if (!TryCheckpoint(whole: true))
        {
            throw new IOException("it could not be noted down in a checkpoint");
        }
    }

    /// <inheritdoc cref="Settler.ExpireFollowersSoon"/>
    internal void ExpireFollowersSoon() => _settler.ExpireFollowersSoon();

    internal int ApplyRetention(IReadOnlyCollection<PartitionLog> logs)
    {
        var expired = _settler.Expire(logs);
        if (expired > 0)
        {
            TryCheckpoint();
        }

        return expired;
    }

    /// <summary>Raises the start of a log to what it has given up, without the journal. The start stays where it is if that cannot be written either.</summary>
    internal Task RaiseStartWithoutRoomAsync(PartitionLog log) => OnSettlerAsync(() =>
    {
        _checkpoints.EndOnce();
        _roomMaker.RaiseStartOf(log);
    });

    /// <summary>Deletes a segment that its log has dropped.</summary>
    internal void DeleteSegment(PartitionLog log, Segment segment)
    {
        _space.GiveBack(segment.Size);
        Events.SegmentDeleted(log.Topic, log.Id.Partition, segment.BaseOffset.Value, segment.Size, "retention");
        segment.Delete();
    }

    /// <summary>A log has something to settle. Any thread.</summary>
    internal void QueueToSettle(PartitionLog log)
    {
        _queue.Add(log);
        if (_room.IsFilling)
        {
            _settler.WakeToSettle();
        }
    }

    /// <summary>Records of a log have to be counted. Any thread.</summary>
    internal void QueueToCount(PartitionLog log) => _queue.AddToCount(log);

    internal void WakeSettler() => _settler.WakeOnce();

    /// <inheritdoc cref="Settler.RunAsync"/>
    internal Task OnSettlerAsync(Action work) => _settler.RunAsync(work);

    /// <summary>Runs work that blocks, which has no place on a thread that connections share. With threads off: here.</summary>
    internal Task OnOwnThreadAsync(Action work)
    {
        if (_options.Threads)
        {
            return OwnThread.Start(work, TaskScheduler.Default);
        }

        work();
        return Task.CompletedTask;
    }

    /// <summary>The store takes no more writes until a restart. Any thread.</summary>
    internal void Fail(Exception cause, string reason)
    {
        if (Interlocked.CompareExchange(ref _failure, reason, null) is not null)
        {
            return;
        }

        Events.StoreFailed(cause, reason);
        foreach (var log in _logs.Values)
        {
            log.Fence(reason);
        }

        _room.EndWaits();
    }

    /// <summary>The settler has done a piece of its work, or the thread that flushes for it: the health check looks for that.</summary>
    internal void Stepped() => Interlocked.Increment(ref _steps);

    private void Recover(
        Func<TopicIdPartition, LogConfig> configOf, Func<TopicIdPartition, string?>? topicOf, bool comparesUncovered, long began, RecoveryProgress? progress, CancellationToken cancellation)
    {
        var recovery = new StoreRecovery(this, _options, _logs, _strays, _folders, Removals, _chunks, _queue, _checkpoints, _checkpointer, _startsFile, topicOf ?? (_ => null));
        try
        {
            Journal = recovery.OpenLogs(configOf, comparesUncovered, progress, cancellation);
        }
        catch (Exception e) when (e is OperationCanceledException or UnconfirmedBytesException)
        {
            CloseLogs();
            _chunks.Trim();
            throw;
        }

        Journal.Failed = reason => Fail(new IOException(reason), reason);
        Journal.HalfFull = _settler.WakeOnce;
        recovery.End(began);
        _checkpoints.MayDropSegments = true;
        _roomMaker.Restore(recovery.UncoveredStarts);
        if (Failure is { } failure)
        {
            throw new IOException(failure);
        }

        WatchSpaceOnce();
        _ = _catalog.RemoveAsync(recovery.Deleted);
    }

    private void CloseCleanly()
    {
        Cleaner.Stop();
        _journalThreads?.Stop();
        _settler.Stop();
        Collector.Stop();
        while (Journal.FlushOnce())
        {
        }

        _settler.RunWork();
        if (Failure is not null || Journal.LacksRoom)
        {
            return;
        }

        foreach (var log in _logs.Values)
        {
            QueueToSettle(log);
            _checkpointer.Add(log);
        }

        // Records and snapshots come first, because only the disk knows how much they take.
        _queue.SettleOnce();
        if (!_space.HasRoomForCleanStop(Indexes.Bytes))
        {
            Events.NoCleanStop(_options.DataDir);
            TryCheckpoint();
            return;
        }

        var began = Time.GetTimestamp();
        var isErased = Rewrites.TryEraseAll(IsLate);
        // Nothing in the journal is needed any more: the next start reads none of it.
        if (TryCheckpoint(withIndexes: true) && _checkpoints.Write(_checkpointer.CoveredSequence, Journal.NextGeneration(_options.NewSecret())))
        {
            // The folder of an absent log may be as a crash has left it.
            if (!_logs.Any(log => log.Value is { IsAbsent: true, LastingFence: null }))
            {
                AtomicFile.Write(Files, Path.Combine(_options.DataDir, StoreCheckpoint.CleanShutdown), [(byte)'1', (byte)'\n']);
            }

            Journal.FinishKept();
            isErased &= Eraser.TryEmptyJournal();
            isErased &= Removals.TryFinish(_options.EraseAtStop - Time.GetElapsedTime(began));
            if (!(Collector.TryCollectLast(_checkpointer.Generation, IsLate) && isErased))
            {
                Events.NotErased(_options.DataDir);
            }
        }

        bool IsLate() => Time.GetElapsedTime(began) >= _options.EraseAtStop;
    }

    private void Close()
    {
        Cleaner.Stop();
        _journalThreads?.Stop();
        _settler.Stop();
        Collector.Stop();
        _settler.RunWork();
        Removals.End();
        CloseLogs();
        Journal.Dispose();
        _settler.Dispose();
        Cleaner.Dispose();
        _chunks.Close();
        _room.EndWaits();
    }

    private void CloseLogs()
    {
        foreach (var log in _logs.Values)
        {
            log.Settled.CloseFiles();
        }
    }

    // Any thread, when no file could be opened.
    private bool SpareHandle()
    {
        if (_queue.SpareHandle())
        {
            return true;
        }

        _settler.Hurry();
        return false;
    }
}
