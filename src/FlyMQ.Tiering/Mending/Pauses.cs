using FlyMQ.Base.Jobs;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// The pauses of the partitions whose last look at the bucket has found a loss. A loss seldom heals by itself, and each
/// look costs requests. So a pause doubles, until something changes that may help. One thread at a time.
/// </summary>
internal sealed class Pauses(TierParts parts)
{
    private const long LongestFactor = 256;

    private readonly Dictionary<TieredLog, (object? State, int Failures, long UntilMs)> _pauses = [];

    /// <param name="state">A pause ends when this is no longer the same.</param>
    public bool IsOver(TieredLog log, object? state) =>
        !_pauses.TryGetValue(log, out var pause) || !Equals(pause.State, state) || parts.MonotonicMs() >= pause.UntilMs;

    public void Note(TieredLog log, object? state, bool hasSucceeded)
    {
        var failures = _pauses.Remove(log, out var last) && Equals(last.State, state) ? last.Failures : 0;
        if (!hasSucceeded)
        {
            var backoff = new Backoff(parts.Options.RetryMs, LongestMs: LongestFactor * parts.Options.RetryMs);
            _pauses[log] = (state, failures + 1, parts.MonotonicMs() + backoff.PauseMs(failures));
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
