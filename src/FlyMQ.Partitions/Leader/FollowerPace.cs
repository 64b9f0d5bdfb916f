using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>
/// Times how long a follower takes to reach offsets that its peers have, one offset at a time. Pure. Touched under the
/// partition's lock only.
/// </summary>
public struct FollowerPace
{
    private Offset? _target;
    private long _slowForMs;
    private long _wasSlowAtMs;

    /// <summary>The time that the current offset has taken so far.</summary>
    public long WaitedMs { get; private set; }

    /// <summary>The time that the last offset took.</summary>
    public long TookMs { get; private set; }

    /// <summary>The time of the offsets that were slow in a row; 0 unless the current one is slow too.</summary>
    public long SlowForMs { get; private set; }

    /// <param name="target">The offset to time next; null if the follower holds nobody up.</param>
    /// <param name="slowFromMs">An offset that takes so long is slow.</param>
    public void Look(Offset reached, Offset? target, long slowFromMs, long stepMs, long nowMs)
    {
        if (reached >= _target)
        {
            (_target, TookMs, _slowForMs, _wasSlowAtMs) = (null, WaitedMs, SlowForMs, nowMs);
        }

        if (_target is not null)
        {
            WaitedMs += stepMs;
        }
        else
        {
            (_target, WaitedMs) = (reached < target ? target : null, 0);
            _slowForMs = nowMs - _wasSlowAtMs > slowFromMs ? 0 : _slowForMs;
        }

        SlowForMs = WaitedMs >= slowFromMs ? _slowForMs + WaitedMs : 0;
    }
}
