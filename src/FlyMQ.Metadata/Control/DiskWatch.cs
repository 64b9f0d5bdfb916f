namespace FlyMQ.Metadata.Control;

/// <summary>
/// Times a node's writes from outside, so that it also sees one that never ends. It goes by single writes, not by the
/// queue before them, because a busy disk is not a slow one. Pure, and one thread at a time.
/// </summary>
public sealed class DiskWatch(ControllerOptions options)
{
    private long? _lookedAtMs;
    private long _progress;
    private long _stillMs;
    private long _waitingMs;
    private long _slowMs;

    public DiskDelay Delay { get; private set; }

    /// <summary>Called several times in each heartbeat interval.</summary>
    /// <param name="progress">A count that moves whenever the store has written something.</param>
    /// <param name="isWaiting">The store has something to write.</param>
    /// <param name="probeMs">The age of the health probe's write. It counts while the store is idle.</param>
    public void Look(long progress, bool isWaiting, long probeMs, long nowMs)
    {
        // A process that has stood still learns nothing about its disk from that.
        var stepMs = Math.Min(nowMs - (_lookedAtMs ?? nowMs), options.HeartbeatIntervalMs);
        var hasMoved = progress != _progress;
        (_lookedAtMs, _progress) = (nowMs, progress);
        _stillMs = hasMoved ? 0 : _stillMs + stepMs;
        _waitingMs = isWaiting && !hasMoved ? _waitingMs + stepMs : 0;
        var pendingMs = Math.Max(_waitingMs, Math.Min(probeMs, _stillMs));
        var (beforeMs, lastSlowMs, _) = Delay;
        if (pendingMs < beforeMs && beforeMs >= options.SlowWriteMs)
        {
            (_slowMs, lastSlowMs) = (Math.Min(_slowMs + beforeMs, 2L * options.SlowReplicaMs), beforeMs);
        }
        else if (pendingMs <= beforeMs)
        {
            _slowMs = Math.Max(0, _slowMs - stepMs);
        }

        var slowForMs = _slowMs + (pendingMs >= options.SlowWriteMs ? pendingMs : 0);
        Delay = new DiskDelay(pendingMs, _slowMs == 0 ? 0 : lastSlowMs, slowForMs);
    }
}
