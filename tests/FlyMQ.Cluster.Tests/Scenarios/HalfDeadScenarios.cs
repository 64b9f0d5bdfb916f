using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata;
using FlyMQ.Protocol;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>A node that runs, but cannot do all of its work.</summary>
public sealed class HalfDeadScenarios : Scenario
{
    private static readonly ClusterSettings Watchful = new() { StepsAside = true };

    public static MatrixTheoryData<SingleFault, bool> Faults => new(Enum.GetValues<SingleFault>(), [false, true]);

    [Theory]
    [MemberData(nameof(Faults))]
    public void Records_flow_again_soon_after_any_fault_of_one_node(SingleFault fault, bool hitsController)
    {
        Create(Watchful with { Partitions = 3 });
        Cluster.Producers.AddRange(Cluster.Ledgers.Select(l => new Producer(Cluster, l, 10 + l.Partition, acks: -1)));
        Cluster.Recover();
        var (controller, other) = (Quorum.Leader!, Cluster.Nodes.First(node => node != Quorum.Leader));

        new ProgressCheck(Cluster).Run(fault, hitsController ? controller : other, hitsController ? other : controller);

        Cluster.Recover();
    }

    [Fact]
    public void A_slow_follower_leaves_the_ISR_and_stays_out_although_it_catches_up_at_each_flush()
    {
        Begin(Watchful);
        Cluster.Producers.Add(new Producer(Cluster, Ledger, id: 100, acks: -1));
        C.ExtraFlushMs = 3000;
        Until(() => Roles == "leader 1, isr [1 2]");
        var epoch = State.PartitionEpoch;

        World.Run(30_000);
        Assert.Equal(epoch, State.PartitionEpoch);

        C.ExtraFlushMs = 0;
        Until(() => Roles == "leader 1, isr [1 2 3]");
        World.Run(10_000);
        Assert.Equal(epoch + 1, State.PartitionEpoch);
    }

    [Fact]
    public void A_slow_follower_stays_in_the_ISR_when_the_minimum_needs_it()
    {
        var first = Begin(Watchful);
        Cluster.SetMinInSync(ConfigResource.AllBrokers, 3);
        World.Run(100);
        C.ExtraFlushMs = 3000;

        ProduceRequest[] written = [first, Commit(A), Commit(A), Commit(A)];

        Assert.Equal("leader 1, isr [1 2 3]", Roles);
        Finish(written);
    }

    [Fact]
    public void A_leader_that_is_cut_off_refuses_records_after_a_session_and_resumes_when_it_is_heard()
    {
        var first = Begin(Watchful);
        Quorum.NeedsMajority = true;
        foreach (var other in (Node[])[B, C])
        {
            Cluster.Network.Cut(A.Id, other.Id);
            Cluster.Network.Cut(other.Id, A.Id);
        }

        var waiting = Send(A);
        World.Run(2 * Watchful.Controller.SessionTimeoutMs);

        Assert.Equal(ErrorCode.NotLeaderOrFollower, waiting.Error);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, AnswerTo(Send(A, NewBatch(acks: 1))));
        Cluster.Network.MendAll();
        Until(() => !Of(A).Leader!.IsSuspended);
        Finish(first, waiting, Commit(A));
    }

    [Fact]
    public void Replicas_that_hear_each_other_go_on_without_a_quorum()
    {
        var first = Begin(Watchful);
        Quorum.NeedsMajority = true;
        foreach (var (from, to) in Cluster.Nodes.SelectMany(_ => Cluster.Nodes, (from, to) => (from.Id, to.Id)))
        {
            Cluster.Network.Cut(from, to, Traffic.All & ~(Traffic.Fetch | Traffic.FetchAnswer));
        }

        World.Run(5 * Watchful.Controller.SessionTimeoutMs);

        Assert.True(A.Process.Control.Condition.HasLostContact);
        Finish(first, Commit(A));
    }

    [Fact]
    public void A_leader_that_stops_hands_over_only_when_a_follower_has_what_it_has_acknowledged()
    {
        var first = Begin(Watchful);
        HoldFetchesOf(B, C);
        var acknowledged = Write(A);

        A.Process.Stop();
        World.Run(300);
        var late = Send(A, NewBatch(acks: 1));
        World.Run(300);
        Assert.Equal((A.Id, null), (State.Leader, late.Error));
        ReleaseFetchesOf(B);
        ReleaseFetchesOf(C);
        Until(() => !A.IsRunning);

        Assert.Equal(B.Id, State.Leader);
        Finish(first, acknowledged, late);
    }
}
