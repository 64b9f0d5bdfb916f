namespace FlyMQ.Records;

/// <summary>
/// The time for which a replica or a broker that was too slow has to keep up before it counts again. It doubles with
/// each relapse, so that nothing flaps. Times are milliseconds of a monotonic clock.
/// </summary>
public struct Probation
{
    private const long LongestMs = 300_000;

    private long _lastsMs;
    private long _endsAtMs;

    /// <param name="slowMs">The time for which it had to be slow. The first probation is 2.5 times as long.</param>
    public void Begin(long slowMs, long nowMs)
    {
        var isRelapse = _lastsMs > 0 && nowMs - _endsAtMs < LongestMs;
        _lastsMs = Math.Min(isRelapse ? 2 * _lastsMs : 5 * slowMs / 2, LongestMs);
        Restart(nowMs);
    }

    /// <summary>It is still slow.</summary>
    public void Restart(long nowMs) => _endsAtMs = nowMs + _lastsMs;

    public readonly bool IsOver(long nowMs) => _lastsMs == 0 || nowMs >= _endsAtMs;
}
