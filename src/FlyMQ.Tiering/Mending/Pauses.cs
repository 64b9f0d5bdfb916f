namespace FlyMQ.Tiering.Mending;

/// <summary>
/// The pauses of the partitions whose last look at the bucket has found a loss. A loss seldom heals by itself, and each
/// look costs requests. So a pause doubles, until something changes that may help. One thread at a time.
/// </summary>
internal sealed class Pauses(TierParts parts)
{
    private const int MaxDoublings = 8;

    private readonly Dictionary<TieredLog, (object? State, int Doublings, long UntilMs)> _pauses = [];

    /// <param name="state">A pause ends when this is no longer the same.</param>
    public bool IsOver(TieredLog log, object? state) =>
        !_pauses.TryGetValue(log, out var pause) || !Equals(pause.State, state) || parts.MonotonicMs() >= pause.UntilMs;

    public void Note(TieredLog log, object? state, bool hasSucceeded)
    {
        var doublings =
            _pauses.Remove(log, out var last) && Equals(last.State, state)
                ? Math.Min(last.Doublings + 1, MaxDoublings)
                : 0;
        if (!hasSucceeded)
        {
            _pauses[log] = (state, doublings, parts.MonotonicMs() + ((long)parts.Options.RetryMs << doublings));
        }
    }

    /// <summary>Forgets all other logs.</summary>
    public void Keep(TieredLog[] logs)
    {
        foreach (var gone in _pauses.Count == 0 ? [] : _pauses.Keys.Except(logs).ToList())
        {
            _pauses.Remove(gone);
        }
    }
}
