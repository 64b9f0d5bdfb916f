using FlyMQ.Base.Limits;
namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>
/// Counts the clients that share a quota. Its lock is held for the sum of some numbers, and only these clients take it. The one who asks says the limit, because it can change at any time.
/// </summary>
/// <param name="owner">The one who has this meter apart from others; null if clients share it because there were too many.</param>
internal sealed class Meter(QuotaWindows windows, string? owner)
{
    private readonly Lock _lock = new();
    private readonly SampledRate _rate = new(windows);
    private TokenBucket _tokens = TokenBucket.Full;
    private long _lastMs;
    private bool _isForgotten;

    public string? Owner => owner;

    /// <summary>Counts an amount.</summary>
    /// <param name="isTaken">
    /// Whether the amount counts. If not, the client has to ask again for what it wanted. An amount that alone is above the limit is taken if there is no other, or its client would ask for ever.
    /// </param>
    /// <returns>The pause of the client in milliseconds. Null when the meter has been forgotten, and another one counts.</returns>
    public int? Count(double amount, double perSecond, long nowMs, bool isRefusable, out bool isTaken)
    {
        lock (_lock)
        {
            isTaken = true;
            if (_isForgotten)
            {
                return null;
            }

            _lastMs = nowMs;
            var isFirst = isRefusable && _rate.Measure(nowMs).Amount <= 0;
            _rate.Record(amount, nowMs);
            var pauseMs = (int)Math.Min(int.MaxValue, Math.Floor(_rate.ExcessMs(perSecond, nowMs) + 0.5));
            if (pauseMs > 0 && isRefusable && !isFirst)
            {
                _rate.Record(-amount, nowMs);
                isTaken = false;
            }

            return pauseMs;
        }
    }

    /// <summary>Counts an amount that may exceed the limit once. After that nothing more is taken until the client has waited for all it has had.</summary>
    /// <param name="isRefusable">False for a client that has to pause instead.</param>
    /// <returns>As <see cref="Count"/>.</returns>
    public int? Spend(double amount, double perSecond, long nowMs, bool isRefusable, out bool isTaken)
    {
        lock (_lock)
        {
            isTaken = true;
            if (_isForgotten)
            {
                return null;
            }

            var debtMs = DebtMs(perSecond, nowMs);
            isTaken = debtMs == 0 || !isRefusable;
            _tokens = _tokens.Less(isTaken ? amount : 0);
            var nextDebtMs = DebtMs(perSecond, nowMs);
            // It is not idle while the client owes something.
            _lastMs = nowMs + nextDebtMs;
            return isRefusable ? debtMs : nextDebtMs;
        }
    }

    /// <summary>Ends the meter if nothing is left in its windows. A new one begins as this one would go on.</summary>
    public bool TryForget(long nowMs)
    {
        lock (_lock)
        {
            return _isForgotten |= nowMs - _lastMs >= windows.PeriodMs;
        }
    }

    /// <summary>Refills the bucket, which holds what the quota allows in all windows (KIP-599). Returns how long it takes until nothing is missing any more.</summary>
    private int DebtMs(double perSecond, long nowMs)
    {
        _tokens = _tokens.Refilled(perSecond, max: perSecond * windows.PeriodMs / 1000, TimeSpan.FromMilliseconds(nowMs));
        return _tokens.Tokens >= 0 ? 0 : (int)Math.Clamp(Math.Floor((_tokens.DebtSeconds(perSecond) * 1000) + 0.5), 1, int.MaxValue);
    }
}
