namespace FlyMQ.TestKit;

/// <summary>Another clock, whose time of day can be wrong while its monotonic time goes on.</summary>
internal sealed class JumpingClock(TimeProvider right) : TimeProvider
{
    private long _aheadTicks;

    public override long TimestampFrequency => right.TimestampFrequency;

    public void SetAhead(TimeSpan ahead) => Volatile.Write(ref _aheadTicks, ahead.Ticks);

    public override long GetTimestamp() => right.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => right.GetUtcNow().AddTicks(Volatile.Read(ref _aheadTicks));

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        right.CreateTimer(callback, state, dueTime, period);
}
