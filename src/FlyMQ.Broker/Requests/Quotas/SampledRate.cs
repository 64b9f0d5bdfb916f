namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>
/// The rate that Kafka's quotas look at, with the same rounding: amounts are added up in windows, which begin with the first amount after the one before has ended. Not thread-safe.
/// </summary>
internal sealed class SampledRate(QuotaWindows windows)
{
    // One more than the period has windows, because the oldest may have begun before it.
    private readonly Window[] _windows = new Window[windows.Count + 1];
    private int _used;
    private int _current;

    public void Record(double amount, long nowMs)
    {
        if (_used == 0)
        {
            _windows[0].Begin(nowMs);
            _used = 1;
        }
        else if (nowMs - _windows[_current].BeganMs >= windows.SizeMs)
        {
            _current = (_current + 1) % _windows.Length;
            _used = Math.Max(_used, _current + 1);
            _windows[_current].Begin(nowMs);
        }

        _windows[_current].Amount += amount;
        _windows[_current].LastMs = nowMs;
    }

    /// <summary>The amount of all windows, and the time that they count for. Windows that are missing count as empty.</summary>
    public (double Amount, long PeriodMs) Measure(long nowMs)
    {
        var (amount, oldestMs) = (0.0, nowMs);
        foreach (ref var window in _windows.AsSpan(0, _used))
        {
            if (nowMs - window.LastMs >= windows.PeriodMs)
            {
                window.Begin(nowMs);
            }

            amount += window.Amount;
            oldestMs = Math.Min(oldestMs, window.BeganMs);
        }

        var elapsedMs = nowMs - oldestMs;
        var missing = windows.Count - 1 - (elapsedMs / windows.SizeMs);
        return (amount, elapsedMs + (Math.Max(0, missing) * windows.SizeMs));
    }

    /// <summary>How long the client has to wait until its rate is back at the limit; 0 if it is not above. Kafka's formula: (rate - limit) / limit * period.</summary>
    public double ExcessMs(double perSecond, long nowMs)
    {
        var (amount, periodMs) = Measure(nowMs);
        var rate = amount / (periodMs / 1000.0);
        return rate <= perSecond ? 0 : (rate - perSecond) / perSecond * periodMs;
    }

    private struct Window
    {
        public long BeganMs;
        public long LastMs;
        public double Amount;

        public void Begin(long nowMs) => (BeganMs, LastMs, Amount) = (nowMs, nowMs, 0);
    }
}
