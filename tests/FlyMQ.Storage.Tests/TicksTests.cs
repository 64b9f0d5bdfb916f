using FlyMQ.Base.Clocks;

namespace FlyMQ.Storage.Tests;

public sealed class TicksTests
{
    [Theory]
    [InlineData(1000.0, 100)]
    [InlineData(1003.5, 97)]
    [InlineData(1070.0, 30)]
    [InlineData(1098.0, 102)]
    public void A_loop_wakes_at_the_next_multiple_of_its_interval_unless_its_timer_has_ended_early(
        double nowMs,
        int pauseMs
    ) => Assert.Equal(pauseMs, new Clock(nowMs).UntilNextTick(TimeSpan.FromMilliseconds(100)).TotalMilliseconds);

    private sealed class Clock(double nowMs) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => TimeSpan.FromMilliseconds(nowMs).Ticks;
    }
}
