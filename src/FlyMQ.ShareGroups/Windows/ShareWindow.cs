using System.Runtime.CompilerServices;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// One share group on one partition, as its leader sees it (KIP-932): the records that it has read and the group has not
/// accepted. It has no clock and does no I/O. Not thread-safe: one owner.
/// </summary>
/// <remarks>
/// An offset below <see cref="NextOffset"/> that no page lists is finished. Locks live in memory only. Every other
/// change takes effect when <see cref="Changes"/> has heard that it is committed.
/// </remarks>
public sealed class ShareWindow
{
    private const long Never = PageFigures.Never;

    /// <summary>So many due jobs leave their cold pages at a time, and so many from one page although they are not due.</summary>
    private const int MostWoken = 4096,
        LeastWoken = 16;

    /// <summary>While memory lacks, a window whose delayed jobs take more than this reads no further.</summary>
    private const int ColdBytesWithoutMemory = 16 << 10;

    private readonly WindowState _state;
    private readonly WindowPages _pages;
    private readonly JobFates _fates;
    private readonly WindowRedrives _redrives;
    private readonly ShareCounters _counters;
    private readonly LogCursor _cursor;
    private long _logStartOffset;

    /// <param name="stored">The result of a load.</param>
    public ShareWindow(ShareState stored, ShareLog log, ShareRules rules, ShareCounters counters)
    {
        _state = new WindowState(stored, rules);
        _pages = _state.Hot;
        _counters = counters;
        _fates = new JobFates(_state, counters);
        _redrives = new WindowRedrives(stored.Head, _state, _fates);
        _cursor = new LogCursor(stored.Head, log, _state, _fates);
        if (NextOffset != stored.Head.NextOffset || (rules.HasColdPages && stored.Head.CompactedBelow < 0))
        {
            Changes.RequestStore();
        }

        List<long> hot = [];
        foreach (var run in stored.Pages.SelectMany(page => page.Runs))
        {
            var counted = run.Redrive > stored.Head.Redrives ? 0 : Math.Min(run.Count, NextOffset - run.FirstOffset);
            if (counted < run.Count)
            {
                // A store that was cut short has written the page, but not the head.
                Changes.NoteRead(run.FirstOffset);
            }

            for (var offset = run.FirstOffset; offset < run.FirstOffset + counted; offset++)
            {
                hot.Add(offset);
                ref var record = ref _pages.Add(offset);
                record.Death = (Death)run.Death;
                record.State = record.Death == Death.None ? RecordState.Waiting : RecordState.Dying;
                record.Deliveries = run.Deliveries;
                record.Marks = run.IsRedriven ? RecordMarks.Redriven : 0;
                JobFates.Delay(ref record, run.DueMs);
                _fates.ForgetFacts(ref record);
            }
        }

        _state.Cold.Load(stored.Pages, NextOffset, hot, rules.MaxDelayMs);
        _state.Flush();
    }

    public ShareRules Rules => _state.Rules;

    public WindowChanges Changes => _state.Changes;

    /// <summary>The first offset that has not been read.</summary>
    public long NextOffset => _cursor.NextOffset;

    /// <summary>Set while the group has used up its part of the memory. Then only a small window reads on.</summary>
    public bool LacksMemory { get; set; }

    /// <summary>Those of the hot pages.</summary>
    public WindowTotals Totals => _pages.Totals;

    /// <summary>The hot pages in order, for reading only.</summary>
    public IEnumerable<WindowPage> Pages => _pages.Between(0, long.MaxValue).Select(page => _pages.PageOrNull(page)!);

    /// <inheritdoc cref="ColdPages.Pages"/>
    public IEnumerable<SharePageValue> ColdPages => _state.Cold.Pages;

    /// <inheritdoc cref="GoneJobs.Ranges"/>
    public IReadOnlyList<SharePageValue.GoneRange> Gone => _state.Gone.Ranges;

    /// <summary>The memory of the unfinished jobs.</summary>
    public long Bytes => Totals.Bytes + _state.Keys.Bytes + _state.Cold.Bytes;

    /// <summary>The first offset that <see cref="Inspect"/> wants; <see cref="long.MaxValue"/> if it has no room.</summary>
    public long OffsetToInspect => Math.Min(_pages.Unread.First, Room > 0 && !MayReadNext ? NextOffset : Never);

