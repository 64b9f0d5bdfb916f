using FlyMQ.Base.Clocks;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>A node's clock from one run to the next.</summary>
public sealed class StartJumpTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Week = TimeSpan.FromDays(7);
    private static readonly TimeSpan TwoYears = TimeSpan.FromDays(730);

    private DateTimeOffset _now = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private LastTime? _last;

    public StartJumpTests() => Run(Minute);

    private TimeOfDay Right => TimeOfDay.Exactly(_now.ToUnixTimeMilliseconds());

    [Fact]
    public void An_ordinary_restart_leaves_no_doubt()
    {
        _now += 9 * Minute;

        Assert.Equal(Run(TimeSpan.Zero), Right);
    }

    [Theory, InlineData(1), InlineData(-1)]
    public void A_wrong_start_expires_by_the_earlier_time_and_stores_the_later(int direction)
    {
        var time = Run(9 * Minute, direction * TwoYears);

        Assert.Equal(Right.LatestMs, direction > 0 ? time.EarliestMs : time.LatestMs);
        Assert.Equal(Run(TimeSpan.Zero), Right);
    }

    [Fact]
    public void A_week_off_is_believed_after_ten_minutes()
    {
        _now += Week;

        Assert.Equal(Run(10 * Minute), Right);
    }

    [Fact]
    public void Short_runs_add_up()
    {
        _now += Week;
        Assert.False(Run(4 * Minute).IsSure);
        _now += Minute;
        Assert.False(Run(4 * Minute).IsSure);

        Assert.Equal(Run(2 * Minute), Right);
    }

    [Fact]
    public void A_node_that_runs_five_minutes_a_week_falls_no_further_behind()
    {
        for (var week = 0; week < 20; week++)
        {
            _now += Week;
            var time = Run(5 * Minute);

            Assert.InRange(time.EarliestMs, (_now - (3 * Week)).ToUnixTimeMilliseconds(), Right.EarliestMs);
        }
    }

    [Fact]
    public void Wrong_starts_with_right_ones_between_them_never_add_up()
    {
        for (var start = 0; start < 5; start++)
        {
            var time = Run(9 * Minute, TwoYears);
            Assert.Equal(Right.EarliestMs, time.EarliestMs);
            Run(Minute);
        }
    }

    [Fact]
    public void Peers_end_the_doubt_and_report_no_wrong_clock()
    {
        _now += Week;
        var clock = new SteadyClock(new FakeTimeProvider(_now), hasPeers: true, _last);

        Assert.False(clock.Hear(2, Right) | clock.Hear(3, Right));

        Assert.Equal(Right, clock.Read());
    }

    /// <returns>What the node holds of the time at the run's end.</returns>
    private TimeOfDay Run(TimeSpan duration, TimeSpan ahead = default)
    {
        var system = new FakeTimeProvider(_now + ahead);
        var clock = new SteadyClock(system, last: _last);
        system.Advance(duration);
        _now += duration;
        _last = clock.ForNextRun();
        Assert.True(clock.ReadTrustingStart().IsSure);
        return clock.Read();
    }
}
