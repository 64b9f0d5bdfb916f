using FlyMQ.Files.Clocks;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Sharing;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Sharing;

/// <summary>
/// One share group in one partition, while this node leads that under one epoch. It gives a <see cref="ShareWindow"/>
/// its lock, its clock and its waiting fetches. <see cref="ShareJobs"/> does the window's I/O, without the lock.
/// </summary>
/// <remarks>Any thread. An instance that has ended stays so, and the next fetch makes another.</remarks>
internal sealed class LedShare : IPartitionWatcher
{
    /// <summary>So often an unused window is dropped, and a used one asks whether its group has been reset.</summary>
    private const int UpkeepMs = 30_000;

    /// <summary>The node's memory hears of changes in steps of this size.</summary>
    private const int ChargeBytes = 16 << 10;

    /// <summary>Longer than a change of coordinator takes, and shorter than clients wait.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(20);

    private readonly Lock _gate = new();
    private readonly ShareParts _parts;
    private readonly ShareJobs _jobs;
    private readonly Action<LedShare> _ended;
    private readonly CancellationTokenSource _ending = new();
    private readonly LinkedList<TaskCompletionSource> _fetches = [];
    private readonly ITimer _timer;

    // Under the lock.
    private ShareWindow? _window;
    private TaskCompletionSource? _progress;
    private long _usableVersion,
        _imageVersion = -1,
        _chargedBytes,
        _armedForMs,
        _upkeepAtMs;
    private bool _isStoring,
        _isBurying,
        _wasUsed = true,
        _coordinatorLacksMemory;
    private volatile bool _hasEnded;