    /// <summary>True if the next record may be inspected for delays alone, and needs no room without one.</summary>
    public bool MaySkim => !Rules.InspectsAll && !_cursor.IsInCompactedPart;

    /// <summary>True if cold jobs may keep workers just busy enough that nobody would read on to the due ones behind them.</summary>
    public bool WantsReadAhead => _state.Cold.FirstDueMs != Never && Deliverable < MostWoken / 2;

    /// <summary>True if it reads no new record, because it has too many unfinished ones.</summary>
    public bool IsFull => Room == 0;

    /// <summary>True if <see cref="Dying"/> has records that can be buried.</summary>
    public bool HasDying => _pages.Dying.First != Never && Rules.CanBury;

    /// <summary>The records that the window may still read ahead.</summary>
    private int Room => Math.Max(0, Math.Min(Rules.MaxWaiting - (Totals.Records - Totals.Acquired), RoomInMemory));

    private int RoomInMemory =>
        _state.Cold.IsFull ? 0
        : !LacksMemory ? int.MaxValue
        : _state.Cold.Bytes > ColdBytesWithoutMemory ? 0
        : Rules.MaxWithoutMemory - Totals.Records;

    /// <summary>The cold jobs that may be woken now. Each waking packs a page anew, so none are while workers have enough.</summary>
    private int RoomToWake
    {
        get
        {
            // Hot jobs that are not due must hold up no others. Those that keep their keys would never leave, though.
            var kept = Totals.Records - Totals.Acquired - (Rules.OrdersByKey ? 0 : Totals.Delayed);
            var most = Math.Min(Rules.MaxWaiting, LacksMemory ? Rules.MaxWithoutMemory : int.MaxValue);
            var room = Math.Min(most - kept, MostWoken - Deliverable);
            return room >= Deliverable ? room : 0;
        }
    }

    /// <summary>The hot jobs that wait for nothing but a worker, a store or a look at their records.</summary>
    private int Deliverable => Totals.Available - Totals.Blocked;

    private bool MayReadNext => _cursor.MayReadNext;

    /// <summary>Takes a group's new settings. Records are read again if keys or times have another meaning now.</summary>
    public void Follow(ShareRules rules, ShareTime now)
    {
        var before = Rules;
        _redrives.NoteUnlisted(NextOffset);
        _state.Rules = rules;
        if (
            (before.OrdersByKey, before.TtlMs, before.MaxDelayMs, before.HasColdPages, before.CanBury)
            != (rules.OrdersByKey, rules.TtlMs, rules.MaxDelayMs, rules.HasColdPages, rules.CanBury)
        )
        {
            _cursor.ForgetUndelayed();
            _state.Keys.Clear();
            foreach (var page in _pages.Between(0, long.MaxValue))
            {
                foreach (ref var record in _pages.Touch(page))
                {
                    _fates.ForgetFacts(ref record);
                }
            }
        }

        if (before != rules)
        {
            BoundDueTimes(now);
        }
    }

    /// <summary>Ends the waits that a wrong clock, earlier rules or an earlier leader have set. A load needs this.</summary>
    public void BoundDueTimes(ShareTime now)
    {
        foreach (var (_, page) in _pages.Delayed.All)
        {
            foreach (ref var record in _pages.Touch(page))
            {
                _fates.BoundBackoff(ref record, now);
            }
        }

        _state.Cold.Follow(Rules, now);
        _state.Flush();
    }

    /// <summary>The first offset that <see cref="Acquire"/> wants; <see cref="long.MaxValue"/> without any.</summary>
    /// <param name="from">Lower offsets are left to other fetches, because an answer's batches must ascend.</param>
    public long OffsetToAcquire(long from = 0)
    {
        if (Totals.Acquired >= Rules.MaxLocks)
        {
            return Never;
        }

        var ready = _pages.Ready.First;
        if (ready < from)
        {
            return Never;
        }

        return ready == Never && MayReadNext && Room > 0 && NextOffset >= from ? NextOffset : ready;
    }

