using System.Runtime.CompilerServices;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>How far a window has read its log. It counts the jobs as dead whose records it finds missing on its way.</summary>
/// <remarks>
/// The log may have been compacted before the group began. In that part a missing offset proves nothing, so the cursor
/// compares the records that it reads there with their number at the beginning.
/// </remarks>
public sealed class LogCursor
{
    private static readonly Removals Unknown = new(Era: -1, Records: 0);

    private readonly WindowState _state;
    private readonly JobFates _fates;
    private readonly ShareLog _log;
    private long _compactedBelow,
        _compactedFrom,
        _compactedJobsLeft;
    private Removals _removedAtFirst;

    /// <summary>The records from <see cref="NextOffset"/> up to this one are known to have no delay.</summary>
    private long _undelayedUntil;

    public LogCursor(ShareHeadValue head, ShareLog log, WindowState state, JobFates fates)
    {
        _state = state;
        _fates = fates;
        _log = log;
        NextOffset = Math.Min(
            head.NextOffset < 0 || head.BeginsAtStart ? log.StartOffset : head.NextOffset,
            log.EndOffset
        );
        _compactedBelow = head.CompactedBelow < 0 ? log.CompactedBelow : head.CompactedBelow;
        _compactedFrom = head.CompactedFrom;
        _removedAtFirst = new(head.RemovalEra, head.RemovedAtFirst);
        _compactedJobsLeft = head.CompactedJobsLeft;
        if (head.CompactedBelow < 0 && IsInCompactedPart && log.JobsBetween is { } jobsBetween)
        {
            _compactedFrom = NextOffset;
            _removedAtFirst = log.Removed?.Invoke() ?? Unknown;
            _compactedJobsLeft = jobsBetween(NextOffset, _compactedBelow);
        }
        else if (IsInCompactedPart && NextOffset >= log.LocalStart && log.Removed?.Invoke()?.Era != head.RemovalEra)
        {
            // This replica may have cleaned less. Each further record that it delivers would hide a job that is removed.
            _compactedJobsLeft = Math.Max(
                _compactedJobsLeft,
                log.JobsBetween?.Invoke(NextOffset, _compactedBelow) ?? 0
            );
        }
    }

    /// <summary>The first offset that has not been read.</summary>
    public long NextOffset { get; private set; }

    /// <summary>True if the next record can be acquired without a look at it.</summary>
    public bool MayReadNext => NextOffset < _undelayedUntil || (!_state.Rules.Inspects && !IsInCompactedPart);

    /// <summary>True while each record has to be seen, so that those which are missing can be counted.</summary>
    public bool IsInCompactedPart => NextOffset < _compactedBelow;

    public void WriteTo(ShareHeadValue head)
    {
        head.NextOffset = NextOffset;
        if (_state.Rules.HasColdPages)
        {
            head.CompactedBelow = IsInCompactedPart ? _compactedBelow : 0;
            head.CompactedFrom = _compactedFrom;
            (head.RemovalEra, head.RemovedAtFirst) = _removedAtFirst;
            head.CompactedJobsLeft = _compactedJobsLeft;
        }
    }

    /// <inheritdoc cref="ShareWindow.NoteUndelayed"/>
    public void NoteUndelayed(long from, long until)
    {
        if (!_state.Rules.InspectsAll && !IsInCompactedPart && from <= NextOffset)
        {
            _undelayedUntil = Math.Max(_undelayedUntil, until);
        }
    }

    public void ForgetUndelayed() => _undelayedUntil = 0;

    /// <summary>Ends the compacted part with the log. A mirror that is promoted early never copies the rest.</summary>
    public void EndCompactedPartAt(long endOffset, ShareTime now)
    {
        if (IsInCompactedPart && endOffset < _compactedBelow)
        {
            _compactedJobsLeft -= _compactedBelow - endOffset;
            _compactedBelow = endOffset;
            if (!IsInCompactedPart)
            {
                LoseUnread(Death.Compacted, now);
            }

            _state.Changes.RequestStore();
        }
    }

    public ref WindowRecord ReadNext(ShareTime now)
    {
        var offset = NextOffset;
        _compactedJobsLeft -= IsInCompactedPart ? 1 : 0;
        MoveTo(offset + 1, Death.Compacted, now);
        _state.Changes.NoteRead(offset);
        return ref _state.Hot.Add(offset);
    }

