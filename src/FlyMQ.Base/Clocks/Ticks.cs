namespace FlyMQ.Base.Clocks;

/// <summary>
/// Lets periodic loops wake together, at multiples of their intervals on the monotonic clock. Waking threads is most of
/// what an idle node does.
/// </summary>
public static class Ticks
{
    /// <summary>The pause of a loop: its interval on average, and at most a quarter more.</summary>
    public static TimeSpan UntilNextTick(this TimeProvider time, TimeSpan interval)
    {
        var left = interval.Ticks - (time.GetElapsedTime(0).Ticks % interval.Ticks);
        // A timer may end a little early, and drops the fractions of a millisecond.
        left += left < interval.Ticks / 4 ? interval.Ticks : 0;
        return TimeSpan.FromMilliseconds(Math.Ceiling(TimeSpan.FromTicks(left).TotalMilliseconds));
    }
}
