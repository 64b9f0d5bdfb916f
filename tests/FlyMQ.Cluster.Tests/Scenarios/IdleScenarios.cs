using FlyMQ.Cluster.Tests.Model;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>The upkeep passes over a partition at rest, and must not miss what happens to it afterwards.</summary>
public sealed class IdleScenarios : Scenario
{
    private const int MaxLagMs = 4000;

    private static ClusterSettings Settings => new() { MaxLagMs = MaxLagMs };

    [Fact]
    public void A_partition_is_due_for_upkeep_only_after_something_has_happened()
    {
        Begin(Settings);
        Rest();
        Assert.All(Cluster.Nodes, node => Assert.Empty(node.Process.Local.Partitions.TakeDueForUpkeep()));

        Send(A);
        Send(A);

        Assert.Same(Of(A), Assert.Single(A.Process.Local.Partitions.TakeDueForUpkeep()));
    }

    [Fact]
    public void The_lag_of_a_silent_follower_begins_with_the_first_record_after_a_rest()
    {
        var first = Begin(Settings);
        HoldFetchesOf(B);
        Rest();

        var second = Send(A);

        Assert.All(Of(A).FollowerLags(), lag => Assert.Equal(0, lag.Milliseconds));
        World.Run(MaxLagMs / 2);
        Assert.Equal([1, 2, 3], State.Isr.Order());
        Until(() => !State.Isr.Contains(B.Id));
        Rest();
        ReleaseFetchesOf(B);
        Until(() => State.Isr.Contains(B.Id));
        Finish(first, second);
    }

    [Fact]
    public void A_follower_whose_log_is_damaged_at_rest_leaves_the_ISR()
    {
        var first = Begin(Settings);
        HoldFetchesOf(B);
        Rest();

        B.Process.Enter(() => Of(B).Log.Fence("A segment is damaged."));
        World.Run(2000);

        Assert.Equal([1, 3], State.Isr.Order());
        Finish(first);
    }

    private void Rest() => World.Run(2 * MaxLagMs);
}