    /// <returns>False if the record is new, and there is no room for it.</returns>
    public bool TryLearn(in RecordFacts facts, ref int room, ShareTime now)
    {
        if (facts.Offset < NextOffset)
        {
            ref var known = ref _state.Hot.Find(facts.Offset);
            if (!Unsafe.IsNullRef(ref known) && known.Has(RecordMarks.Unread))
            {
                _fates.Learn(ref known, facts, now, isNew: false);
            }

            return true;
        }

        if (room <= 0)
        {
            return false;
        }

        // A job that goes straight to a cold page takes no room.
        ref var record = ref ReadNext(now);
        _fates.Learn(ref record, facts, now, isNew: true);
        room -= record.State == RecordState.Finished && !record.Has(RecordMarks.Unstored) ? 0 : 1;
        return true;
    }

    /// <summary>Skips the offsets before a batch, and the batch too if it has nothing to deliver.</summary>
    /// <returns>The offset after those.</returns>
    public long SkipTo(long from, ShareBatch batch, ShareTime now)
    {
        Skip(from, batch.IsEmptied ? batch.Last + 1 : batch.First, Death.Compacted, now);
        if (!batch.IsDeliverable)
        {
            Skip(Math.Max(from, batch.First), batch.Last + 1, Death.None, now);
        }

        return Math.Max(from, batch.IsDeliverable ? batch.First : batch.Last + 1);
    }

    /// <summary>Takes in that the offsets from one up to another have nothing to deliver.</summary>
    /// <param name="death">The fate of their jobs; <see cref="Death.None"/> if they never had any.</param>
    public void Skip(long from, long until, Death death, ShareTime now)
    {
        if (from >= until)
        {
            return;
        }

        foreach (var page in from < NextOffset ? _state.Hot.Between(from, until - 1) : [])
        {
            foreach (ref var record in _state.Hot.Touch(page))
            {
                if (record.Offset >= from && record.Offset < until)
                {
                    Skip(ref record, death, now);
                }
            }
        }

        if (from > NextOffset || NextOffset >= until)
        {
            return;
        }

        // A mirror's copy begins at its source's start, and has its source's gaps.
        var first = Math.Max(NextOffset, _compactedBelow);
        var hadJobs =
            death != Death.None
            && first < until
            && !(_state.Rules.IsMirrored && (first == 0 || death == Death.Compacted));
        MoveTo(until, death == Death.None ? Death.Compacted : death, now);
        if (hadJobs && until - first - (_log.NonJobsBetween?.Invoke(first, until) ?? 0) is > 0 and var jobs)
        {
            _fates.Lose(first, until - 1, jobs, death, now);
        }

        // Otherwise a marker at the log's end would stay in the group's lag.
        _state.Changes.RequestStore();
    }

    private void Skip(ref WindowRecord record, Death death, ShareTime now)
    {
        record.Marks &= ~RecordMarks.Unread;
        if (record.State == RecordState.Waiting && death == Death.None)
        {
            _fates.Finish(ref record);
        }
        else if (record.State == RecordState.Waiting)
        {
            _fates.Lose(ref record, death, now);
        }
    }

    private void MoveTo(long offset, Death death, ShareTime now)
    {
        var leavesCompactedPart = IsInCompactedPart && offset >= _compactedBelow;
        NextOffset = offset;
        if (leavesCompactedPart)
        {
            LoseUnread(death, now);
        }
    }

    /// <summary>Counts the jobs of the compacted part that the cursor has not met there as dead.</summary>
    private void LoseUnread(Death death, ShareTime now)
    {
        // The first count may be too high. So no more are lost than the log has removed since, if that is known.
        var removed =
            _log.Removed?.Invoke() is var (era, records)
            && era == _removedAtFirst.Era
            && records >= _removedAtFirst.Records
                ? records - _removedAtFirst.Records
                : long.MaxValue;
        if (Math.Min(_compactedJobsLeft, removed) is > 0 and var jobs)
        {
            _fates.Lose(_compactedFrom, _compactedBelow - 1, jobs, death, now);
        }

        (_compactedFrom, _compactedBelow, _removedAtFirst, _compactedJobsLeft) = (0, 0, Unknown, 0);
    }
}
