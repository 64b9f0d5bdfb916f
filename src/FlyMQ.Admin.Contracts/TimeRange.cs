namespace FlyMQ.Admin.Contracts;

/// <summary>
/// The timestamps that a reader wants: from one to before another, in milliseconds. Producers set timestamps, so these
/// may lie at any offsets.
/// </summary>
public readonly record struct TimeRange(long From, long Until)
{
    public static TimeRange All { get; } = Of(null, null);

    public static TimeRange Of(DateTimeOffset? from, DateTimeOffset? until) =>
        new(from?.ToUnixTimeMilliseconds() ?? long.MinValue, until?.ToUnixTimeMilliseconds() ?? long.MaxValue);

    public bool Contains(long timestamp) => timestamp >= From && (timestamp < Until || Until == long.MaxValue);
}
