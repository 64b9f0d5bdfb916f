namespace FlyMQ.Base.Clocks;

/// <summary>
/// A node's clock, which compares the time of day with the monotonic clock. It believes a jump only once that has
/// lasted for <see cref="ProbationMs"/>, and other nodes can outvote it. The time since the last run is such a jump too.
/// Only <see cref="TimeOfDay"/> shows the doubt. Any thread may read it.
/// </summary>
public sealed class SteadyClock : TimeProvider
{
    public const long ProbationMs = 10 * 60_000;

    /// <summary>Smaller steps are believed at once.</summary>
    public const long ToleranceMs = 5000;

    private readonly TimeProvider _system;
    private readonly long _started;
    private readonly StartJump? _start;
    private readonly Lock _gate = new();

    // The believed time of day at the start, and the one that a jump implies. Both are written under the lock.
    private long _originMs;
    private volatile Jump? _jump;
    private volatile PeerClocks? _peers;

    /// <param name="hasPeers">Nothing expires until another node was heard.</param>
    /// <param name="last">Null for a node that has never run.</param>
    public SteadyClock(TimeProvider system, bool hasPeers = false, LastTime? last = null)
    {
        _peers = hasPeers ? PeerClocks.None : null;
        (_system, _started) = (system, system.GetTimestamp());
        _originMs = system.GetUtcNow().ToUnixTimeMilliseconds();
        _start = last is { } known ? StartJump.Of(known, _originMs) : null;
    }

    public long UptimeMs => (long)_system.GetElapsedTime(_started).TotalMilliseconds;

    public override long TimestampFrequency => _system.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => _system.LocalTimeZone;

    public override long GetTimestamp() => _system.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => _system.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _system.CreateTimer(callback, state, dueTime, period);

    public TimeOfDay Read() => _peers?.Correct(ReadOwn(), UptimeMs) ?? ReadOwn();

    /// <summary>Believes the time of the start. For work that is due at a time, and deletes nothing.</summary>
    public TimeOfDay ReadTrustingStart() => _peers?.Correct(ReadRun(), UptimeMs) ?? ReadRun();

    public LastTime ForNextRun() =>
        _start?.ForNextRun(ReadRun().EarliestMs, UptimeMs) ?? LastTime.At(ReadRun().EarliestMs);

    /// <summary>Notes the <see cref="ReadOwn"/> of another node.</summary>
    /// <returns>True if all nodes that were heard contradict this clock.</returns>
    public bool Hear(int node, TimeOfDay told)
    {
        var (own, uptimeMs) = (ReadRun(), UptimeMs);
        lock (_gate)
        {
            _peers = (_peers ?? PeerClocks.None).With(node, told, uptimeMs);
            return _peers.Correct(own, uptimeMs) != own;
        }
    }

    /// <summary>Without regard to other nodes.</summary>
    public TimeOfDay ReadOwn()
    {
        var uptimeMs = UptimeMs;
        var time = ReadRun(uptimeMs);
        return _start?.Widen(time, uptimeMs) ?? time;
    }

    private TimeOfDay ReadRun() => ReadRun(UptimeMs);

    private TimeOfDay ReadRun(long uptimeMs)
    {
        var shownMs = _system.GetUtcNow().ToUnixTimeMilliseconds();
        var stepMs = Math.Abs(shownMs - uptimeMs - Volatile.Read(ref _originMs));
        return stepMs < ToleranceMs / 10 && _jump is null ? TimeOfDay.Exactly(shownMs) : Judge(shownMs, uptimeMs);
    }

    private TimeOfDay Judge(long shownMs, long uptimeMs)
    {
        var originMs = shownMs - uptimeMs;
        lock (_gate)
        {
            var sinceMs = _jump is { } jump && IsNear(jump.OriginMs) ? jump.SinceMs : uptimeMs;
            if (IsNear(_originMs) || uptimeMs - sinceMs >= ProbationMs)
            {
                Volatile.Write(ref _originMs, originMs);
                _jump = null;
                return TimeOfDay.Exactly(shownMs);
            }

            if (sinceMs == uptimeMs)
            {
                _jump = new Jump(originMs, sinceMs);
            }

            var steadyMs = _originMs + uptimeMs;
            return new TimeOfDay(Math.Min(shownMs, steadyMs), Math.Max(shownMs, steadyMs));
        }

        bool IsNear(long otherMs) => Math.Abs(originMs - otherMs) <= ToleranceMs;
    }

    private sealed record Jump(long OriginMs, long SinceMs);
}
