using System.Runtime.CompilerServices;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// Decides what becomes of a window's record when a delivery has ended, or when its key and times are read. It moves
/// jobs between hot and cold pages. Its <see cref="ShareWindow"/> brings the pages up to date afterwards.
/// </summary>
public sealed class JobFates(WindowState state, ShareCounters counters)
{
    /// <summary>A job that is due within this time stays hot.</summary>
    private const int LeastColdMs = 1000;

    private ShareRules Rules => state.Rules;

    public static void Delay(ref WindowRecord record, long dueMs)
    {
        record.DueMs = dueMs;
        record.Marks = dueMs > 0 ? record.Marks | RecordMarks.Delayed : record.Marks & ~RecordMarks.Delayed;
    }

    /// <summary>Has a record read again, if the rules need that. Otherwise no header holds it back any more.</summary>
    public void ForgetFacts(ref WindowRecord record)
    {
        var needsFacts = Rules.InspectsAll || (Rules.HonoursDelays && record.HeedsHeader);
        record.ExpiresMs = 0;
        record.Marks = (record.Marks & ~RecordMarks.Unread) | (needsFacts ? RecordMarks.Unread : RecordMarks.None);
        if (!Rules.HonoursDelays && record.HeedsHeader)
        {
            MoveDueTime(ref record, dueMs: 0, isAhead: false);
        }
    }

    /// <summary>Shortens a back-off that a wrong clock or earlier rules have set.</summary>
    public void BoundBackoff(ref WindowRecord record, ShareTime now)
    {
        if (record is { State: RecordState.Waiting, Deliveries: > 0 } && record.Has(RecordMarks.Delayed))
        {
            MoveDueTime(ref record, Rules.BoundedBackoff(record.DueMs, record.Deliveries, now), isAhead: true);
        }
    }

    /// <param name="isNew">True if no store has listed the record yet.</param>
    public void Learn(ref WindowRecord record, in RecordFacts facts, ShareTime now, bool isNew)
    {
        record.Marks &= ~RecordMarks.Unread;
        var isKeyed =
            Rules.OrdersByKey && facts.KeyHash is not null && (Rules.CanBury || record.State != RecordState.Dying);
        record.KeyHash = isKeyed ? Math.Max(1, facts.KeyHash!.Value) : record.KeyHash;
        LearnTimes(ref record, facts, now, isNew);

        var mayCool = record.State == RecordState.Waiting && Rules.HasColdPages;
        var isLate = mayCool && !record.Has(RecordMarks.Woken) && IsFarOff(record.DueMs, now);
        if (isLate || (mayCool && isKeyed && WaitsCold(record, now)))
        {
            Cool(ref record, isBlocked: !isLate);
            if (!isNew)
            {
                state.Changes.NoteChange(ref record);
            }
        }
        else if (isKeyed)
        {
            state.Keys.Enqueue(ref record);
        }
    }

    /// <summary>Lets a waiting record die if it has expired, or if the limit was lowered below its deliveries.</summary>
    public bool TryGiveUp(ref WindowRecord record, ShareTime now)
    {
        var hasExpired = record.ExpiresMs > 0 && now.UnixMs - now.StartDoubtMs >= record.ExpiresMs;
        if (!hasExpired && record.Deliveries < Rules.DeliveryLimit)
        {
            return false;
        }

        Kill(ref record, hasExpired ? Death.Expired : Death.DeliveryLimit, now);
        return true;
    }

    /// <param name="backsOff">False if the delivery has not failed, but its session has ended.</param>
    public void Release(ref WindowRecord record, bool backsOff, ShareTime now)
    {
        if (record.Deliveries >= Rules.DeliveryLimit)
        {
            Kill(ref record, Death.DeliveryLimit, now);
            return;
        }

        record.State = RecordState.Waiting;
        state.Changes.NoteChange(ref record);
        if (backsOff && Rules.BackoffAfter(record.Deliveries) is > 0 and var waitMs)
        {
            Delay(ref record, now.UnixMs + now.DoubtMs + waitMs);
            var isKeyUnknown = Rules.OrdersByKey && record.Has(RecordMarks.Unread);
            if (Rules.HasColdPages && !isKeyUnknown && IsFarOff(record.DueMs, now))
            {
                Cool(ref record, isBlocked: false);
                CoolSuccessors(ref record);
            }
        }
    }

