namespace FlyMQ.Base.Clocks;

/// <summary>
/// The bounds of the time of day, in ms since 1970. They differ while nobody knows whether a jump of the clock was a
/// mistake or a correction. Either way a record is then kept too long, and never too briefly.
/// </summary>
/// <param name="EarliestMs">The time to compare stored times with, before something is deleted.</param>
/// <param name="LatestMs">The time to store.</param>
public readonly record struct TimeOfDay(long EarliestMs, long LatestMs)
{
    public bool IsSure => EarliestMs == LatestMs;

    /// <summary>Any clock but a <see cref="SteadyClock"/> is believed at once.</summary>
    public static TimeOfDay Of(TimeProvider time) =>
        time is SteadyClock steady ? steady.Read() : Exactly(time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <inheritdoc cref="SteadyClock.ReadTrustingStart"/>
    public static TimeOfDay TrustingStart(TimeProvider time) =>
        time is SteadyClock steady ? steady.ReadTrustingStart() : Of(time);

    public static TimeOfDay Exactly(long unixMs) => new(unixMs, unixMs);
}
