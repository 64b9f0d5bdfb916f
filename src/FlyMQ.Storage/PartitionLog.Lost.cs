using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Erasing;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage;

// The fence of a log whose older segments or kept files are missing. It is the only one that ends without a restart.
public sealed partial class PartitionLog
{
    // Only rises, under the gate.
    private Offset _lostBelow;
    private volatile bool _lacksKept;
    private string? _reasonBesidesLoss;

    public Offset? LostBelow =>
        FenceReason is not null && Volatile.Read(ref _reasonBesidesLoss) is null ? _lostBelow : null;

    /// <summary>The collector has not found the log's folder, or some of its places.</summary>
    internal bool LacksFiles { get; set; }

    /// <summary>The start could not open the log's folder. The log is frozen, and has no segments.</summary>
    internal bool IsAbsent { get; set; }

    internal bool IsDamaged => LacksFiles || State.Cleaner.HasPassFoundDamage || State.Cleaner.HasRewriteFoundDamage;

    // A search of no segments would answer that there is no such record.
    private LogSearch SearchOfAll => IsAbsent ? throw new IOException(FenceReason) : _search;

    public async ValueTask GiveUpLostAsync(Offset startOffset)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(startOffset.Value, _lostBelow.Value);
        // A record in the journal would not do, because a start looks for missing segments before it replays.
        await _store.Cuts.RunAsync(this, Begin).ConfigureAwait(false);
        try
        {
            await (_lacksKept ? _store.Cleaner.RunAsync(CutOutLostKept) : Task.CompletedTask).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or CorruptRecordException)
        {
            throw new IOException($"{Folder} still refers to lost batches: {e.Message}", e);
        }

        _lacksKept = false;
        // In this order, so that a fence in between is not lost.
        Interlocked.Exchange(ref _fenceReason, null);
        if (Volatile.Read(ref _reasonBesidesLoss) is { } reason)
        {
            Interlocked.CompareExchange(ref _fenceReason, reason, null);
            throw new IOException(reason);
        }

        CutFiles Begin()
        {
            lock (State.Gate)
            {
                State.GiveUpBelow(startOffset);
            }

            if (_lacksKept)
            {
                Settled.Settle();
                Settled.CloseSegmentOfLoss(_lostBelow);
            }

            return new CutFiles(NeedsCheckpoint: true, DropUpToLost);
        }
    }

    /// <summary>Start. Gives an absent log the end that it will have, so that no client takes it for truncated.</summary>
    internal void NoteWaiting(JournalRecord record, ReadOnlySpan<byte> bytes)
    {
        if (RecordBatchHeader.TryRead(bytes[JournalRecord.HeaderSize..], out var header) && record.PayloadLength > 0)
        {
            State.EndOffset = State.FlushedOffset = State.TailStartOffset = Offset.Max(EndOffset, header.NextOffset);
        }
    }

    /// <param name="below">The end of the last missing segment or batch.</param>
    internal void FenceForLoss(Offset below, string reason)
    {
        bool wasLess;
        lock (State.Gate)
        {
            wasLess = LostBelow < below;
            _lostBelow = Offset.Max(_lostBelow, below);
        }

        if (wasLess)
        {
            // The first reason names an offset that no longer helps.
            Volatile.Write(ref _fenceReason, reason);
            _store.Events.LogFenced(Topic, Id.Partition, reason);
        }

        Report(reason);
    }

    /// <summary>Looks whether a kept file of the log is lost. Any thread.</summary>
    /// <returns>True if so. The log is then fenced until the file is back, or the records up to its last batch are deleted.</returns>
    internal bool TryFenceForLostKept()
    {
        try
        {
            if (!_lacksKept && LostKept.FindIn(this) is { } lost)
            {
                FenceFor(lost);
            }
        }
        catch (IOException)
        {
            // The caller has met other damage then, or the next reader will.
        }

        return _lacksKept;
    }

    private string FenceFor(LostKept lost)
    {
        var below = Offset.Max(lost.Below, StartOffset);
        var reason =
            $"{lost.Segment.LogPath} has batches in {lost.Path}, which is missing or too short. "
            + $"Bring that file back and restart, or delete the records before offset {below}.";
        _lacksKept = true;
        FenceForLoss(below, reason);
        return reason;
    }

    // Indexes and producers are read from a segment's beginning, so the lost batches must not stay in it.
    private void CutOutLostKept(IoThrottle throttle)
    {
        if (LostKept.FindIn(this) is not { } lost)
        {
            return;
        }

        var next = Array.Find(State.Segments, segment => segment.BaseOffset > lost.Segment.BaseOffset);
        if (lost.Below > StartOffset || next is null || next.BaseOffset > State.Cleaner.CheckpointedBelow)
        {
            // Another file was lost since.
            throw new IOException(FenceFor(lost));
        }

        new SegmentRewrite(_store, this, throttle).Run(lost, next.BaseOffset);
    }

    // The checkpoint keeps deleted segments that no snapshot of producers covers. Nobody could read through these.
    private void DropUpToLost()
    {
        Segment[] dropped;
        lock (State.Gate)
        {
            dropped = State.ReplaceSegments(0, State.SegmentsBelow(_lacksKept ? StartOffset : _lostBelow));
            State.Records.CountBelowStart();
        }

        foreach (var segment in dropped)
        {
            segment.Unlink();
        }
    }
}
