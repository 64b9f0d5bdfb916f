using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;

namespace FlyMQ.Cluster.Tests.Controlling;

public class ControllerStateTests : ControllerScene
{
    [Fact]
    public void A_silent_broker_is_fenced_after_the_session_timeout_and_unfenced_by_its_next_heartbeat()
    {
        Assert.Empty(Run(1000));
        Beats.Remove(1, out var beat);
        Assert.Equal(["3500 Fence 1. leader 2, isr [2 3]"], Run(4000));
        Beats[1] = beat!;
        Assert.Equal(["5000 Unfence 1. leader 2, isr [2 3]"], Run(1000));
    }

    [Fact]
    public void A_closedConnection_fences_after_one_interval_unless_the_broker_has_another()
    {
        Run(1000);
        Beats.Remove(1);
        Beats.Remove(2);

        State.OnClosed(1, Connection, NowMs);
        State.OnClosed(2, new object(), NowMs);

        Assert.Equal(["1500 Fence 1. leader 2, isr [2 3]"], Run(2000));
    }

    [Fact]
    public void Of_two_sessions_that_expire_in_one_tick_the_second_decision_sees_the_first()
    {
        Run(1000);
        Beats.Remove(1);
        Beats.Remove(2);

        Assert.Equal(["3500 Fence 1. leader 2, isr [2 3]", "3500 Fence 2. leader 3, isr [3], eligible [2]"], Run(4000));
    }

    [Fact]
    public void A_new_controller_knows_who_is_gone_and_gives_the_others_a_moment()
    {
        Beats.Remove(1);

        Assert.Empty(Run(5000, isController: false));
        Assert.Equal(["5250 Fence 1. leader 2, isr [2 3]"], Run(1000));
    }

    [Fact]
    public void A_controller_that_has_stood_still_fences_nobody_for_that()
    {
        Run(1000);

        NowMs += 20_100;

        Assert.Empty(Run(5000));
    }

    [Fact]
    public void A_broker_is_unfenced_only_when_its_newest_process_is_ready()
    {
        var former = Scene.EpochOf(1);
        Scene.Apply(Scene.Registration(1));

        Beats[1] = beat => beat with { BrokerEpoch = former };
        Assert.Empty(Run(1000));
        Beats[1] = beat => beat with { Condition = BrokerCondition.Starting };
        Assert.Empty(Run(1000));
        Beats[1] = beat => beat;
        Assert.Equal(["2000 Unfence 1. leader 2, isr [2 3]"], Run(1000));
        Beats[1] = beat => beat with { Condition = BrokerCondition.Failed };
        Assert.Equal(["3000 Fence 1. leader 2, isr [2 3]"], Run(1000));
    }

    [Fact]
    public void A_broker_that_shuts_down_stays_fenced()
    {
        Scene.Apply(
            new ChangeBrokerState(Guid.NewGuid(), 1, Scene.EpochOf(1), Fenced: true, InControlledShutdown: true)
        );

        Assert.Empty(Run(5000));
    }

    [Fact]
    public void A_broker_whose_image_stands_still_is_fenced()
    {
        Beats[1] = beat => beat with { ImageVersion = 1 };

        Assert.Equal(["12050 Fence 1. leader 2, isr [2 3]"], Run(20_000));
        Assert.True(State.HaveAllApplied(Scene.Image));
    }

    [Fact]
    public void The_preferred_replica_leads_again_when_it_has_been_ready_for_a_while()
    {
        Scene.Fence(1);
        Scene.Unfence(1);
        Scene.Apply(Scene.Asking(1, 2, 3));

        Beats[1] = beat => beat with { Condition = BrokerCondition.DiskFull };
        Assert.Empty(Run(10_000));
        Beats[1] = beat => beat;
        Assert.Equal(["15000 Elect preferred in [0]. leader 1, isr [1 2 3]"], Run(10_000));
    }

    [Fact]
    public void An_unclean_election_is_held_only_where_the_topic_allows_it()
    {
        Scene.Fence(3);
        Scene.Fence(2);
        Scene.Fence(1);
        Beats.Remove(1);
        Beats.Remove(2);

        Assert.Equal(["0 Unfence 3. leader none, isr [1], eligible [2]"], Run(5000));
        Scene.Set(ConfigResource.Topic("orders"), "unclean.leader.election.enable", "true");
        Assert.Equal(["5050 Elect any in [0]. leader 3, isr [3]"], Run(5000));
    }
}
