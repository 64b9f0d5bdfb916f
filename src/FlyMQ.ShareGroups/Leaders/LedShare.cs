using FlyMQ.Base.Clocks;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>
/// One share group in one partition, while this node leads that under one epoch. It gives a <see cref="LedWindow"/>
/// its lock, its clock and its waiting fetches. <see cref="ShareJobs"/> does the window's I/O, without the lock.
/// </summary>
/// <remarks>Any thread. An instance that has ended stays so, and the next fetch makes another.</remarks>
public sealed class LedShare : IPartitionWatcher
{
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
    private readonly LedWindow _led;
    private TaskCompletionSource? _progress;
    private long _imageVersion = -1,
        _chargedBytes,
        _armedForMs = long.MaxValue;
    private volatile bool _hasEnded,
        _isStuck;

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
        _led = new LedWindow(Now().NowMs);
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

    /// <summary>The events that <see cref="ShareOutcomes"/> has yet to collect.</summary>
    public ShareCounters Counters { get; } = new();

    public bool HasEnded => _hasEnded;

    /// <summary>Once it has ended: the error for fetches, or None if the next instance may succeed at once.</summary>
    public ErrorCode Error { get; private set; }

    public CancellationToken Ending => _ending.Token;

    /// <summary>The size of the records that were read last. Fetches guess from it how much to read.</summary>
    public int BytesPerRecord { get; set; } = 1024;

    /// <summary>True once a line in the log has said that the partition cannot be read.</summary>
    public bool HasToldOfFailure { get; set; }

    /// <summary>The reason why the last dead letters were not written; null if they were.</summary>
    public string? LetterProblem { get; set; }

    /// <summary>The unfinished records, with those of cold pages. Such a page counts as available once all its jobs are due.</summary>
    public WindowTotals Totals
    {
        get
        {
            lock (_gate)
            {
                var (totals, now) = (_led.Window?.Totals ?? default, Now());
                foreach (var figures in _led.Window?.ColdPages.Select(page => page.Figures()) ?? [])
                {
                    (figures.LastDueMs <= now.UnixMs ? ref totals.Available : ref totals.Delayed) += figures.Waiting;
                }

                return totals;
            }
        }
    }

    /// <inheritdoc cref="LedWindow.IsStuck"/>
    public bool IsStuck => _isStuck;

    private bool IsCopy => _parts.Metadata.Image.TopicOrNull(Key.Partition.TopicId)?.Mirror is not null;

    public void Start()
    {
        lock (_gate)
        {
            if (!_hasEnded)
            {
                Partition.Watch(this);
                _jobs.Load(this);
            }
        }

        OnAdvanced(Partition, 0);
    }

    /// <inheritdoc cref="LedWindow.Open"/>
    public void Open(ShareAnswer loaded, long startOffset)
    {
        // After an unclean election, other records may have the offsets that the last leader has read.
        var known = Partition.EndOfEpoch(Epoch, new LeaderEpoch(loaded.State!.Head.NextOffsetEpoch)).EndOffset;
        var endOffset = known >= Offset.Zero ? known : Partition.View.EndOffset;
        var rules = Rules();
        var log = ShareLogs.Of(Partition, startOffset, endOffset, rules.ReadsCommitted);
        var window = new ShareWindow(loaded.State, log, rules, Counters);
        window.BoundDueTimes(Now());
        window.Tick(Now());
        lock (_gate)
        {
            _led.Open(window, loaded.LacksMemory);
            AfterChange();
            SignalProgress();
        }
    }

    /// <inheritdoc cref="LedWindow.Confirm"/>
    public void Confirm()
    {
        lock (_gate)
        {
            _led.Confirm();
            AfterChange();
        }
    }

    /// <inheritdoc cref="LedWindow.NextStep"/>
    public ShareStep? NextStep(long from, bool mayReadAhead)
    {
        lock (_gate)
        {
            _led.NoteUse();
            var version = _led.Window?.Changes.Version;
            FollowSurroundings(Now());
            if (_led.Window?.Changes.Version != version)
            {
                AfterChange();
            }

            return StepOf(from, mayReadAhead);
        }
    }

    /// <inheritdoc cref="ShareWindow.Acquire"/>
    public bool Acquire(long from, ShareRead read, ShareDemand demand, List<AcquiredRun> acquired)
    {
        lock (_gate)
        {
            var goesOn = _led.Usable?.Acquire(from, read.Batches, demand, Now(), acquired) == true;
            AfterChange();
            return goesOn;
        }
    }

