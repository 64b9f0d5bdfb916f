using FlyMQ.Broker.Limits;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>The least progress that a client must make with a large message.</summary>
public sealed class TransferProgressTests
{
    private const int Held = 80_000_000, Dripped = 1_000_000;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_client_that_holds_much_and_moves_little_stalls_once_others_wait_for_the_memory(bool othersWait)
    {
        var progress = new TransferProgress(_time, Patience);
        progress.Begin();
        progress.Moved(Held, Held);
        Assert.False(progress.HasStalled(othersWait));

        _time.Advance(Patience / 2);
        progress.Moved(Dripped, Held + Dripped);
        Assert.False(progress.HasStalled(othersWait));
        _time.Advance(Patience);
        progress.Moved(Dripped, Held + (2 * Dripped));

        Assert.Equal(othersWait, progress.HasStalled(othersWait));
    }

    /// <summary>An idle broker dropped a producer whose network was down for 17 s. With acks=0 its records were lost, where Kafka stored them.</summary>
    [Fact]
    public void A_client_may_pause_as_long_as_an_idle_one_until_others_wait_for_the_memory()
    {
        var progress = new TransferProgress(_time, Patience) { LongestPause = 10 * Patience };
        progress.Begin();

        _time.Advance(9 * Patience);
        Assert.Equal((false, true), (progress.HasStalled(othersWait: false), progress.HasStalled(othersWait: true)));
        _time.Advance(2 * Patience);

        Assert.True(progress.HasStalled(othersWait: false));
    }

    [Fact]
    public void A_client_that_moves_an_eighth_of_what_it_holds_in_each_period_goes_on()
    {
        var progress = new TransferProgress(_time, Patience);
        progress.Begin();
        progress.Moved(Held, Held);
        for (var i = 0; i < 8; i++)
        {
            Assert.False(progress.HasStalled(othersWait: true));
            _time.Advance(Patience);
            progress.Moved(Held / 8, Held);
        }

        Assert.False(progress.HasStalled(othersWait: true));
    }

    [Fact]
    public void A_client_that_waits_for_the_broker_does_not_stall()
    {
        var progress = new TransferProgress(_time, Patience);
        progress.Begin();
        progress.End();
        _time.Advance(10 * Patience);
        Assert.False(progress.HasStalled(othersWait: true));
        progress.Begin();
        Assert.False(progress.HasStalled(othersWait: true));
    }

    /// <summary>A client that did not read earlier answers in between held up all others for three periods.</summary>
    [Fact]
    public void A_client_that_holds_up_all_others_has_one_period_whatever_pauses_it_makes()
    {
        var time = new FakeTimeProvider();
        var progress = new TransferProgress(time, TimeSpan.FromSeconds(15));
        progress.Begin();
        Assert.False(progress.HasStalled(othersWait: true, holdsUpAll: true));
        progress.End();
        time.Advance(TimeSpan.FromSeconds(10));
        progress.GoOn();
        progress.End();
        time.Advance(TimeSpan.FromSeconds(6));
        Assert.True(progress.HasStalled(othersWait: true, holdsUpAll: true));
    }
}
