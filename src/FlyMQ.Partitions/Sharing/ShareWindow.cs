using System.Runtime.CompilerServices;
using FlyMQ.Protocol;

namespace FlyMQ.Partitions.Sharing;

/// <summary>
/// One share group on one partition, as its leader sees it (KIP-932): the records that it has read and the group has not
/// finished. It has no clock and does no I/O. Not thread-safe: one owner.
/// </summary>
/// <remarks>
/// An offset below <see cref="NextOffset"/> that the window lacks is finished. Locks live in memory only. Every other
/// change takes effect when <see cref="Changes"/> has heard that it is committed.
/// </remarks>
internal sealed class ShareWindow
{
    private const long Never = PageFigures.Never;

    private readonly WindowPages _pages = new();
    private readonly KeyQueues _keys;
    private readonly WindowRedrives _redrives;
    private readonly ShareCounters _counters;
    private long _logStartOffset;

    /// <param name="stored">The result of a load.</param>
    /// <param name="startOffset">Where a group without a position begins.</param>
    /// <param name="endOffset">The end of the log that the last leader had. An unclean election can lower it.</param>
    public ShareWindow(ShareState stored, long startOffset, long endOffset, ShareRules rules, ShareCounters counters)
    {
        _keys = new KeyQueues(_pages);
        _counters = counters;
        Rules = rules;
        Changes = new WindowChanges(stored.Head, _pages, _keys);
        _redrives = new WindowRedrives(stored.Head, _pages, Changes);
        NextOffset = Math.Min(stored.Head.NextOffset < 0 ? startOffset : stored.Head.NextOffset, endOffset);
        if (NextOffset != stored.Head.NextOffset)
        {
            Changes.RequestStore();
        }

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
                ref var record = ref _pages.Add(offset);
                record.Death = (Death)run.Death;
                record.State = record.Death == Death.None ? RecordState.Waiting : RecordState.Dying;
                record.Deliveries = run.Deliveries;
                record.Marks = run.IsRedriven ? RecordMarks.Redriven : 0;
                Delay(ref record, run.DueMs);
                ForgetFacts(ref record);
            }
        }

        _pages.Reindex();
    }

    public ShareRules Rules { get; private set; }

    public WindowChanges Changes { get; }

    /// <summary>The first offset that has not been read.</summary>
    public long NextOffset { get; private set; }

    /// <summary>Set while the node or the coordinator is short of memory. Then only a small window reads on.</summary>
    public bool LacksMemory { get; set; }

    public WindowTotals Totals => _pages.Totals;

    /// <summary>The pages in order, for reading only.</summary>
    public IEnumerable<WindowPage> Pages => _pages.Between(0, long.MaxValue).Select(page => _pages.PageOrNull(page)!);

    public long Bytes => Totals.Bytes + _keys.Bytes;

    /// <summary>The first offset that <see cref="Inspect"/> wants; <see cref="long.MaxValue"/> if it has no room.</summary>
    public long OffsetToInspect =>
        Rules.Inspects ? Math.Min(_pages.Unread.First, Room > 0 ? NextOffset : Never) : Never;

    public bool HasDying => _pages.Dying.First != Never;

    /// <summary>The records that the window may still read ahead.</summary>
    private int Room => Math.Max(0, Math.Min(Rules.MaxWaiting - (Totals.Records - Totals.Acquired), RoomInMemory));

    private int RoomInMemory => LacksMemory ? Rules.MaxWithoutMemory - Totals.Records : int.MaxValue;

    private RecordMarks UnreadIfInspected => Rules.Inspects ? RecordMarks.Unread : RecordMarks.None;

    /// <summary>Takes a group's new settings. Records are read again if keys or times have another meaning now.</summary>
    public void Follow(ShareRules rules)
    {
        var before = Rules;
        Rules = rules;
        if ((before.OrdersByKey, before.TtlMs, before.MaxDelayMs) == (rules.OrdersByKey, rules.TtlMs, rules.MaxDelayMs))
        {
            return;
        }

        _keys.Clear();
        foreach (var page in _pages.Between(0, long.MaxValue))
        {
            foreach (ref var record in _pages.Touch(page))
            {
                ForgetFacts(ref record);
            }
        }

        _pages.Reindex();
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

        return ready == Never && !Rules.Inspects && Room > 0 && NextOffset >= from ? NextOffset : ready;
    }

    /// <summary>The time until <see cref="Tick"/> has work; <see cref="long.MaxValue"/> if it has none.</summary>
    public long MsUntilTick(ShareTime now) =>
        Math.Min(
            _pages.Locked.First is var lockEndMs and not Never ? lockEndMs - now.NowMs : Never,
            _pages.Delayed.First is var dueMs and not Never ? dueMs - now.UnixMs : Never
        );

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
                    Release(ref record, DueAfterFailure(record, now));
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

        _pages.Reindex();
    }

    /// <summary>Takes in that the log starts at an offset. A member may still acknowledge a deleted record.</summary>
    public void SkipDeleted(long logStartOffset)
    {
        // A record that was acquired when it was deleted may have been released since.
        if (logStartOffset > _logStartOffset || Math.Min(_pages.Ready.First, _pages.Unread.First) < logStartOffset)
        {
            _logStartOffset = logStartOffset;
            _counters.Add(ShareEvent.Deleted, Skip(0, logStartOffset));
            _pages.Reindex();
        }
    }

    /// <summary>Takes in the keys and times of records, as far as there is room.</summary>
    /// <param name="from">An earlier <see cref="OffsetToInspect"/>.</param>
    /// <param name="until">The offset after the part of the log that was read.</param>
    /// <param name="records">All deliverable records of that part, in order.</param>
    public void Inspect(long from, long until, ReadOnlySpan<RecordFacts> records, ShareTime now)
    {
        // Records join their keys' queues in order, so none that is unread may be passed.
        if (from > OffsetToInspect || OffsetToInspect == Never)
        {
            return;
        }

        var room = Room;
        foreach (ref readonly var facts in records)
        {
            Skip(from, facts.Offset);
            from = facts.Offset + 1;
            if (facts.Offset < NextOffset)
            {
                ref var known = ref _pages.Find(facts.Offset);
                if (!Unsafe.IsNullRef(ref known) && known.Has(RecordMarks.Unread))
                {
                    Learn(ref known, facts, now);
                }
            }
            else if (room-- > 0)
            {
                Learn(ref ReadNext(), facts, now);
            }
            else
            {
                until = from;
                break;
            }
        }

        Skip(from, until);
        _pages.Reindex();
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
        var (newRecords, firstReady) = (!Rules.Inspects && Room > 0 ? RoomInMemory : 0, _pages.Ready.First);
        foreach (var batch in batches)
        {
            Skip(from, batch.IsDeliverable ? batch.First : batch.Last + 1);
            var takenBefore = demand.Taken;
            for (var offset = Math.Max(from, batch.First); batch.IsDeliverable && offset <= batch.Last; offset++)
            {
                offset = Math.Max(offset, Math.Min(firstReady, NextOffset));
                if (offset > batch.Last || (offset >= NextOffset && !(offset == NextOffset && newRecords-- > 0)))
                {
                    break;
                }

                ref var record = ref offset < NextOffset ? ref _pages.Find(offset) : ref Unsafe.NullRef<WindowRecord>();
                var isNew = offset == NextOffset;
                if (!isNew && (Unsafe.IsNullRef(ref record) || !record.IsReady || TryGiveUp(ref record, now)))
                {
                    continue;
                }

                goesOn =
                    locks-- > 0 && demand.TryTake(isNew ? 0 : record.Deliveries, Rules, demand.Taken > takenBefore);
                if (!goesOn)
                {
                    break;
                }

                Lock(ref isNew ? ref ReadNext() : ref record, demand.Holder, now, acquired);
            }

            from = Math.Max(from, batch.Last + 1);
            if (!goesOn)
            {
                break;
            }
        }

        _pages.Reindex();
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

        _pages.Reindex();
        return mayAll ? ErrorCode.None : ErrorCode.InvalidRecordState;
    }

    /// <summary>Releases the records of a session that has ended. They get no back-off.</summary>
    public void ReleaseAll(int holder)
    {
        foreach (var (_, page) in _pages.Locked.All)
        {
            foreach (ref var record in _pages.Touch(page))
            {
                if (record.State == RecordState.Acquired && record.Holder == holder)
                {
                    _counters.Add(ShareEvent.Released);
                    Release(ref record, dueMs: 0);
                }
            }
        }

        _pages.Reindex();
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
    public void Bury(IEnumerable<DyingRecord> dead)
    {
        foreach (var one in dead)
        {
            Finish(ref _pages.Find(one.Offset));
        }

        _pages.Reindex();
    }

    /// <inheritdoc cref="WindowRedrives.Redrive"/>
    public RedriveOutcome[] Redrive(LetterList letters) =>
        _redrives.Redrive(letters, (_logStartOffset, NextOffset), Room, UnreadIfInspected);

    /// <summary>The next change for the coordinator. <see cref="Changes"/> has to hear how that has ended.</summary>
    public ShareState BeginStore() => Changes.BeginStore(NextOffset, _redrives);

    /// <param name="dueMs">0 for no delay.</param>
    private static void Delay(ref WindowRecord record, long dueMs)
    {
        if (dueMs > 0)
        {
            record.DueMs = dueMs;
            record.Marks |= RecordMarks.Delayed;
        }
    }

    /// <summary>Has a record read again, if the rules need that. Otherwise no header holds it back any more.</summary>
    private void ForgetFacts(ref WindowRecord record)
    {
        record.ExpiresMs = 0;
        record.Marks = (record.Marks & ~RecordMarks.Unread) | UnreadIfInspected;
        if (!Rules.Inspects && record.Deliveries == 0)
        {
            MoveDueTime(ref record, dueMs: 0, isAhead: false);
        }
    }

    private void MoveDueTime(ref WindowRecord record, long dueMs, bool isAhead)
    {
        if (record.DueMs != dueMs)
        {
            // The coordinator needs the time for the group's lag.
            record.DueMs = dueMs;
            record.Marks = (record.Marks & ~RecordMarks.Delayed) | (isAhead ? RecordMarks.Delayed : RecordMarks.None);
            Changes.NoteRead(record.Offset);
            Changes.RequestStore();
        }
    }

    private ref WindowRecord ReadNext()
    {
        Changes.NoteRead(NextOffset);
        return ref _pages.Add(NextOffset++);
    }

    /// <summary>Takes in that the offsets from one up to another have nothing to deliver.</summary>
    /// <returns>The number of waiting records among them.</returns>
    private int Skip(long from, long until)
    {
        if (from >= until)
        {
            return 0;
        }

        var skipped = 0;
        if (from < NextOffset)
        {
            foreach (var page in _pages.Between(from, until - 1))
            {
                foreach (ref var record in _pages.Touch(page))
                {
                    if (record.Offset >= from && record.Offset < until)
                    {
                        record.Marks &= ~RecordMarks.Unread;
                        if (record.State == RecordState.Waiting)
                        {
                            Finish(ref record);
                            skipped++;
                        }
                    }
                }
            }
        }

        if (from <= NextOffset && NextOffset < until)
        {
            // Otherwise a marker at the log's end would stay in the group's lag.
            NextOffset = until;
            Changes.RequestStore();
        }

        return skipped;
    }

    private void Learn(ref WindowRecord record, in RecordFacts facts, ShareTime now)
    {
        record.Marks &= ~RecordMarks.Unread;
        if (Rules.OrdersByKey && facts.KeyHash is { } keyHash)
        {
            _keys.Enqueue(ref record, keyHash);
        }

        // A timestamp is the producer's word, so the sums must not overflow.
        var bornMs = facts.TimestampMs < 0 ? now.UnixMs : Math.Min(facts.TimestampMs, long.MaxValue / 4);
        var dueMs = Rules.MaxDelayMs > 0 ? Math.Min(facts.DeliverAtMs, bornMs + Rules.MaxDelayMs) : 0;
        if (dueMs == RecordFacts.Unreadable)
        {
            _counters.Add(ShareEvent.UnreadableDelay);
        }

        var expires = Rules.TtlMs > 0 && facts.TimestampMs >= 0 && !record.Has(RecordMarks.Redriven);
        record.ExpiresMs = expires ? Math.Max(bornMs, dueMs) + Rules.TtlMs : 0;
        if (record.State == RecordState.Waiting && !TryGiveUp(ref record, now))
        {
            // Only a back-off outlasts the rules under which it was set.
            var heldMs = dueMs > Math.Min(bornMs, now.UnixMs) ? dueMs : 0;
            heldMs = record.Deliveries > 0 ? Math.Max(heldMs, record.DueMs) : heldMs;
            MoveDueTime(ref record, heldMs, isAhead: heldMs > now.UnixMs);
        }
    }

    /// <summary>Lets a waiting record die if it has expired, or if the limit was lowered below its deliveries.</summary>
    private bool TryGiveUp(ref WindowRecord record, ShareTime now)
    {
        var hasExpired = record.ExpiresMs > 0 && now.UnixMs >= record.ExpiresMs;
        if (!hasExpired && record.Deliveries < Rules.DeliveryLimit)
        {
            return false;
        }

        Kill(ref record, hasExpired ? Death.Expired : Death.DeliveryLimit);
        return true;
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
                Release(ref record, DueAfterFailure(record, now));
                break;
            case AcknowledgeType.Reject:
                Kill(ref record, Death.Rejected);
                break;
            default:
                _counters.Add(ShareEvent.Accepted, type == AcknowledgeType.Accept ? 1 : 0);
                Finish(ref record);
                break;
        }
    }

    private long DueAfterFailure(in WindowRecord record, ShareTime now) =>
        Rules.BackoffAfter(record.Deliveries) is > 0 and var waitMs ? now.UnixMs + now.DoubtMs + waitMs : 0;

    private void Release(ref WindowRecord record, long dueMs)
    {
        if (record.Deliveries >= Rules.DeliveryLimit)
        {
            Kill(ref record, Death.DeliveryLimit);
            return;
        }

        record.State = RecordState.Waiting;
        Delay(ref record, dueMs);
        Changes.NoteChange(ref record);
    }

    private void Kill(ref WindowRecord record, Death death)
    {
        _counters.Add(
            death switch
            {
                Death.Rejected => ShareEvent.Rejected,
                Death.Expired => ShareEvent.Expired,
                _ => ShareEvent.DeliveryLimit,
            }
        );
        if (Rules.DeadLetterTopic.Length == 0)
        {
            Finish(ref record);
            return;
        }

        record.State = RecordState.Dying;
        record.Death = death;
        Changes.NoteChange(ref record);
    }

    private void Finish(ref WindowRecord record)
    {
        record.State = RecordState.Finished;
        Changes.NoteChange(ref record);
    }
}