    /// <summary>The time until <see cref="Tick"/> has work; <see cref="long.MaxValue"/> if it has none.</summary>
    public long MsUntilTick(ShareTime now) =>
        Math.Min(
            _pages.Locked.First is var lockEndMs and not Never ? lockEndMs - now.NowMs : Never,
            Math.Min(_pages.Delayed.First, RoomToWake > 0 ? _state.Cold.FirstDueMs : Never) is var dueMs and not Never
                ? dueMs - now.UnixMs
                : Never
        );

    /// <summary>True if a cold job is due, and the window has no room for it.</summary>
    public bool HoldsUpDue(ShareTime now) =>
        _state.Cold.FirstDueMs <= now.UnixMs && Deliverable == 0 && RoomToWake == 0;

    /// <summary>Ends the locks and the waits whose time is over.</summary>
    public void Tick(ShareTime now)
    {
        foreach (var (_, page) in _pages.Locked.All.TakeWhile(page => page.Key <= now.NowMs))
        {
            foreach (ref var record in _pages.Touch(page))
            {
                if (record.State == RecordState.Acquired && record.LockEndMs <= now.NowMs)
                {
                    _counters.Add(ShareEvent.LockEnded);
                    _fates.Release(ref record, backsOff: true, now);
                }
            }
        }

        foreach (var (_, page) in _pages.Delayed.All.TakeWhile(page => page.Key <= now.UnixMs))
        {
            foreach (ref var record in _pages.Touch(page))
            {
                if (record.DueMs <= now.UnixMs)
                {
                    record.Marks &= ~RecordMarks.Delayed;
                }
            }
        }

        _state.Flush();
        WakeDue(now);
    }

    /// <summary>Takes in that the log starts at an offset. A member may still acknowledge a deleted record.</summary>
    public void SkipDeleted(long logStartOffset, ShareTime now)
    {
        // A record that was acquired when it was deleted may have been released or rejected since.
        var first = Math.Min(Math.Min(_pages.Ready.First, _pages.Unread.First), _state.Cold.FirstOffset);
        if (logStartOffset > _logStartOffset || first < logStartOffset)
        {
            _logStartOffset = logStartOffset;
            _fates.LoseCold(logStartOffset, now);
            _cursor.Skip(0, logStartOffset, Death.Deleted, now);
            _state.Flush();
        }
    }

    /// <inheritdoc cref="LogCursor.EndCompactedPartAt"/>
    public void EndCompactedPartAt(long endOffset, ShareTime now)
    {
        _cursor.EndCompactedPartAt(endOffset, now);
        _state.Flush();
    }

    /// <summary>Takes in that no record from one offset up to another has a delay. They need no room before they are acquired.</summary>
    /// <param name="from">An earlier <see cref="OffsetToInspect"/>.</param>
    public void NoteUndelayed(long from, long until) => _cursor.NoteUndelayed(from, until);

    /// <summary>Takes in the keys and times of records, as far as there is room.</summary>
    /// <param name="from">An earlier <see cref="OffsetToInspect"/>.</param>
    /// <param name="until">The offset after the part of the log that was read.</param>
    /// <param name="batches">All batches of the log from the one that holds the first offset, as far as they were read.</param>
    /// <param name="records">All deliverable records of that part, in order.</param>
    public void Inspect(
        long from,
        long until,
        ReadOnlySpan<ShareBatch> batches,
        ReadOnlySpan<RecordFacts> records,
        ShareTime now
    )
    {
        // Records join their keys' queues in order, so none that is unread may be passed.
        if (from > OffsetToInspect || OffsetToInspect == Never)
        {
            return;
        }

        var room = Room;
        for (; from < until && batches is [var batch, ..]; batches = batches[1..])
        {
            from = _cursor.SkipTo(from, batch, now);
            for (; records is [var facts, ..] && facts.Offset <= batch.Last; records = records[1..])
            {
                _cursor.Skip(from, facts.Offset, Death.Compacted, now);
                from = facts.Offset + 1;
                if (!_cursor.TryLearn(facts, ref room, now))
                {
                    until = from;
                    break;
                }
            }

            _cursor.Skip(from, Math.Min(until, batch.Last + 1), Death.Compacted, now);
            from = Math.Max(from, batch.Last + 1);
        }

        _state.Flush();
    }