    /// <param name="ended">Is called once, under the lock.</param>
    public LedShare(
        string group,
        Partition partition,
        LeaderEpoch epoch,
        ShareParts parts,
        ShareJobs jobs,
        Action<LedShare> ended
    )
    {
        Key = new ShareKey(group, partition.Id);
        Partition = partition;
        Epoch = epoch;
        _parts = parts;
        _jobs = jobs;
        _ended = ended;
        _timer = parts.Time.CreateTimer(
            static s => ((LedShare)s!).OnTimer(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    public ShareKey Key { get; }

    public Partition Partition { get; }

    public LeaderEpoch Epoch { get; }

    public bool HasEnded => _hasEnded;

    /// <summary>Once it has ended: the error for fetches, or None if the next instance may succeed at once.</summary>
    public ErrorCode Error { get; private set; }

    public CancellationToken Ending => _ending.Token;

    /// <summary>The size of the records that were read last. Fetches guess from it how much to read.</summary>
    public int BytesPerRecord { get; set; } = 1024;

    /// <summary>True once a line in the log has said that the partition cannot be read.</summary>
    public bool HasToldOfFailure { get; set; }

    public WindowTotals Totals
    {
        get
        {
            lock (_gate)
            {
                return _window?.Totals ?? default;
            }
        }
    }

    /// <summary>The window, if fetches may use it. Under the lock.</summary>
    private ShareWindow? Usable => _window?.Changes.StoredVersion >= _usableVersion ? _window : null;

    public void Start()
    {
        lock (_gate)
        {
            if (!_hasEnded)
            {
                Partition.Watch(this);
                _upkeepAtMs = Now().NowMs + UpkeepMs;
                _armedForMs = _upkeepAtMs;
                _timer.Change(TimeSpan.FromMilliseconds(UpkeepMs), Timeout.InfiniteTimeSpan);
                _jobs.Load(this);
            }
        }

        OnAdvanced(Partition, 0);
    }

    /// <summary>Begins to serve what a load has returned, once the group's start is stored.</summary>
    public void Open(ShareAnswer loaded, long startOffset)
    {
        var window = new ShareWindow(
            loaded.State!,
            startOffset,
            Partition.View.EndOffset.Value,
            _parts.RulesOf(Key.Group),
            _parts.Counters
        );
        window.Tick(Now());
        lock (_gate)
        {
            if (!_hasEnded)
            {
                _window = window;
                _usableVersion = window.Changes.Version;
                _coordinatorLacksMemory = loaded.LacksMemory;
                AfterChange();
                SignalProgress();
            }
        }
    }

    /// <summary>Delivers nothing until the coordinator has confirmed the state. The group may have been reset.</summary>
    public void Confirm() =>
        Change(window =>
        {
            window.Changes.RequestStore();
            _usableVersion = window.Changes.Version;
        });

    /// <summary>The next thing to read for a fetch; null if there is none.</summary>
    /// <param name="from">The fetch can take no lower offset.</param>
    public ShareStep? NextStep(long from)
    {
        lock (_gate)
        {
            _wasUsed = true;
            FollowSurroundings();
            return StepOf(Usable, from);
        }
    }

    /// <inheritdoc cref="ShareWindow.Acquire"/>
    public bool Acquire(long from, ShareRead read, ShareDemand demand, List<AcquiredRun> acquired)
    {
        lock (_gate)
        {
            var goesOn = Usable?.Acquire(from, read.Batches, demand, Now(), acquired) == true;
            AfterChange();
            return goesOn;
        }
    }

    /// <summary>Changes the window, if there is one.</summary>
    public void Change(Action<ShareWindow> change)
    {
        lock (_gate)
        {
            if (_window is { } window)
            {
                change(window);
                AfterChange();
            }
        }
    }

    /// <summary>Changes the window at once, and answers when that is committed.</summary>
    /// <param name="change">Returns an error if it has changed nothing.</param>
    /// <returns>Also after an error that is not the change's own, the change may be stored.</returns>
    public ValueTask<ErrorCode> CommitAsync(Func<ShareWindow, ErrorCode> change, CancellationToken abandoned)
    {
        WindowChanges changes;
        long version;
        lock (_gate)
        {
            _wasUsed = true;
            FollowSurroundings();
            var error = _window is null ? ErrorCode.InvalidRecordState : change(_window);
            AfterChange();
            if (error != ErrorCode.None)
            {
                return ValueTask.FromResult(error);
            }

            changes = _window!.Changes;
            version = changes.Version;
        }

        return UntilAsync(() => changes.StoredVersion >= version, abandoned);
    }

    /// <summary>Waits until the state is loaded and confirmed.</summary>
    public ValueTask<ErrorCode> UntilUsableAsync(CancellationToken abandoned) =>
        UntilAsync(() => Usable is not null, abandoned);

    /// <summary>Lets a fetch wait until it is the first in line and there is something to read.</summary>
    /// <returns>Its place, for <see cref="StopWaiting"/>. Null if it need not wait.</returns>
    public LinkedListNode<TaskCompletionSource>? TryWait(TaskCompletionSource woken)
    {
        lock (_gate)
        {
            return _hasEnded || StepOf(Usable, from: 0) is not null ? null : _fetches.AddLast(woken);
        }
    }

    public void StopWaiting(LinkedListNode<TaskCompletionSource> place)
    {
        lock (_gate)
        {
            place.List?.Remove(place);
        }
    }

    /// <summary>Wakes the next fetch if there is work. One that was woken may have filled up in other partitions.</summary>
    public void PassOn()
    {
        lock (_gate)
        {
            WakeOne();
        }
    }

    /// <returns>Null if nothing is to be stored. The next change then starts another job.</returns>
    public ShareState? BeginStore()
    {
        lock (_gate)
        {
            _isStoring = _window?.Changes.WantsStore == true;
            return _isStoring ? _window!.Changes.BeginStore(_window.NextOffset) : null;
        }
    }

    public void EndStore(ShareAnswer answer) =>
        Change(window =>
        {
            window.Changes.EndStore(isCommitted: answer.Error == ErrorCode.None);
            _coordinatorLacksMemory = answer.Error == ErrorCode.None ? answer.LacksMemory : _coordinatorLacksMemory;
            SignalProgress();
        });

    /// <returns>Null if no letter is to be written. The next death then starts another job.</returns>
    public (List<DyingRecord> Records, ShareRules Rules)? NextDying(int max)
    {
        lock (_gate)
        {
            FollowSurroundings();
            _isBurying = _window?.HasDying == true;
            return _isBurying ? (_window!.Dying(max), _window.Rules) : null;
        }
    }

    public void OnAdvanced(Partition partition, int place)
    {
        if (partition.View is not { IsLeader: true } view || view.LeaderEpoch != Epoch)
        {
            End(ErrorCode.None);
            return;
        }

        lock (_gate)
        {
            AfterChange();
        }
    }

    /// <summary>Forgets the window with its locks. Whoever waits goes on.</summary>
    public void End(ErrorCode error)
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return;
            }

            Error = error;
            _hasEnded = true;
            _window = null;
            _ended(this);
            Partition.Unwatch(this);
            _timer.Dispose();
            _parts.Memory.Change(-_chargedBytes, payer: "");
            SignalProgress();
            foreach (var fetch in _fetches)
            {
                fetch.TrySetResult();
            }

            // The callbacks run on the thread pool, because this may be the journal's thread.
            _ = _ending.CancelAsync();
        }
    }

    public ShareTime Now()
    {
        var (earliestMs, latestMs) = TimeOfDay.Of(_parts.Time);
        return new ShareTime((long)_parts.Time.GetElapsedTime(0).TotalMilliseconds, earliestMs, latestMs - earliestMs);
    }

