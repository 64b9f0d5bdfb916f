using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>
/// The decisions of a <see cref="LedShare"/>: when its window may be used, which job it needs, when a change is
/// answered, and when it ends. It has no clock and does no I/O. Not thread-safe: one owner.
/// </summary>
/// <param name="upkeepMs">So often an unused window is dropped, and a used one asks whether its group has been reset.</param>
internal sealed class LedWindow(long nowMs, int upkeepMs = LedWindow.UpkeepMs)
{
    public const int UpkeepMs = 30_000;

    private long _usableVersion,
        _storedVersion,
        _upkeepAtMs = nowMs + upkeepMs;
    private bool _isStoring,
        _isBurying,
        _wasUsed = true,
        _wantsConfirming;

    /// <summary>Null before the load, and after the end.</summary>
    public ShareWindow? Window { get; private set; }

    /// <summary>The window, if fetches may use it.</summary>
    public ShareWindow? Usable => _storedVersion >= _usableVersion ? Window : null;

    /// <summary>Null until it has ended. Then the error for fetches, or None if a new load may succeed at once.</summary>
    public ErrorCode? Ending { get; private set; }

    /// <summary>What the coordinator has said last.</summary>
    public bool CoordinatorLacksMemory { get; private set; }

    /// <summary>True if an end would lose no lock and no change, and put off no letter.</summary>
    public bool IsAtRest => Window is null or { Totals: { Acquired: 0, Dying: 0 }, Changes.WantsStore: false };

    /// <summary>The error with which a load's answer ends the share. Null if there is a state, or the load is to be repeated.</summary>
    /// <remarks>Clients know only these errors for a partition of a fetch.</remarks>
    public static ErrorCode? EndingOf(ShareAnswer loaded) =>
        loaded.Error switch
        {
            ErrorCode.FencedLeaderEpoch => ErrorCode.NotLeaderOrFollower,
            ErrorCode.GroupIdNotFound => ErrorCode.UnknownTopicOrPartition,
            _ => null,
        };

    /// <summary>Begins to serve a loaded window, once the group's start is stored.</summary>
    public void Open(ShareWindow window, bool coordinatorLacksMemory)
    {
        if (Ending is null)
        {
            if (_wantsConfirming)
            {
                window.Changes.RequestStore();
            }

            Window = window;
            _usableVersion = window.Changes.Version;
            CoordinatorLacksMemory = coordinatorLacksMemory;
        }
    }

    /// <summary>Delivers nothing until the coordinator has confirmed the state. The group may have been reset.</summary>
    public void Confirm()
    {
        // A load that is under way may have been decided before the reset.
        _wantsConfirming = true;
        if (Window is { } window)
        {
            window.Changes.RequestStore();
            _usableVersion = window.Changes.Version;
        }
    }

    /// <summary>Keeps the window beyond the next upkeep.</summary>
    public void NoteUse() => _wasUsed = true;

    /// <summary>Tells the window of deleted records and of memory.</summary>
    public void Follow(long logStartOffset, bool lacksMemory, ShareTime now)
    {
        Window?.LacksMemory = lacksMemory;
        Window?.SkipDeleted(logStartOffset, now);
    }

    /// <summary>The next thing to read for a fetch; null if there is none.</summary>
    /// <param name="from">The fetch can take no lower offset.</param>
    /// <param name="mayReadAhead">True while the fetch has no record, and has taken only a few steps.</param>
    public ShareStep? NextStep(long from, long highWatermark, long lastStableOffset, bool mayReadAhead = false)
    {
        if (Usable is not { Rules: var rules } window)
        {
            return null;
        }

        var end = rules.ReadsCommitted ? lastStableOffset : highWatermark;
        var inspectsBelow = mayReadAhead && window.WantsReadAhead ? end : window.OffsetToAcquire();
        var inspects = window.OffsetToInspect < inspectsBelow && window.Totals.Acquired < rules.MaxLocks;
        var offset = inspects ? window.OffsetToInspect : window.OffsetToAcquire(from);
        return offset < end
            ? new ShareStep(
                offset,
                IsInspection: inspects,
                MaySkim: window.MaySkim && offset == window.NextOffset,
                rules
            )
            : null;
    }

    /// <summary>True if jobs wait that the window has no room for, and workers can make none.</summary>
    public bool IsStuck(long highWatermark, ShareTime now) =>
        Usable is { Totals: { Acquired: 0 } totals } window
        && totals.Records == totals.Available + totals.Delayed + totals.Dying
        && (
            window.HoldsUpDue(now)
            || (
                window.IsFull
                && window.NextOffset < highWatermark
                && NextStep(from: 0, highWatermark, highWatermark) is null
            )
        );