    public void Kill(ref WindowRecord record, Death death, ShareTime now)
    {
        counters.Add(EventOf(death));
        record.Death = death;
        record.State = RecordState.Dying;
        state.Changes.NoteChange(ref record);
        if (Rules is { DeadLetterTopic: "", CanBury: true })
        {
            Bury(ref record, Rules.ListsDead, now);
        }
    }

    /// <summary>Finishes a dying record.</summary>
    public void Bury(ref WindowRecord record, bool isListed, ShareTime now)
    {
        if (isListed)
        {
            var diedMs = DeadChoice.SecondOf(now.UnixMs);
            state.Cold.Put(new(record.Offset, 1, (sbyte)record.Death, record.Deliveries, IsRedriven: false, diedMs));
        }

        Finish(ref record);
    }

    /// <summary>Finishes a record that the log does not have.</summary>
    public void Lose(ref WindowRecord record, Death death, ShareTime now)
    {
        // A window may hold offsets whose records nobody has seen. In a mirror's copy they may be gaps of the source.
        if (death == Death.Deleted || !Rules.IsMirrored || record.DueMs > 0 || record.Has(RecordMarks.Redriven))
        {
            Lose(record.Offset, record.Offset, 1, death, now);
        }

        Finish(ref record);
    }

    /// <summary>Counts unfinished jobs as dead because their records are gone.</summary>
    public void Lose(long first, long last, long count, Death death, ShareTime now)
    {
        counters.Add(EventOf(death), count);
        if (Rules.ListsDead)
        {
            state.Gone.Add(first, last, count, death, DeadChoice.SecondOf(now.UnixMs));
        }
    }

    /// <summary>Takes in that the records of cold jobs below an offset are deleted. Dead ones keep their reason.</summary>
    public void LoseCold(long logStartOffset, ShareTime now) =>
        state.Cold.Rewrite(
            page => Math.Min(page.Figures().FirstDead, page.Figures().FirstWaiting) < logStartOffset,
            run =>
            {
                var lost = run.Within(0, logStartOffset);
                if (lost is { Count: > 0, IsDead: true })
                {
                    state.Gone.Add(lost.First, lost.End - 1, lost.Count, (Death)lost.Death, lost.TimeMs);
                }
                else if (lost.Count > 0)
                {
                    Lose(lost.First, lost.End - 1, lost.Count, Death.Deleted, now);
                }

                return run.Within(logStartOffset, long.MaxValue);
            }
        );

    public void Finish(ref WindowRecord record)
    {
        record.State = RecordState.Finished;
        state.Changes.NoteChange(ref record);
        state.Cold.NoteFinished(record.Offset);
        if (record.KeyHash != 0 && !record.Has(RecordMarks.Keyed))
        {
            // It has woken, and never reached its key's queue.
            state.Cold.Unblock(record.KeyHash);
        }
    }

    /// <summary>Puts a job that has left its cold page into a hot one. It can be delivered once that is stored.</summary>
    public void Warm(ColdRun job, ShareTime now)
    {
        ref var record = ref state.Hot.Find(job.First);
        if (!Unsafe.IsNullRef(ref record) && record.Has(RecordMarks.Keyed))
        {
            // Its record has not left its key's queue yet, and from that place it could pass earlier cold jobs.
            state.Cold.Put(job with { KeyHash = record.KeyHash, IsBlocked = true });
            return;
        }

        record = ref Unsafe.IsNullRef(ref record) ? ref state.Hot.Add(job.First) : ref record;
        record.State = RecordState.Waiting;
        record.Death = Death.None;
        record.Deliveries = job.Deliveries;
        record.KeyHash = job.KeyHash;
        record.Marks &= ~(RecordMarks.Redriven | RecordMarks.Woken | RecordMarks.Unread);
        record.Marks |= job.IsRedriven ? RecordMarks.Redriven : RecordMarks.None;
        record.ExpiresMs = job.IsRedriven ? 0 : record.ExpiresMs;
        Delay(ref record, job.TimeMs);
        if (job.TimeMs <= now.UnixMs)
        {
            record.Marks &= ~RecordMarks.Delayed;
        }

        var isUnknown = job is { IsDelayed: true, TimeMs: 0 };
        var needsFacts = Rules.InspectsAll || (isUnknown && Rules.HonoursDelays);
        record.Marks |= (needsFacts ? RecordMarks.Unread : 0) | (isUnknown ? 0 : RecordMarks.Woken);
        state.Changes.NoteChange(ref record);
    }

