namespace FlyMQ.Coordination.Groups;

/// <summary>When a consumer last committed, and how long it usually waits between two commits.</summary>
public struct CommitTimes
{
    private long? _lastMs;
    private long? _gapMs;

    /// <param name="beganMs">The first gap counts from this time. If it is null, the first commit has no gap.</param>
    public void Note(long nowMs, long? beganMs = null)
    {
        // One early commit, as before a rebalance, does not make a slow rhythm look quick.
        _gapMs = (_lastMs ?? beganMs) is { } before ? Math.Max(nowMs - before, (_gapMs ?? 0) / 2) : null;
        _lastMs = nowMs;
    }

    /// <returns>Null until a gap is known.</returns>
    public readonly CommitPace? PaceAt(long nowMs) =>
        (_lastMs, _gapMs) is ({ } last, { } gap) ? new CommitPace((nowMs - last) / 1000.0, gap / 1000.0) : null;
}
