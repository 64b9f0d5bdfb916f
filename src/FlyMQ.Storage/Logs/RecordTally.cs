using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Counts a log's records. Batches are counted as they come. The settler reads headers again where that is not enough: in segments that were cut, and where the log starts inside a segment with
/// gaps between offsets. The numbers change under the log's gate.
/// </summary>
/// <param name="state">The log's segments and tail.</param>
/// <param name="queueToCount">Called when headers have to be read.</param>
public sealed class RecordTally(LogState state, Action queueToCount)
{
    private long _records;
    private long _belowStart;
    private bool _isBelowStartExact = true;
    private StartWalk? _startWalk;
    private int _queued;

    /// <summary>Records from the start offset on. Under the gate.</summary>
    public long Count => _records - _belowStart;

    /// <summary>True for the one caller that may put the log into the queue of those to count.</summary>
    public bool TryQueue() => Interlocked.Exchange(ref _queued, 1) == 0;

    public void Dequeued() => Volatile.Write(ref _queued, 0);

    /// <summary>Under the gate. A batch was appended.</summary>
    public void Add(int records, Offset baseOffset, Offset next)
    {
        _records += records;
        _belowStart += RecordCount.Below(state.StartOffset, baseOffset, next, records);
    }

    /// <summary>Under the gate. Batches came or went otherwise; <see cref="CountBelowStart"/> follows if they may lie below the start.</summary>
    public void Change(long records) => _records += records;

    /// <summary>Under the gate. Within the tail it counts only the batches that the start has passed, because a client may raise the start once for each of a million.</summary>
    public void StartRaised(Offset former)
    {
        var (tail, start) = (state.Tail, state.StartOffset);
        if (tail.Count == 0 || former < tail[0].BaseOffset)
        {
            CountBelowStart();
            return;
        }

        for (var i = tail.IndexOf(former); i < tail.Count && tail[i].BaseOffset < start; i++)
        {
            ref readonly var batch = ref tail[i];
            _belowStart += RecordCount.Below(start, batch.BaseOffset, batch.NextOffset, batch.Records) - RecordCount.Below(former, batch.BaseOffset, batch.NextOffset, batch.Records);
        }
    }

    /// <summary>Under the gate, when the start or what lies below it has changed.</summary>
    public void CountBelowStart()
    {
        var segments = state.Segments;
        var start = state.StartOffset;
        var below = 0L;
        _isBelowStartExact = true;
        for (var i = 0; i < segments.Length && segments[i].BaseOffset < start; i++)
        {
            var segment = segments[i];
            var end = state.EndOf(i);
            if (end <= start)
            {
                below += segment.Records.Value;
            }
            else if (_startWalk is { IsOver: true } walk && walk.Start == start && walk.Segment == segment)
            {
                below += walk.Records;
            }
            else
            {
                // Right where each offset has its record, and as near as can be told where not.
                _isBelowStartExact = IsDense(segment, end);
                below += Math.Clamp(segment.Records.Value - (end - start), 0, Math.Min(segment.Records.Value, start - segment.BaseOffset));
            }
        }

        var tail = state.Tail;
        for (var i = 0; i < tail.Count && tail[i].BaseOffset < start; i++)
        {
            below += RecordCount.Below(start, tail[i].BaseOffset, tail[i].NextOffset, tail[i].Records);
        }

        _belowStart = below;
        if (!_isBelowStartExact)
        {
            queueToCount();
        }
    }

    /// <summary>Start. Takes over the numbers that the checkpoint has of the log's segments.</summary>
    public void Restore(IReadOnlyList<SegmentNote> notes)
    {
        var known = notes.ToDictionary(n => n.Base);
        var segments = state.Segments;
        for (var i = 0; i < segments.Length; i++)
        {
            var segment = segments[i];
            var offsets = state.EndOf(i) - segment.BaseOffset;
            var note = known.GetValueOrDefault(segment.BaseOffset, new SegmentNote(segment.BaseOffset, Records: -1, UntimedAppendMs: -1, MaxTimestampMs: -1));
            (segment.UntimedAppendMs, segment.NotedMaxTimestampMs, segment.Kept) = (note.UntimedAppendMs, note.MaxTimestampMs, note.Kept);
            segment.Records = note.Records >= 0 && note.Records <= offsets
                ? RecordCount.Of(note.Records)
                : RecordCount.Presumed(Math.Max(0, offsets), segment.Size);
        }

        _records = segments.Sum(s => s.Records.Value);
        CountBelowStart();
        QueueToCount();
    }

