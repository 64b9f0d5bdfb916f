namespace FlyMQ.Base.Limits;

/// <summary>
/// What a rate still allows. It is a value without a clock or a lock: its owner passes the time, and also the rate,
/// which may change between two calls.
/// </summary>
/// <param name="Tokens">Negative while the bucket is in debt.</param>
/// <param name="RefilledAt">On any clock, as long as the owner always uses the same.</param>
public readonly record struct TokenBucket(double Tokens, TimeSpan RefilledAt)
{
    /// <summary>A bucket that has its maximum after the first refill.</summary>
    public static TokenBucket Full => new(double.PositiveInfinity, TimeSpan.Zero);

    /// <param name="max">The most that it saves up. With 0 it only pays off its debt.</param>
    /// <param name="now">An earlier time than the last takes tokens back, so that no moment counts twice.</param>
    public TokenBucket Refilled(double perSecond, double max, TimeSpan now) =>
        // Dividing last keeps the result exact for whole rates and milliseconds.
        new(Math.Min(max, Tokens + (perSecond * (now - RefilledAt).TotalMilliseconds / 1000)), now);

    /// <summary>Takes tokens, also those that it lacks.</summary>
    public TokenBucket Less(double tokens) => this with { Tokens = Tokens - tokens };

    /// <summary>The time from the last refill until its debt is paid.</summary>
    public double DebtSeconds(double perSecond) => Tokens >= 0 ? 0 : -Tokens / perSecond;
}
