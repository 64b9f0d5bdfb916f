using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Processes and machines that end between a write and its flush.</summary>
public sealed class PowerScenarios : Scenario
{
    [Fact]
    public void A_follower_drops_the_tail_that_its_leader_has_lost_with_its_power()
    {
        var first = Begin();
        Cluster.SetMinInSync(ConfigResource.AllBrokers, 1);
        Fence(C);
        Fence(B);
        A.HoldsFlushes = true;
        var unflushed = Send(A, NewBatch(acks: 1));
        Until(() => Of(B).Log.FlushedOffset == EndOf(unflushed));
        HoldFetchesOf(B, C);

        A.LosePower();
        A.HoldsFlushes = false;
        Restart(A);
        Unfence(A);
        var other = Write(A);

        Assert.Equal(EndOf(unflushed), EndOf(other));
        Assert.True(other.Outcome.LeaderEpoch > unflushed.Outcome.LeaderEpoch);
        Assert.Null(unflushed.Error);
        Finish(first, other);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_follower_that_was_killed_inside_a_flush_reports_only_what_outlasts_a_power_loss(int seed)
    {
        Create(seed: seed);
        Cluster.Recover();
        (Cluster.RunsController, Cluster.DownMs) = (false, null);
        Fence(C);
        HoldFetchesOf(C);
        B.CrashAfter(0, losesPower: false);
        var write = Send(A);
        Until(() => !B.IsRunning);

        Restart(B);
        Unfence(B);
        Until(() => Of(A).View.HighWatermark == EndOf(write));
        B.LosePower();
        HoldFetchesOf(B);
        Restart(B);

        Assert.Equal(EndOf(write), Of(B).View.EndOffset);
        A.Kill();
        A.Wipe();
        Finish(write);
    }

    [Fact]
    public void A_follower_that_restarts_before_it_learns_the_high_watermark_keeps_the_record()
    {
        var first = Begin();
        Fence(C);
        HoldFetchesOf(C);
        var second = Commit(A);
        Assert.Equal(EndOf(first), Of(B).View.HighWatermark);

        B.LosePower();
        A.Kill();
        Restart(B);
        Unfence(B);
        Fence(A);

        Assert.Equal("leader none, isr [1], eligible [2], unverified [2]", Roles);
        Assert.Equal(EndOf(second), Of(B).View.EndOffset);
        Finish(first, second);
    }

    [Fact]
    public void A_replica_reports_its_log_only_when_it_has_flushed_what_it_has_copied()
    {
        var first = Begin();
        Fence(C);
        HoldFetchesOf(C);
        B.LosePower();
        B.HoldsFlushes = true;
        Restart(B);
        var copied = Write(A);
        Until(() => Of(B).View.EndOffset == EndOf(copied));

        A.LosePower();
        Restart(A);
        World.Run(2000);
        Assert.Null(State.UnverifiedOrNull(B.Id)!.Log);

        B.HoldsFlushes = false;
        Until(() => State.UnverifiedOrNull(B.Id)!.Log?.End == EndOf(copied));
        Finish(first, copied);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(12)]
    [InlineData(25)]
    [InlineData(400)]
    [InlineData(3000)]
    public void The_topic_and_all_acknowledged_records_outlast_a_power_loss_of_all_nodes(int msAfterCreation)
    {
        Create(new ClusterSettings { CheckpointShare = 0.3 }, seed: msAfterCreation);
        Cluster.Producers.AddRange(Enumerable.Range(1, 8).Select(id => new Producer(Cluster, Ledger, id, acks: -1)));
        World.Run(msAfterCreation);
        var committed = Ledger.Committed.ToList();

        Array.ForEach(Cluster.Nodes, node => node.LosePower());
        Array.ForEach(Cluster.Nodes, node => node.Start());
        World.Run(3000);
        Cluster.Recover();

        Assert.Equal(committed, Ledger.Committed.Take(committed.Count));
        Assert.NotEmpty(Ledger.Committed.Skip(committed.Count));
        Assert.Equal(0, World[Happening.Discard]);
    }
}