    /// <summary>Locks records for a fetch. Only offsets within the given batches are acquired.</summary>
    /// <param name="from">An earlier <see cref="OffsetToAcquire"/>.</param>
    /// <param name="batches">All batches of the log from the one that holds that offset, as far as they were read.</param>
    /// <param name="acquired">Gets the records, in order.</param>
    /// <returns>False if the fetch was refused a record, so that it can get no later one either.</returns>
    public bool Acquire(
        long from,
        ReadOnlySpan<ShareBatch> batches,
        ShareDemand demand,
        ShareTime now,
        List<AcquiredRun> acquired
    )
    {
        var (locks, goesOn) = (Rules.MaxLocks - Totals.Acquired, true);
        var (newRecords, firstReady) = (Room > 0 ? RoomInMemory : 0, _pages.Ready.First);
        foreach (var batch in batches)
        {
            from = _cursor.SkipTo(from, batch, now);
            var takenBefore = demand.Taken;
            for (var offset = from; batch.IsDeliverable && offset <= batch.Last; offset++)
            {
                offset = Math.Max(offset, Math.Min(firstReady, NextOffset));
                if (
                    offset > batch.Last
                    || (offset >= NextOffset && !(offset == NextOffset && MayReadNext && newRecords-- > 0))
                )
                {
                    break;
                }

                ref var record = ref offset < NextOffset ? ref _pages.Find(offset) : ref Unsafe.NullRef<WindowRecord>();
                var isNew = offset == NextOffset;
                if (!isNew && (Unsafe.IsNullRef(ref record) || !record.IsReady || _fates.TryGiveUp(ref record, now)))
                {
                    continue;
                }

                goesOn =
                    locks-- > 0 && demand.TryTake(isNew ? 0 : record.Deliveries, Rules, demand.Taken > takenBefore);
                if (!goesOn)
                {
                    break;
                }

                Lock(ref isNew ? ref _cursor.ReadNext(now) : ref record, demand.Holder, now, acquired);
            }

            from = Math.Max(from, batch.Last + 1);
            if (!goesOn)
            {
                break;
            }
        }

        _state.Flush();
        return goesOn;
    }

    /// <summary>Takes back records that were acquired for an answer which is not sent. That is no delivery.</summary>
    public void Unacquire(int holder, List<AcquiredRun> acquired)
    {
        foreach (var run in acquired)
        {
            for (var offset = run.First; offset <= run.Last; offset++)
            {
                if (IsHeld(offset, holder))
                {
                    ref var record = ref _pages.Find(offset);
                    record.State = RecordState.Waiting;
                    record.Deliveries--;
                }
            }
        }

        _pages.Reindex();
    }

    /// <summary>Applies all acknowledgements, or none. They may be answered once the window's version is stored.</summary>
    /// <param name="acknowledgements">Well formed: they ascend, and do not overlap.</param>
    /// <returns>INVALID_RECORD_STATE if the session does not hold one of the records, or may not renew it.</returns>
    public ErrorCode Acknowledge(int holder, IReadOnlyList<Acknowledgement> acknowledgements, ShareTime now)
    {
        var mayAll = acknowledgements.All(some => MayAcknowledge(holder, some));
        foreach (var some in mayAll ? acknowledgements : [])
        {
            for (var offset = some.First; offset <= some.Last; offset++)
            {
                Acknowledge(ref _pages.Find(offset), some.TypeOf(offset), now);
            }
        }

        _state.Flush();
        return mayAll ? ErrorCode.None : ErrorCode.InvalidRecordState;
    }

    /// <summary>Releases the records of a session that has ended. They get no back-off.</summary>
    public void ReleaseAll(int holder, ShareTime now)
    {
        foreach (var (_, page) in _pages.Locked.All)
        {
            foreach (ref var record in _pages.Touch(page))
            {
                if (record.State == RecordState.Acquired && record.Holder == holder)
                {
                    _counters.Add(ShareEvent.Released);
                    _fates.Release(ref record, backsOff: false, now);
                }
            }
        }

        _state.Flush();
    }

