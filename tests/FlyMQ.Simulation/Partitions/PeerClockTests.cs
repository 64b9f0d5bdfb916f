using FlyMQ.Base.Clocks;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A node that starts with a clock of its own, and hears those of other nodes. All times are in days.</summary>
public sealed class PeerClockTests
{
    private const long DayMs = 24 * 3600 * 1000;

    private readonly FakeTimeProvider _time = new();

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    [Theory]
    [InlineData(30, new[] { 0, 0 }, 0, 0)]
    [InlineData(-30, new[] { 0, 0 }, 0, 0)]
    [InlineData(0, new[] { 30, 0 }, 0, 0)]
    [InlineData(0, new[] { 30, -30 }, 0, 0)]
    [InlineData(30, new[] { 0 }, 0, 30)]
    [InlineData(0, new[] { 30 }, 0, 30)]
    [InlineData(0, new[] { -30 }, -30, 0)]
    public void Two_clocks_outvote_a_third_and_one_casts_doubt(int own, int[] others, int earliest, int latest)
    {
        var shown = new JumpingClock(_time);
        shown.SetAhead(TimeSpan.FromDays(own));
        var clock = new SteadyClock(shown);

        foreach (var (node, days) in others.Index())
        {
            _ = clock.Hear(node, TimeOfDay.Exactly(NowMs + (days * DayMs)));
        }

        _time.Advance(TimeSpan.FromHours(5));
        Assert.Equal(new TimeOfDay(NowMs + (earliest * DayMs), NowMs + (latest * DayMs)), clock.Read());
    }

    [Theory]
    [InlineData(30, 3)]
    [InlineData(30, -3)]
    [InlineData(-30, 3)]
    [InlineData(-30, -3)]
    public void Two_clocks_that_confirm_a_correction_leave_no_doubt(int wrongDays, int othersAheadMs)
    {
        var shown = new JumpingClock(_time);
        shown.SetAhead(TimeSpan.FromDays(wrongDays));
        var clock = new SteadyClock(shown);
        shown.SetAhead(TimeSpan.Zero);
        Assert.False(clock.Read().IsSure);

        _ = clock.Hear(2, TimeOfDay.Exactly(NowMs + othersAheadMs));
        _ = clock.Hear(3, TimeOfDay.Exactly(NowMs + othersAheadMs));

        Assert.True(clock.Read().IsSure);
        Assert.InRange(clock.Read().LatestMs, NowMs - 3, NowMs + 3);
    }

    [Fact]
    public void Nothing_is_old_until_another_node_is_heard()
    {
        var clock = new SteadyClock(_time, hasPeers: true);
        Assert.Equal(new TimeOfDay(0, NowMs), clock.Read());

        _ = clock.Hear(2, TimeOfDay.Exactly(NowMs));

        Assert.Equal(TimeOfDay.Exactly(NowMs), clock.Read());
    }

    [Fact]
    public void A_difference_of_minutes_changes_nothing()
    {
        var clock = new SteadyClock(_time);

        Assert.False(clock.Hear(2, TimeOfDay.Exactly(NowMs - 9 * 60_000)));
        Assert.False(clock.Hear(3, TimeOfDay.Exactly(NowMs - 8 * 60_000)));

        Assert.Equal(TimeOfDay.Exactly(NowMs), clock.Read());
    }
}