    private static ShareEvent EventOf(Death death) =>
        death switch
        {
            Death.Rejected => ShareEvent.Rejected,
            Death.Expired => ShareEvent.Expired,
            Death.Deleted => ShareEvent.Deleted,
            Death.Compacted => ShareEvent.Compacted,
            Death.UnreadableDelay => ShareEvent.UnreadableDelay,
            Death.UnreadableBatch => ShareEvent.UnreadableBatch,
            _ => ShareEvent.DeliveryLimit,
        };

    private static bool IsFarOff(long dueMs, ShareTime now) => dueMs > now.UnixMs + LeastColdMs;

    /// <summary>A job that a letter has brought back counts only with the head, which a cold page cannot say.</summary>
    private static bool IsByLetter(in WindowRecord record) =>
        record.Has(RecordMarks.Redriven) && record.Deliveries == 0 && !record.Has(RecordMarks.Woken);

    private void LearnTimes(ref WindowRecord record, in RecordFacts facts, ShareTime now, bool isNew)
    {
        // A timestamp is the producer's word, so the sums must not overflow.
        var bornMs = facts.TimestampMs < 0 ? now.UnixMs : Math.Min(facts.TimestampMs, long.MaxValue / 4);
        var dueMs = Rules.DueMsOf(bornMs, facts.DeliverAtMs);
        var expires = Rules.TtlMs > 0 && facts.TimestampMs >= 0 && !record.Has(RecordMarks.Redriven);
        record.ExpiresMs = expires ? Math.Max(bornMs, dueMs) + Rules.TtlMs : 0;
        if (record.State != RecordState.Waiting || TryGiveUp(ref record, now) || !record.HeedsHeader)
        {
            return;
        }

        // Such a job must not run early, and its time is not known.
        if (facts.DeliverAtMs == RecordFacts.Unopened || (facts.DeliverAtMs < 0 && Rules.HonoursDelays))
        {
            var death = facts.DeliverAtMs == RecordFacts.Unopened ? Death.UnreadableBatch : Death.UnreadableDelay;
            if (Rules.ListsDead)
            {
                Kill(ref record, death, now);
                return;
            }

            counters.Add(EventOf(death));
        }

        counters.Add(ShareEvent.DelayCut, isNew && Rules.HonoursDelays && dueMs < facts.DeliverAtMs ? 1 : 0);
        var heldMs = dueMs > Math.Min(bornMs, now.UnixMs) ? dueMs : 0;
        MoveDueTime(ref record, heldMs, isAhead: heldMs > now.UnixMs);
    }

    /// <summary>True if a job is behind a cold one of its key, or behind one that has woken long before its time.</summary>
    private bool WaitsCold(in WindowRecord record, ShareTime now) =>
        !IsByLetter(record)
        && (
            state.Cold.HasEarlier(record.KeyHash, record.Offset)
            || IsFarOff(state.Keys.LastDueMsOf(record.KeyHash), now)
        );

    /// <summary>Hot records wait only for hot ones, so the rest of a key's queue follows a job that has gone cold.</summary>
    private void CoolSuccessors(ref WindowRecord first)
    {
        ref var record = ref first;
        while (record.Has(RecordMarks.HasSuccessor))
        {
            record = ref state.Hot.Find(record.Successor);
            if (record.State == RecordState.Waiting && !IsByLetter(record))
            {
                Cool(ref record, isBlocked: true);
                state.Changes.NoteChange(ref record);
            }
        }
    }

    /// <summary>Moves a waiting job to its cold page. It holds up its key there too.</summary>
    private void Cool(ref WindowRecord record, bool isBlocked)
    {
        state.Cold.Put(
            new(record.Offset, 1, Death: 0, record.Deliveries, record.Has(RecordMarks.Redriven), record.DueMs)
            {
                KeyHash = Rules.OrdersByKey ? record.KeyHash : 0,
                IsBlocked = isBlocked,
            }
        );
        record.State = RecordState.Finished;
    }

    private void MoveDueTime(ref WindowRecord record, long dueMs, bool isAhead)
    {
        if (record.DueMs != dueMs)
        {
            // The coordinator needs the time for the group's lag.
            Delay(ref record, dueMs);
            record.Marks &= isAhead ? record.Marks : ~RecordMarks.Delayed;
            state.Changes.NoteRead(record.Offset);
            state.Changes.RequestStore();
        }
    }
}
