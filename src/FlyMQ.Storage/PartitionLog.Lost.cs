using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage;

// The fence of a log whose older segments are missing. It is the only one that ends without a restart.
internal sealed partial class PartitionLog
{
    // Set by the recovery, before anybody else has the log.
    private Offset _lostBelow;
    private string? _reasonBesidesLoss;

    public Offset? LostBelow =>
        FenceReason is not null && Volatile.Read(ref _reasonBesidesLoss) is null ? _lostBelow : null;

    public async ValueTask GiveUpLostAsync(Offset startOffset)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(startOffset.Value, _lostBelow.Value);
        // A record in the journal would not do, because a start looks for missing segments before it replays.
        await _store.Cuts.RunAsync(this, Begin).ConfigureAwait(false);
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

            return new CutFiles(NeedsCheckpoint: true, DropUpToLost);
        }
    }

    /// <param name="below">The end of the last missing segment.</param>
    internal void FenceForLoss(Offset below, string reason)
    {
        _lostBelow = below;
        Report(reason);
    }

    // The checkpoint keeps deleted segments that no snapshot of producers covers. Nobody could read through these.
    private void DropUpToLost()
    {
        Segment[] dropped;
        lock (State.Gate)
        {
            dropped = State.ReplaceSegments(0, State.SegmentsBelow(_lostBelow));
            State.Records.CountBelowStart();
        }

        foreach (var segment in dropped)
        {
            segment.Unlink();
        }
    }
}