    /// <summary>Changes the window for a request, which then waits for <see cref="OutcomeOf"/> the version.</summary>
    /// <param name="change">Returns an error if it has changed nothing.</param>
    public (ErrorCode Error, long Version) Commit(Func<ShareWindow, ErrorCode> change)
    {
        _wasUsed = true;
        return Window is { } window ? (change(window), window.Changes.Version) : (ErrorCode.InvalidRecordState, 0);
    }

    /// <summary>The answer to a change; null while it is open. Also after an error the change may be stored.</summary>
    public ErrorCode? OutcomeOf(long version) => Outcome(isDone: _storedVersion >= version);

    /// <summary>The same for the load and its confirmation.</summary>
    public ErrorCode? OutcomeOfLoad() => Outcome(isDone: Usable is not null);

    /// <summary>True if the caller has to start a job, which stores until <see cref="BeginStore"/> gives null.</summary>
    public bool TryStartStoring() => !_isStoring && (_isStoring = Window?.Changes.WantsStore == true);

    public ShareState? BeginStore()
    {
        _isStoring = Window?.Changes.WantsStore == true;
        return _isStoring ? Window!.BeginStore() : null;
    }

    public void EndStore(ShareAnswer answer)
    {
        if (answer.Error == ErrorCode.FencedStateEpoch)
        {
            End(ErrorCode.None);
        }
        else if (Window is { Changes: var changes })
        {
            changes.EndStore(isCommitted: answer.Error == ErrorCode.None);
            _storedVersion = changes.StoredVersion;
            CoordinatorLacksMemory = answer.Error == ErrorCode.None ? answer.LacksMemory : CoordinatorLacksMemory;
        }
    }

    /// <summary>True if the caller has to start a job, which writes letters until <see cref="BeginLetters"/> gives null.</summary>
    public bool TryStartBurying() => !_isBurying && (_isBurying = Window?.HasDying == true);

    /// <summary>The next records that need a letter. Those of a group that has no topic for them are buried here.</summary>
    public (List<DyingRecord> Records, ShareRules Rules)? BeginLetters(int max, ShareTime now)
    {
        if (Window is { HasDying: true, Rules.DeadLetterTopic: "" })
        {
            Window.Bury(Window.Dying(int.MaxValue), Window.Rules.ListsDead, now);
        }

        _isBurying = Window?.HasDying == true;
        return _isBurying ? (Window!.Dying(max), Window.Rules) : null;
    }

    /// <param name="committed">The number of the first records whose letters are known to be so.</param>
    /// <param name="rules">Those under which the letters were made.</param>
    public void EndLetters(List<DyingRecord> records, int committed, ShareRules rules, ShareTime now) =>
        Window?.Bury(records.Take(committed), rules.ListsDead, now);

    /// <summary>The time until <see cref="Tick"/> has work.</summary>
    public long MsUntilTick(ShareTime now) =>
        Math.Min(Window?.MsUntilTick(now) ?? long.MaxValue, _upkeepAtMs - now.NowMs);

    /// <param name="isAwaited">Whether a fetch waits for records.</param>
    public void Tick(ShareTime now, bool isAwaited)
    {
        Window?.Tick(now);
        if (now.NowMs < _upkeepAtMs)
        {
            return;
        }

        if (!_wasUsed && !isAwaited && IsAtRest)
        {
            End(ErrorCode.None);
        }

        _wasUsed = false;
        _upkeepAtMs = now.NowMs + upkeepMs;
        Window?.BoundDueTimes(now);
        Window?.Changes.RequestStore();
    }

    /// <summary>Forgets the window with its locks.</summary>
    public void End(ErrorCode error)
    {
        Ending ??= error;
        Window = null;
    }

    private ErrorCode? Outcome(bool isDone) =>
        isDone ? ErrorCode.None
        : Ending == ErrorCode.None ? ErrorCode.NotLeaderOrFollower
        : Ending;
}

/// <summary>A read that a fetch is to do for a window.</summary>
/// <param name="IsInspection">True if the window wants keys and times, and false if it has records to give.</param>
/// <param name="MaySkim">True if an inspection need only find the next delayed record.</param>
public readonly record struct ShareStep(long Offset, bool IsInspection, bool MaySkim, ShareRules Rules);