    /// <summary>The first records whose death is stored, and whose letters are not known to be written.</summary>
    public List<DyingRecord> Dying(int max)
    {
        List<DyingRecord> dying = [];
        foreach (var (_, page) in _pages.Dying.All.TakeWhile(_ => dying.Count < max))
        {
            foreach (ref readonly var record in _pages.PageOrNull(page)!.Records)
            {
                if (record.AwaitsLetter && dying.Count < max)
                {
                    dying.Add(new DyingRecord(record.Offset, record.Deliveries, record.Death));
                }
            }
        }

        return dying;
    }

    /// <summary>Finishes records of <see cref="Dying"/> whose letters are committed.</summary>
    /// <param name="areListed">Whether they are dead jobs from now on, as their letters say.</param>
    public void Bury(IEnumerable<DyingRecord> dead, bool areListed, ShareTime now)
    {
        foreach (var one in dead)
        {
            _fates.Bury(ref _pages.Find(one.Offset), areListed, now);
        }

        _state.Flush();
    }

    /// <summary>Redrives or discards dead jobs. That may be answered once the window's version is stored.</summary>
    public DeadOutcome ChangeDead(DeadChoice choice)
    {
        var outcome = new DeadJobs(_state.Cold, _state.Gone).Change(choice);
        _state.Flush();
        return outcome;
    }

    /// <inheritdoc cref="WindowRedrives.Redrive"/>
    public RedriveOutcome[] Redrive(LetterList letters) =>
        _redrives.Redrive(letters, (_logStartOffset, NextOffset), Room);

    /// <summary>The next change for the coordinator. <see cref="Changes"/> has to hear how that has ended.</summary>
    public ShareState BeginStore() => Changes.BeginStore(_cursor, _redrives);

    private void WakeDue(ShareTime now)
    {
        var early = LacksMemory ? 0 : (Rules.MaxWaiting / 8) - Totals.Delayed;
        for (var room = RoomToWake; room > 0 && _state.Cold.FirstDueMs <= now.UnixMs; early -= LeastWoken)
        {
            var woken = _state.Cold.Wake(now.UnixMs, Math.Min(early, LeastWoken), room);
            woken.ForEach(job => _fates.Warm(job, now));
            room -= woken.Count;
        }

        _state.Flush();
    }

    private void Lock(ref WindowRecord record, int holder, ShareTime now, List<AcquiredRun> acquired)
    {
        record.State = RecordState.Acquired;
        record.Holder = holder;
        record.LockEndMs = now.NowMs + Rules.LockMs;
        if (++record.Deliveries > 1)
        {
            _counters.Add(ShareEvent.Redelivered);
        }

        if (acquired is [.., var last] && last.Last == record.Offset - 1 && last.Deliveries == record.Deliveries)
        {
            acquired[^1] = last with { Last = record.Offset };
        }
        else
        {
            acquired.Add(new AcquiredRun(record.Offset, record.Offset, record.Deliveries));
        }
    }

    private bool IsHeld(long offset, int holder)
    {
        ref var record = ref _pages.Find(offset);
        return !Unsafe.IsNullRef(ref record) && record.State == RecordState.Acquired && record.Holder == holder;
    }

    // The loop ends at the first record that is not held, however long the range is.
    private bool MayAcknowledge(int holder, Acknowledgement some)
    {
        for (var offset = some.First; offset <= some.Last; offset++)
        {
            if (!IsHeld(offset, holder) || (some.TypeOf(offset) == AcknowledgeType.Renew && !Rules.MayRenew))
            {
                return false;
            }
        }

        return true;
    }

    private void Acknowledge(ref WindowRecord record, AcknowledgeType type, ShareTime now)
    {
        switch (type)
        {
            case AcknowledgeType.Renew:
                record.LockEndMs = now.NowMs + Rules.LockMs;
                break;
            case AcknowledgeType.Release:
                _counters.Add(ShareEvent.Released);
                _fates.Release(ref record, backsOff: true, now);
                break;
            case AcknowledgeType.Reject:
                _fates.Kill(ref record, Death.Rejected, now);
                break;
            case AcknowledgeType.Gap:
                _fates.Lose(ref record, Death.Compacted, now);
                break;
            default:
                _counters.Add(ShareEvent.Accepted);
                _fates.Finish(ref record);
                break;
        }
    }
}