    /// <summary>Changes the window, if there is one.</summary>
    public void Change(Action<ShareWindow> change)
    {
        lock (_gate)
        {
            if (_led.Window is { } window)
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
        ErrorCode error;
        long version;
        lock (_gate)
        {
            FollowSurroundings(Now());
            (error, version) = _led.Commit(change);
            AfterChange();
        }

        return error != ErrorCode.None
            ? ValueTask.FromResult(error)
            : UntilAsync(() => _led.OutcomeOf(version), abandoned);
    }

    /// <summary>Waits until the state is loaded and confirmed.</summary>
    public ValueTask<ErrorCode> UntilUsableAsync(CancellationToken abandoned) =>
        UntilAsync(_led.OutcomeOfLoad, abandoned);

    /// <summary>Lets a fetch wait until it is the first in line and there is something to read.</summary>
    /// <returns>Its place, for <see cref="StopWaiting"/>. Null if it need not wait.</returns>
    public LinkedListNode<TaskCompletionSource>? TryWait(TaskCompletionSource woken)
    {
        lock (_gate)
        {
            return _hasEnded || StepOf(from: 0) is not null ? null : _fetches.AddLast(woken);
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
            return _led.BeginStore();
        }
    }

    public void EndStore(ShareAnswer answer)
    {
        lock (_gate)
        {
            _led.EndStore(answer);
            AfterChange();
            SignalProgress();
        }
    }

    /// <returns>Null if no letter is to be written. The next death then starts another job.</returns>
    public (List<DyingRecord> Records, ShareRules Rules)? BeginLetters(int max)
    {
        lock (_gate)
        {
            FollowSurroundings(Now());
            var next = _led.BeginLetters(max, Now());
            AfterChange();
            return next;
        }
    }

    /// <inheritdoc cref="LedWindow.EndLetters"/>
    public void EndLetters(List<DyingRecord> records, int committed, ShareRules rules)
    {
        lock (_gate)
        {
            _led.EndLetters(records, committed, rules, Now());
            AfterChange();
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
            _led.End(error);
            AfterChange();
        }
    }

    /// <summary>Ends the share for the sake of another, unless it is busy.</summary>
    public bool TryGiveWay()
    {
        lock (_gate)
        {
            var givesWay = !_hasEnded && _led.IsAtRest;
            if (givesWay)
            {
                End(ErrorCode.None);
            }

            return givesWay;
        }
    }

    public ShareTime Now()
    {
        var wary = TimeOfDay.Of(_parts.Time);
        // Otherwise every delay and back-off would last ten minutes after a night's pause.
        var (earliestMs, latestMs) = wary.IsSure ? wary : TimeOfDay.TrustingStart(_parts.Time);
        return new ShareTime((long)_parts.Time.GetElapsedTime(0).TotalMilliseconds, earliestMs, latestMs - earliestMs)
        {
            StartDoubtMs = Math.Max(0, earliestMs - wary.EarliestMs),
        };
    }

    private async ValueTask<ErrorCode> UntilAsync(Func<ErrorCode?> outcomeOrNull, CancellationToken abandoned)
    {
        var began = _parts.Time.GetTimestamp();
        while (true)
        {
            Task progress;
            lock (_gate)
            {
                if (outcomeOrNull() is { } outcome)
                {
                    return outcome;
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

    private ShareRules Rules()
    {
        var rules = _parts.RulesOf(Key.Group);
        return rules with
        {
            // A record of the dead-letter topic is there already. Its letter would be the group's next job, for ever.
            DeadLetterTopic = rules.DeadLetterTopic == Partition.Topic ? "" : rules.DeadLetterTopic,
            IsMirrored = Partition.Log.Config.Compaction is null && IsCopy,
        };
    }

    private ShareStep? StepOf(long from, bool mayReadAhead = false)
    {
        var view = Partition.View;
        return _led.NextStep(from, view.HighWatermark.Value, view.LastStableOffset.Value, mayReadAhead);
    }

    /// <summary>Tells the window of new settings, deleted records and the node's memory. Under the lock.</summary>
    private void FollowSurroundings(ShareTime now)
    {
        if (_led.Window is { } window && _parts.Metadata.Image.Version is var version && version != _imageVersion)
        {
            _imageVersion = version;
            window.Follow(Rules(), now);
            if (!IsCopy)
            {
                window.EndCompactedPartAt(Partition.View.EndOffset.Value, now);
            }
        }

        _led.Follow(Partition.View.LogStartOffset.Value, LacksMemory(), now);
    }

    // Groups that hold little go on, so that one group cannot stop the others. They get half as much again together.
    private bool LacksMemory()
    {
        var memory = _parts.Memory;
        return (_led.CoordinatorLacksMemory || memory.Used > memory.Limit)
            && (memory.Used > memory.Limit + (memory.Limit / 2) || memory.IsAbovePartOf(memory.Limit / 2, Key.Group));
    }

    /// <summary>Starts whatever the window wants now. Under the lock.</summary>
    private void AfterChange()
    {
        if (_led.Ending is { } error)
        {
            Close(error);
            return;
        }

        var now = Now();
        FollowSurroundings(now);
        if (_led.TryStartStoring())
        {
            _jobs.Store(this);
        }

        if (_led.TryStartBurying())
        {
            _jobs.Bury(this);
        }

        if (_led.Window is { } window && (Math.Abs(window.Bytes - _chargedBytes) >= ChargeBytes || _chargedBytes == 0))
        {
            var bytes = Math.Max(window.Bytes, ChargeBytes / 8);
            _parts.Memory.Change(bytes - _chargedBytes, payer: Key.Group);
            _chargedBytes = bytes;
        }

        _isStuck = _led.IsStuck(Partition.View.HighWatermark.Value, now);
        Arm(now, _led.MsUntilTick(now));
        WakeOne();
    }

    private void Close(ErrorCode error)
    {
        if (_hasEnded)
        {
            return;
        }

        Error = error;
        _hasEnded = true;
        _ended(this);
        Partition.Unwatch(this);
        _timer.Dispose();
        _parts.Memory.Change(-_chargedBytes, payer: Key.Group);
        SignalProgress();
        foreach (var fetch in _fetches)
        {
            fetch.TrySetResult();
        }

        // The callbacks run on the thread pool, because this may be the journal's thread.
        _ = _ending.CancelAsync();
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
        while (_fetches.First is { } first && StepOf(from: 0) is not null)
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
            _armedForMs = long.MaxValue;
            _led.Tick(Now(), isAwaited: _fetches.Count > 0);
            AfterChange();
        }
    }
}
