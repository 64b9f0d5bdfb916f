using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Cluster.Tests.Controlling;

/// <summary>What the controller makes of brokers that send heartbeats but cannot work, and of its own deafness.</summary>
public class HalfDeadBrokerTests : ControllerScene
{
    public HalfDeadBrokerTests()
    {
        Scene.Finalize();
        State.Voters = [1, 2, 3];
        Assert.Empty(Run(2000));
    }

    [Fact]
    public void A_controller_that_hears_no_other_voter_fences_nobody_and_steps_down()
    {
        Beats.Remove(2);
        Beats.Remove(3);

        Assert.Empty(Run(1000));
        Assert.False(State.IsUnfit);
        Assert.Empty(Run(100));
        Assert.True(State.IsUnfit);
        Assert.Empty(Run(30_000));
    }

    [Fact]
    public void A_controller_never_fences_the_second_voter_after_the_first()
    {
        Beats.Remove(2);
        Assert.Equal(["4500 Fence 2. leader 1, isr [1 3]"], Run(4000));
        Assert.False(State.IsUnfit);

        Beats.Remove(3);

        Assert.Empty(Run(30_000));
        Assert.True(State.IsUnfit);
    }

    [Fact]
    public void A_broker_whose_disk_hangs_is_demoted_and_then_fenced_and_returns_after_its_probation()
    {
        Hang(1);

        Assert.Equal(["4000 Demote 1. leader 2, isr [2 3]", "6500 Fence 1. leader 2, isr [2 3]"], Run(10_000));
        Assert.True(State.IsUnfit);

        Beats[1] = beat => beat;
        Assert.Equal(["12000 Unfence 1. leader 2, isr [2 3]", "16950 Promote 1. leader 2, isr [2 3]"], Run(10_000));
        Assert.False(State.IsUnfit);
    }

    [Theory]
    [InlineData(1, 2, 3)]
    [InlineData(2, 3)]
    public void Nobody_is_demoted_or_fenced_when_most_disks_hang(params int[] brokers)
    {
        Array.ForEach(brokers, Hang);

        Assert.Empty(Run(30_000));
        Assert.False(State.IsUnfit);
    }

    [Fact]
    public void A_disk_that_is_slow_again_waits_twice_as_long()
    {
        List<string> transcript = [];

        for (var round = 0; round < 2; round++)
        {
            Beats[3] = beat => beat with { Disk = new DiskDelay(PendingMs: 0, LastSlowMs: 3000, SlowForMs: 3000) };
            transcript.AddRange(Run(10_000));
            Beats[3] = beat => beat;
            transcript.AddRange(Run(20_000));
        }

        Assert.Equal(
            ["2000 Demote 3.", "16950 Promote 3.", "32000 Demote 3.", "51950 Promote 3."],
            transcript.Select(line => line[..(line.IndexOf('.') + 1)])
        );
    }

    [Fact]
    public void A_leader_that_its_followers_cannot_reach_is_replaced_and_gets_nothing_back_meanwhile()
    {
        Beats[2] = Beats[3] = beat => beat with { Unreachable = [1] };

        Assert.Equal(["2000 ReplaceLeaders. leader 2, isr [2 3]"], Run(1000));
        Scene.Apply(Scene.Asking(1, 2, 3));
        Assert.Empty(Run(20_000));

        Beats[2] = Beats[3] = beat => beat;
        Assert.Equal(["23000 Elect preferred in [0]. leader 1, isr [1 2 3]"], Run(5000));
    }

    [Fact]
    public void A_follower_that_reaches_nobody_moves_no_leadership_to_itself_for_ever()
    {
        Beats[3] = beat => beat with { Unreachable = [1, 2] };

        Assert.Equal(["2000 ReplaceLeaders. leader 3, isr [2 3]"], Run(30_000));
    }

    [Fact]
    public void A_leader_that_cannot_open_its_log_gets_nothing_back_even_from_a_minimal_ISR()
    {
        Scene.Fence(3);

        Assert.Equal("leader 2, isr [2], eligible [1]", HandOver());
        Assert.DoesNotContain(Run(20_000), line => line.Contains("Elect", StringComparison.Ordinal));
    }

    [Fact]
    public void A_leader_that_cannot_open_its_log_hands_over_to_an_earlier_replica_but_not_round_and_round()
    {
        Scene.Fence(1);
        Scene.Fence(2);
        Scene.Unfence(2);
        Assert.Equal("leader 3, isr [2 3]", Scene.Apply(Scene.Asking(2, 3)));

        Assert.Equal("leader 2, isr [2], eligible [3]", HandOver());
        Assert.Equal("leader 3, isr [3], eligible [2]", HandOver());
        Assert.Null(HandOver());
    }

    [Fact]
    public void A_demoted_broker_keeps_what_no_other_replica_can_take()
    {
        Scene.Fence(3);

        Assert.Equal("leader 2, isr [1 2]", Scene.Demote(1));
        Assert.Equal("leader 1, isr [1], eligible [2]", Scene.Fence(2));
        Assert.Equal("leader 1, isr [1], eligible [2]", Scene.Demote(1));
        Assert.True(Scene.Image.Brokers[1] is BrokerImage { IsDemoted: true });
    }

    /// <returns>Null if the leader, which cannot open its log, proposes no successor.</returns>
    private string? HandOver() =>
        ReplaceLeaders.OfUnserved(Scene.Image, MetadataScene.Id, Scene.State.Leader) is { } replacement
            ? Scene.Apply(new ReplaceLeaders(Guid.NewGuid(), [replacement]))
            : null;

    private void Hang(int broker)
    {
        var sinceMs = NowMs;
        Beats[broker] = beat => beat with { Disk = new DiskDelay(NowMs - sinceMs, LastSlowMs: 0, NowMs - sinceMs) };
    }
}
