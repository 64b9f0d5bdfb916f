namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>What a client may still create or delete, as Kafka counts it (KIP-599): as much as the quota allows in all windows, refilled all the time. Not thread-safe.</summary>
internal sealed class TokenBucket(QuotaWindows windows)
{
    private double _tokens;
    private long? _refilledMs;

    /// <summary>Refills the bucket. Returns how long it takes until nothing is missing any more.</summary>
    public int DebtMs(double perSecond, long nowMs)
    {
        var max = perSecond * windows.PeriodMs / 1000;
        _tokens = _refilledMs is { } before ? Math.Min(max, _tokens + (perSecond * (nowMs - before) / 1000)) : max;
        _refilledMs = nowMs;
        return _tokens >= 0 ? 0 : (int)Math.Clamp(Math.Floor((-_tokens / perSecond * 1000) + 0.5), 1, int.MaxValue);
    }

    public void Spend(double tokens) => _tokens -= tokens;
}