    private async ValueTask<ErrorCode> UntilAsync(Func<bool> isDone, CancellationToken abandoned)
    {
        var began = _parts.Time.GetTimestamp();
        while (true)
        {
            Task progress;
            lock (_gate)
            {
                if (isDone() || _hasEnded)
                {
                    return isDone() ? ErrorCode.None
                        : Error == ErrorCode.None ? ErrorCode.NotLeaderOrFollower
                        : Error;
                }

                progress = (
                    _progress ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
                ).Task;
            }

            var left = StoreTimeout - _parts.Time.GetElapsedTime(began);
            if (left <= TimeSpan.Zero)
            {
                return ErrorCode.RequestTimedOut;
            }

            await progress
                .WaitAsync(left, _parts.Time, abandoned)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            abandoned.ThrowIfCancellationRequested();
        }
    }

    private void SignalProgress()
    {
        _progress?.SetResult();
        _progress = null;
    }

    private ShareStep? StepOf(ShareWindow? window, long from)
    {
        if (window is null)
        {
            return null;
        }

        var (view, rules) = (Partition.View, window.Rules);
        var end = (rules.ReadsCommitted ? view.LastStableOffset : view.HighWatermark).Value;
        var isOutOfRecords = window.OffsetToAcquire() >= end && window.Totals.Acquired < rules.MaxLocks;
        var offset = isOutOfRecords ? window.OffsetToInspect : window.OffsetToAcquire(from);
        return offset < end ? new ShareStep(offset, IsInspection: isOutOfRecords, rules) : null;
    }

    /// <summary>Tells the window of new settings, deleted records and the node's memory. Under the lock.</summary>
    private void FollowSurroundings()
    {
        if (_window is not { } window)
        {
            return;
        }

        window.LacksMemory = _coordinatorLacksMemory || _parts.Memory.Used > _parts.Memory.Limit;
        if (_parts.Metadata.Image.Version is var version && version != _imageVersion)
        {
            _imageVersion = version;
            window.Follow(_parts.RulesOf(Key.Group));
        }

        window.SkipDeleted(Partition.View.LogStartOffset.Value);
    }

    /// <summary>Starts whatever the window wants now. Under the lock.</summary>
    private void AfterChange()
    {
        if (_window is not { } window)
        {
            return;
        }

        FollowSurroundings();
        if (window.Changes.WantsStore && !_isStoring)
        {
            _isStoring = true;
            _jobs.Store(this);
        }

        if (window.HasDying && !_isBurying)
        {
            _isBurying = true;
            _jobs.Bury(this);
        }

        if (Math.Abs(window.Bytes - _chargedBytes) >= ChargeBytes || _chargedBytes == 0)
        {
            var bytes = Math.Max(window.Bytes, ChargeBytes / 8);
            _parts.Memory.Change(bytes - _chargedBytes, payer: "");
            _chargedBytes = bytes;
        }

        var now = Now();
        Arm(now, Math.Min(window.MsUntilTick(now), _upkeepAtMs - now.NowMs));
        WakeOne();
    }

    private void Arm(ShareTime now, long waitMs)
    {
        if (now.NowMs + waitMs < _armedForMs)
        {
            _armedForMs = now.NowMs + waitMs;
            _timer.Change(TimeSpan.FromMilliseconds(Math.Max(1, waitMs)), Timeout.InfiniteTimeSpan);
        }
    }

    private void WakeOne()
    {
        while (_fetches.First is { } first && StepOf(Usable, from: 0) is not null)
        {
            _fetches.RemoveFirst();
            if (first.Value.TrySetResult())
            {
                return;
            }
        }
    }

    private void OnTimer()
    {
        lock (_gate)
        {
            var now = Now();
            _armedForMs = long.MaxValue;
            _window?.Tick(now);
            if (now.NowMs >= _upkeepAtMs)
            {
                if (
                    !_wasUsed
                    && _fetches.Count == 0
                    && _window is null or { Totals: { Acquired: 0, Dying: 0 }, Changes.WantsStore: false }
                )
                {
                    End(ErrorCode.None);
                }

                _wasUsed = false;
                _upkeepAtMs = now.NowMs + UpkeepMs;
                _window?.Changes.RequestStore();
            }

            if (!_hasEnded)
            {
                Arm(now, _upkeepAtMs - now.NowMs);
                AfterChange();
            }
        }
    }
}

/// <summary>A read that a fetch is to do for a window.</summary>
/// <param name="IsInspection">True if the window wants keys and times, and false if it has records to give.</param>
internal readonly record struct ShareStep(long Offset, bool IsInspection, ShareRules Rules);
