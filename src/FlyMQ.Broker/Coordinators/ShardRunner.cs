using System.Threading.Channels;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Jobs;
using FlyMQ.Coordination;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Runs a coordinator's shard while this node leads its partition under one leader epoch. The owner is one loop over one queue, from which groups take turns: it loads the shard from the log, decides
/// one request at a time, appends what was decided, applies it, and answers when it is committed. A request that fails changes nothing for the others. When the owner
/// itself fails, the shard is loaded again. Until then requests are refused at once.
/// </summary>
/// <remarks>
/// A small request may append a record of megabytes. So requests that append wait while too much of the log is in memory alone. Heartbeats and whatever else only reads go on meanwhile.
/// </remarks>
public sealed class ShardRunner<TShard> : IShardOwner
    where TShard : class, ICoordinatorShard
{
    private const int QueueLength = 10_000;

    /// <summary>The requests that may wait for their turns before the owner leaves others in the queue. <see cref="Asked"/> keeps those of one address below it.</summary>
    private const int MaxWaiting = 100_000;

    /// <summary>How often the owner looks for deadlines while a group that is due has requests before it.</summary>
    private const int DuePauseMs = 10;

    /// <summary>How long a request waits for the first load, which is over in milliseconds on a new broker. Some clients take the error for fatal.</summary>
    private static readonly TimeSpan LoadPatience = TimeSpan.FromMilliseconds(500);

    /// <summary>How long after the start requests still wait. A load that takes longer may take minutes, and a request may ask for a thousand groups one after the other.</summary>
    private static readonly TimeSpan ShortLoad = TimeSpan.FromSeconds(5);

    /// <summary>The wait before a shard that failed is loaded again. It doubles with each load that fails, for a load may read gigabytes.</summary>
    private static readonly Backoff Retries = new(FirstMs: 1000, LongestMs: 30_000);

    /// <summary>How long the owner keeps its thread while there is work. There are fifty shards and a few threads, which connections need too.</summary>
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// The bytes of the log that may wait for the settler while the tails and the disk have room. They take memory that producers need, and room that a start needs.
    /// There are fifty shards, and each may have a record more.
    /// </summary>
    private const int UnsettledBytes = 4 << 20;

    /// <summary>How long the owner waits before it looks again whether the storage is ready.</summary>
    private const int StoragePauseMs = 100;

    /// <summary>Has the owner look at its duties. When the queue is full it needs no waking.</summary>
    private static readonly ShardWork<TShard> Wake = new(null, static (_, _, _) => { }, static _ => { }, MayAppend: false);

    private readonly Partition _partition;
    private readonly Func<TShard> _newShard;
    private readonly ITopicLookup _topics;
    private readonly ITailMemory _tails;
    private readonly TimeProvider _time;
    private readonly CoordinatorEvents _events;
    private readonly ShardLog _log;
    private readonly ShardRequests<TShard> _requests;
    private readonly Channel<ShardWork<TShard>> _queue = Channel.CreateBounded<ShardWork<TShard>>(new BoundedChannelOptions(QueueLength) { SingleReader = true });
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _firstLoadEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ITimer _timer;
    private readonly long _startedAt;

    /// <summary>Entries with a deadline that has passed.</summary>
    private readonly ShardEntries _due = new();

    /// <summary>Entries that are due after the requests that they had waiting at that time. Each has a tick among the turns, also across a load.</summary>
    private readonly HashSet<string> _dueLater = new(StringComparer.Ordinal);

    /// <summary>Entries that want their upkeep.</summary>
    private readonly ShardEntries _upkeep = new();
    private readonly ShardCompaction _compaction;
    private readonly ShardBacklog<TShard> _backlog;
    private readonly ShardTurns<TShard> _turns = new();
    private int _dropsAt = QueueLength;
    private TShard _shard;
    private long _expectedLogBytes;
    private long _sliceBeganAt;
    private int _failures;
    private long _armedForMs = long.MaxValue;
    private long _looksForRoomAtMs;
    private long _wakesSettlerAtMs;
    private int _duties;
    private volatile bool _loaded;
    private volatile bool _failed;
    private Task _running = Task.CompletedTask;

    /// <param name="partition">Led by this node.</param>
    /// <param name="epoch">The leader epoch that the runner lives for.</param>
    /// <param name="newShard">Makes an empty shard.</param>
    /// <param name="topics">The cluster's topics.</param>
    /// <param name="tails">The memory that the shard's log shares with all others.</param>
    /// <param name="backlogs">The memory of requests that wait for room in the log, and of answers that wait for its flush. It is shared with all other shards.</param>
    /// <param name="commitTimeout">How long answers wait for their records to be committed.</param>
    /// <param name="time">The clock.</param>
    /// <param name="events">The log.</param>
    public ShardRunner(
        Partition partition, LeaderEpoch epoch, Func<TShard> newShard, ITopicLookup topics, ITailMemory tails, ShardBacklogMemory backlogs, TimeSpan commitTimeout,
        TimeProvider time, CoordinatorEvents events)
    {
        _partition = partition;
        Epoch = epoch;
        _newShard = newShard;
        _topics = topics;
        _tails = tails;
        _backlog = new ShardBacklog<TShard>(backlogs);
        _time = time;
        _events = events;
        _log = new ShardLog(partition, epoch, time, events);
        _requests = new ShardRequests<TShard>(_log, backlogs, commitTimeout, events);
        _compaction = new ShardCompaction(_log, events);
        _startedAt = time.GetTimestamp();
        _shard = newShard();
        _timer = time.CreateTimer(static state => ((ShardRunner<TShard>)state!).OnTimer(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    [Flags]
    private enum Duties
    {
        None = 0,
        Deadlines = 1,
        Upkeep = 2,
        Load = 4,
        Orphans = 8,
    }

    /// <summary>Has a place for each shard that may load at this time.</summary>
    public ShardLoads Loads { get; init; } = new(places: 2);

    /// <summary>The memory of requests that wait for their turn, of all shards together.</summary>
    public ShardBacklogMemory Asked { get; init; } = new();

    /// <summary>Cancelled when the broker stops. No owner follows this one then.</summary>
    public CancellationToken Closing { get; init; }

    public TopicIdPartition Id => _partition.Id;

    public LeaderEpoch Epoch { get; }

    public bool IsLoaded => _loaded;

    /// <summary>The shard could not be loaded, or its log takes no records. Stays true until that is over.</summary>
    public bool HasFailed => _failed || _log.IsFenced;

    /// <param name="previous">The owner before this one has to end first: its last records are loaded, and its groups are given up before this one tells of them.</param>
    public void Start(Task previous)
    {
        ExpectLoadOf(_partition.Log.SizeInBytes);
        _running = Task.Run(() => RunAsync(previous));
    }

    /// <summary>Asks something of the shard. It is answered exactly once, by the work's own answer or by its error. Cancellation abandons the wait for a full queue.</summary>
    public async ValueTask PostAsync(ShardWork<TShard> work, CancellationToken cancellation)
    {
        if (!_loaded && _time.GetElapsedTime(_startedAt) < ShortLoad)
        {
            // In a cluster each change of leader causes a load, under clients that are running. librdkafka repeats a commit only twice.
            await Task.WhenAny(FirstLoadAsync(), Task.Delay(_partition.IsReplicated ? ShortLoad : LoadPatience, cancellation)).ConfigureAwait(false);
        }

        if (!_loaded)
        {
            work.Fail(_stopping.IsCancellationRequested ? ErrorCode.NotCoordinator : ErrorCode.CoordinatorLoadInProgress);
            return;
        }

        if (!Asked.TryTake(work))
        {
            work.Fail(ErrorCode.CoordinatorNotAvailable);
            return;
        }

        var isQueued = false;
        try
        {
            await _queue.Writer.WriteAsync(work, cancellation).ConfigureAwait(false);
            isQueued = true;
        }
        catch (ChannelClosedException)
        {
            work.Fail(ErrorCode.NotCoordinator);
        }
        finally
        {
            if (!isQueued)
            {
                Asked.GiveBack(work);
            }
        }
    }

    /// <summary>Has the shard delete expired entries and offsets of deleted topics. While it loads, this is put off until it is loaded.</summary>
    public void AskForUpkeep() => Ask(Duties.Upkeep);

    /// <summary>A topic was deleted. Has the shard delete what it keeps of it.</summary>
    public void OnTopicDeleted() => Ask(Duties.Orphans);

    /// <summary>The node no longer leads under this epoch, or ends: requests that wait are told to look for the coordinator again.</summary>
    public ValueTask DisposeAsync()
    {
        // In this order: nobody is told that the shard is being loaded when its owner has ended.
        _stopping.Cancel();
        _queue.Writer.TryComplete();
        return new ValueTask(_running);
    }

    // A step between the owner and WhenAny, which would otherwise complete where no test controls it (tests/FlyMQ.Schedules).
    private async Task FirstLoadAsync() => await _firstLoadEnded.Task.ConfigureAwait(false);

    private async Task RunAsync(Task previous)
    {
        await previous.ConfigureAwait(false);
        Ask(Duties.Load);
        while (await _queue.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            _sliceBeganAt = _time.GetTimestamp();
            while (TryTake(out var work))
            {
                Asked.GiveBack(work);
                await ServeAsync(work).ConfigureAwait(false);
                await GiveWayAsync().ConfigureAwait(false);
            }
        }

        Unload();
        _timer.Dispose();
        await _compaction.StopAsync(Closing).ConfigureAwait(false);
    }

    /// <summary>Takes the request whose group is next.</summary>
    private bool TryTake(out ShardWork<TShard> work)
    {
        if (_turns.Count == 0 && _queue.Reader.Count <= 1)
        {
            return _queue.Reader.TryRead(out work);
        }

        TakeIn();
        if (_turns.Count == 0)
        {
            // All of them were for clients that have gone. The queue was full, so nobody could wake the owner for its duties.
            work = Wake;
            return true;
        }

        work = _turns.Take();
        return true;
    }

    /// <summary>Has all requests of the queue wait for their groups' turns.</summary>
    private void TakeIn()
    {
        while (_turns.Count < MaxWaiting && _queue.Reader.TryRead(out var work))
        {
            _turns.Add(work, IsAwaited(work));
            if (_turns.Count >= _dropsAt)
            {
                // Clients may come and go faster than their groups have turns.
                foreach (var request in _turns.TakeAll(static request => request.IsForNobody))
                {
                    Asked.GiveBack(request);
                    request.Fail(ErrorCode.CoordinatorNotAvailable);
                }

                _dropsAt = Math.Max(QueueLength, 2 * _turns.Count);
            }
        }
    }

    /// <summary>Whether the deadlines of the request's entry wait for it. A stranger's request must not hold them up.</summary>
    private bool IsAwaited(in ShardWork<TShard> work) => work.Entry is { } entry && (work.Member is not { } member || (_loaded && _shard.HasMember(entry, member)));

    /// <summary>Whether a request waits for the owner.</summary>
    private bool IsAsked => _turns.Count > 0 || _queue.Reader.Count > 0;

    private async ValueTask GiveWayAsync()
    {
        if (IsSliceOver)
        {
            await Task.Yield();
            _sliceBeganAt = _time.GetTimestamp();
        }
    }

    private bool IsSliceOver => _time.GetElapsedTime(_sliceBeganAt) >= Slice;

    private async ValueTask ServeAsync(ShardWork<TShard> work)
    {
        try
        {
            if (!_loaded || _stopping.IsCancellationRequested)
            {
                work.Fail(ErrorCode.NotCoordinator);
            }
            else if (work.IsForNobody)
            {
                work.Fail(ErrorCode.CoordinatorNotAvailable);
            }
            else if (work.MayAppend && (_backlog.Count > 0 || !HasRoom()))
            {
                if (!_backlog.TryAdd(work, IsAwaited(work)))
                {
                    work.Fail(ErrorCode.CoordinatorNotAvailable);
                }
            }
            else
            {
                Handle(work);
            }

            if (!_stopping.IsCancellationRequested)
            {
                await DoDutiesAsync().ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The load was broken off.
        }
        catch (Exception e)
        {
            // After any exception the state in memory may differ from the log, so the shard is loaded again.
            var retryAfter = Retries.Pause(_failures++);
            _failed = true;
            // Before the line in the log, because the shard may have filled the heap.
            Unload();
            _events.ShardFailed(e, _partition.Topic, _partition.Id.Partition, (int)retryAfter.TotalSeconds);
            // A load asks for all duties when it is over. One that stayed here would keep the timer from waking the owner.
            Interlocked.Exchange(ref _duties, 0);
            _timer.Change(retryAfter, Timeout.InfiniteTimeSpan);
        }
    }

    private async ValueTask LoadAsync()
    {
        var began = _time.GetTimestamp();
        _shard = _newShard();
        _due.Clear();
        _upkeep.Clear();
        await _compaction.StopAsync(Closing).ConfigureAwait(false);
        var records = await LoadInTurnAsync().ConfigureAwait(false);
        ExpectLoadOf(0);
        _armedForMs = long.MaxValue;
        _failures = 0;
        _failed = false;
        _loaded = true;
        _firstLoadEnded.TrySetResult();
        _events.Loaded(_partition.Topic, _partition.Id.Partition, _shard.Entries.Count, records, (long)_time.GetElapsedTime(began).TotalMilliseconds);
        // Topics may have been deleted while nobody led the partition, or while it was loaded.
        Ask(Duties.Deadlines | Duties.Upkeep);
    }

    private void ExpectLoadOf(long logBytes)
    {
        Loads.Expect(logBytes - _expectedLogBytes);
        _expectedLogBytes = logBytes;
    }

    private async ValueTask<long> LoadInTurnAsync()
    {
        var stopping = _stopping.Token;
        using var place = await Loads.TakeAsync(_partition.Log.SizeInBytes, stopping).ConfigureAwait(false);
        var records = await _log.LoadAsync(_shard, Now(), AfterStepAsync, stopping).ConfigureAwait(false);
        foreach (var entry in _shard.Entries)
        {
            stopping.ThrowIfCancellationRequested();
            _shard.Prepare(entry);
            await AfterStepAsync().ConfigureAwait(false);
        }

        _shard.Loaded(Now());
        return records;

        async ValueTask AfterStepAsync()
        {
            await place.WaitForMemoryAsync(stopping).ConfigureAwait(false);
            await GiveWayAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Safe to call from any thread. A duty stays asked for until the owner has taken it.</summary>
    private void Ask(Duties duties)
    {
        // The first caller wakes the owner for all.
        if (Interlocked.Or(ref _duties, (int)duties) == 0)
        {
            _queue.Writer.TryWrite(Wake);
        }
    }

    private void OnTimer() => Ask(_loaded ? Duties.Deadlines : Duties.Load);

    private async ValueTask DoDutiesAsync()
    {
        var duties = Volatile.Read(ref _duties) == 0 ? Duties.None : (Duties)Interlocked.Exchange(ref _duties, 0);
        if (!_loaded)
        {
            // A load asks for all other duties when it is over.
            if (duties.HasFlag(Duties.Load))
            {
                await LoadAsync().ConfigureAwait(false);
            }

            return;
        }

        if (duties.HasFlag(Duties.Deadlines))
        {
            _armedForMs = long.MaxValue;
            _due.Add(_shard.Due(Now()));
            ArmForDeadlines();
        }

        if (duties.HasFlag(Duties.Upkeep))
        {
            _upkeep.Clear();
            _upkeep.Add(_shard.Entries);
            _compaction.AllowRetry();
        }
        else if (duties.HasFlag(Duties.Orphans))
        {
            _upkeep.Add(_shard.Orphaned(Now()));
        }

        WorkOffDue();
        var hasRoom = _backlog.Count + _upkeep.Count == 0 || HasRoom();
        if (hasRoom)
        {
            WorkOffBacklog();
            WorkOffUpkeep();
        }

        var compacts = Compact();
        // Each request has the owner go on, so it wakes itself only when there is none.
        if ((compacts || _due.Count > 0 || (hasRoom && _backlog.Count + _upkeep.Count > 0)) && !IsAsked)
        {
            _queue.Writer.TryWrite(Wake);
        }
    }

    /// <returns>Whether there is more to do at once.</returns>
    private bool Compact()
    {
        ShardCompaction.Progress progress;
        do
        {
            progress = _compaction.Step(_shard, needsRoom: _tails is { IsFull: true, LacksRoom: false }, _tails.IsReserveAtRisk);
        }
        while (progress == ShardCompaction.Progress.GoesOn && !IsAsked && !IsSliceOver);

        if (progress == ShardCompaction.Progress.Waits)
        {
            // The settler's next turn may be far away. It is not woken for each request, because it would write all logs in small pieces.
            if (_compaction.WaitsForSettler && NowMs >= _wakesSettlerAtMs)
            {
                _tails.SettleSoon();
                _wakesSettlerAtMs = NowMs + StoragePauseMs;
            }

            Arm(NowMs + StoragePauseMs);
        }

        return progress == ShardCompaction.Progress.GoesOn;
    }

    // Requests come in between: they must not wait for thousands of entries.
    private void WorkOffDue()
    {
        if (_due.Count == 0)
        {
            return;
        }

        // A member whose heartbeat is in the queue by now was heard in time, however long the heartbeat waits there.
        var now = Now();
        TakeIn();
        do
        {
            var entry = _due.Take();
            if (!_turns.HasOf(entry))
            {
                Handle(TickOf(entry, now));
            }
            else if (_dueLater.Add(entry))
            {
                _turns.AddBehind(TickOf(entry, now));
            }
        }
        while (_due.Count > 0 && !IsAsked && !IsSliceOver);
    }

    /// <summary>Ends what was over at a time, after the requests that had come by then.</summary>
    private ShardWork<TShard> TickOf(string entry, ShardContext then) => new(
        entry,
        (shard, effects, _) =>
        {
            _dueLater.Remove(entry);
            // A member whose request waits for room was heard in time, too. What is due of its group is found again afterwards.
            if (!_backlog.HasOf(entry))
            {
                shard.Tick(entry, effects, then);
            }
        },
        _ => _dueLater.Remove(entry),
        MayAppend: false);

    private void WorkOffUpkeep()
    {
        while (_upkeep.Count > 0)
        {
            var entry = _upkeep.Take();
            Handle(new ShardWork<TShard>(entry, (shard, effects, context) => shard.Upkeep(entry, effects, context), static _ => { }));
            if (IsAsked || IsSliceOver)
            {
                break;
            }
        }
    }

    private void WorkOffBacklog()
    {
        while (_backlog.Count > 0 && HasRoom())
        {
            var work = _backlog.Take();
            if (work.IsAbandoned)
            {
                work.Fail(ErrorCode.CoordinatorNotAvailable);
                // The request may have kept a session of its group from ending.
                ArmForDeadlines();
                continue;
            }

            Handle(work);
            if (IsAsked || IsSliceOver)
            {
                break;
            }
        }
    }

    /// <summary>Whether the log may grow. While it may not, the owner looks again from time to time.</summary>
    private bool HasRoom()
    {
        if (NowMs >= _looksForRoomAtMs)
        {
            // A fenced log is never settled, and refuses the request.
            if (_log.IsFenced || !(_tails.IsReserveAtRisk || _log.HasUnsettled(_tails.TailsAreFull || _tails.IsFull ? LogConfig.UnsettledBytesWhenFull : UnsettledBytes)))
            {
                return true;
            }

            if (_tails.LacksRoom || _tails.IsReserveLow)
            {
                // The disk is full, perhaps for hours.
                _backlog.RefuseAll(ErrorCode.CoordinatorNotAvailable);
            }
            else
            {
                _backlog.DropAbandoned();
            }

            _tails.SettleSoon();
            _looksForRoomAtMs = NowMs + StoragePauseMs;
        }

        Arm(_looksForRoomAtMs);
        return false;
    }

    private void Handle(in ShardWork<TShard> work)
    {
        var (began, requiredBefore) = (_time.GetTimestamp(), _log.Required);
        _requests.Handle(_shard, work, Now());
        var (took, hasAppended) = (_time.GetElapsedTime(began), _log.Required > requiredBefore);
        _turns.Charge(work, took, hasAppended);
        _backlog.Charge(work, took, hasAppended);
        ArmForDeadlines();
    }

    /// <summary>Requests that wait in the shard are told to look for the coordinator again.</summary>
    private void Unload()
    {
        // A log that cannot be loaded must not stop the groups of all others.
        ExpectLoadOf(0);
        _loaded = false;
        _firstLoadEnded.TrySetResult();
        _backlog.RefuseAll(ErrorCode.NotCoordinator);
        var effects = new Effects();
        try
        {
            _shard.Abandon(ErrorCode.NotCoordinator, effects);
        }
        catch (Exception e)
        {
            // A shard that failed before may fail here again. The owner goes on, because requests in the queue and the next owner wait for it.
            _events.NotAbandoned(e, _partition.Topic, _partition.Id.Partition);
        }

        ShardRequests<TShard>.GiveAll(effects.Answers, ErrorCode.None);
    }

    private void ArmForDeadlines()
    {
        var deadlineMs = _shard.NextDeadlineMs();
        // A group whose members' requests wait may have a deadline that has passed. Without a pause the owner would do nothing but look at it.
        var pauseMs = _backlog.Count > 0 ? StoragePauseMs : _dueLater.Count > 0 ? DuePauseMs : 0;
        Arm(pauseMs == 0 ? deadlineMs : Math.Max(deadlineMs, NowMs + pauseMs));
    }

    private void Arm(long deadlineMs)
    {
        // Entries that are due need no timer, only their turn. The last of them arms it for the others.
        if (_due.Count == 0 && deadlineMs < _armedForMs)
        {
            _armedForMs = deadlineMs;
            _timer.Change(TimeSpan.FromMilliseconds(Math.Clamp(deadlineMs - NowMs, 1, int.MaxValue)), Timeout.InfiniteTimeSpan);
        }
    }

    private long NowMs => (long)_time.GetElapsedTime(_startedAt).TotalMilliseconds;

    private ShardContext Now()
    {
        var (earliestMs, latestMs) = TimeOfDay.Of(_time);
        var startDoubtMs = earliestMs == latestMs ? 0 : TimeOfDay.TrustingStart(_time).EarliestMs - earliestMs;
        return new(NowMs, latestMs, _topics, _log.MaxRecordBytes) { Timestamp = _time.GetTimestamp(), DoubtMs = latestMs - earliestMs, StartDoubtMs = startDoubtMs };
    }
}