    /// <summary>Under the gate. A segment was cut.</summary>
    /// <param name="segment">The segment.</param>
    /// <param name="end">Its end before.</param>
    /// <param name="newEnd">Its end now.</param>
    public void Cut(Segment segment, Offset end, Offset newEnd)
    {
        var offsets = newEnd - segment.BaseOffset;
        _records -= segment.Records.Value;
        segment.Records = IsDense(segment, end) ? RecordCount.Of(offsets) : RecordCount.Presumed(offsets, segment.Size);
        _records += segment.Records.Value;
        QueueToCount();
    }

    /// <summary>Settler. Reads the headers of batches that are not counted yet.</summary>
    /// <param name="batches">How many at most.</param>
    /// <returns>False when nothing is left to count.</returns>
    public bool ReadHeaders(int batches)
    {
        if (state.IsDeleted)
        {
            return false;
        }

        try
        {
            foreach (var segment in state.Segments.Where(s => !s.Records.IsExact))
            {
                batches -= Walk(segment, batches);
                if (!segment.Records.IsWalked)
                {
                    return true;
                }

                lock (state.Gate)
                {
                    _records -= segment.Records.Value;
                    segment.Records.Complete();
                    _records += segment.Records.Value;
                    CountBelowStart();
                }
            }

            return WalkToStart(batches);
        }
        catch (TooManyOpenFilesException)
        {
            return true;
        }
        catch (IOException)
        {
            // Do not fence the log because counting failed. The next read of the damaged place reports it.
            return false;
        }
    }

    private void QueueToCount()
    {
        if (!_isBelowStartExact || Array.Exists(state.Segments, s => !s.Records.IsExact))
        {
            queueToCount();
        }
    }

    // A record at each offset: then numbers of records are differences of offsets.
    private static bool IsDense(Segment segment, Offset end) => segment.Records.IsExact && segment.Records.Value == end - segment.BaseOffset;

    private static int Walk(Segment segment, int batches)
    {
        var walked = 0;
        foreach (var header in segment.Headers(segment.Records.WalkedTo))
        {
            if (walked == batches || segment.Records.IsWalked)
            {
                break;
            }

            segment.Records.Walk(header);
            walked++;
        }

        return walked;
    }

    // Only where the start lies inside a segment with holes: elsewhere the offsets say it.
    private bool WalkToStart(int batches)
    {
        Segment? holder;
        Offset start;
        lock (state.Gate)
        {
            start = state.StartOffset;
            holder = !_isBelowStartExact && state.IndexOfSegment(start) is >= 0 and var index ? state.Segments[index] : null;
        }

        if (holder is null)
        {
            return false;
        }

        var walk = _startWalk is { } known && known.Start == start && known.Segment == holder ? known : new StartWalk(holder, start, 0, 0, false);
        foreach (var header in holder.Headers(walk.Position))
        {
            if (header.BaseOffset >= start)
            {
                walk = walk with { IsOver = true };
            }

            if (walk.IsOver || batches-- <= 0)
            {
                break;
            }

            walk = walk with
            {
                Position = walk.Position + header.SizeInBytes,
                Records = walk.Records + RecordCount.Below(start, header.BaseOffset, header.NextOffset, RecordCount.Of(header)),
            };
        }

        lock (state.Gate)
        {
            _startWalk = walk with { IsOver = walk.IsOver || walk.Position >= holder.Size };
            CountBelowStart();
            return !_isBelowStartExact;
        }
    }

    /// <summary>How many records of the segment that holds the log's start lie below it, as far as headers have been read.</summary>
    private sealed record StartWalk(Segment Segment, Offset Start, long Position, long Records, bool IsOver);
}
