namespace FlyMQ.Coordination.Transactions;

/// <summary>
/// The deadlines of a shard's ids. A place in <see cref="Deadlines"/> takes as much memory as an idle id. So such an
/// id gets one only when a sweep finds it expired. Not thread-safe.
/// </summary>
/// <param name="ids">The shard's table.</param>
internal sealed class IdDeadlines(Dictionary<string, StoredId> ids)
{
    /// <summary>Sweeps pause for a millisecond for so many ids, which keeps them below a thousandth of a core.</summary>
    private const int IdsPerPauseMs = 4;

    private readonly Deadlines _ordered = new();
    private long _firstExpiryMs = long.MaxValue,
        _pausedUntilMs = long.MinValue;

    /// <summary>The time before which no id is due; <see cref="long.MaxValue"/> without any deadline.</summary>
    public long Next => Math.Min(_ordered.Next, NextSweepMs);

    private long NextSweepMs => Math.Max(_firstExpiryMs, _pausedUntilMs);

    public bool IsDue(string id, long nowMs) => _ordered.Of(id) <= nowMs;

    /// <param name="atMs"><see cref="long.MaxValue"/> for an id that is gone.</param>
    public void Set(string id, long atMs)
    {
        if (ids.GetValueOrDefault(id) is IdleId idle)
        {
            (idle.ExpiresAtMs, _firstExpiryMs) = (atMs, Math.Min(_firstExpiryMs, atMs));
            atMs = long.MaxValue;
        }

        _ordered.Set(id, atMs);
    }

    /// <summary>Puts off an id that is due.</summary>
    public void Retry(string id, long atMs) => _ordered.Set(id, atMs);

    /// <summary>The ids whose deadline has passed.</summary>
    public List<string> Until(long nowMs)
    {
        if (NextSweepMs <= nowMs)
        {
            Sweep(nowMs);
        }

        return _ordered.Until(nowMs);
    }

    private void Sweep(long nowMs)
    {
        (_firstExpiryMs, _pausedUntilMs) = (long.MaxValue, nowMs + (ids.Count / IdsPerPauseMs));
        foreach (var (id, stored) in ids)
        {
            if (stored is not IdleId idle)
            {
                continue;
            }

            if (idle.ExpiresAtMs > nowMs)
            {
                _firstExpiryMs = Math.Min(_firstExpiryMs, idle.ExpiresAtMs);
            }
            else
            {
                _ordered.Set(id, idle.ExpiresAtMs);
                idle.ExpiresAtMs = long.MaxValue;
            }
        }
    }
}
