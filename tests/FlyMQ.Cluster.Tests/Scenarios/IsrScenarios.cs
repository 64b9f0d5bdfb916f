using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Changes of the ISR that are on their way, and leaders that are new.</summary>
public sealed class IsrScenarios : Scenario
{
    [Theory]
    [InlineData("restarted", ErrorCode.IneligibleReplica)]
    [InlineData("fenced", ErrorCode.IneligibleReplica)]
    [InlineData("shutting down", ErrorCode.IneligibleReplica)]
    // The loss of its log has raised the partition epoch.
    [InlineData("wiped", ErrorCode.InvalidUpdateVersion)]
    public void A_late_request_does_not_add_a_replica_that_has_changed_since_its_fetch(string change, ErrorCode error)
    {
        var first = Begin();
        Fence(B);
        var proposal = HoldProposalOf(A, () => Unfence(B));
        HoldFetchesOf(B);
        if (change is "fenced" or "shutting down")
        {
            SetState(B, fenced: change == "fenced", inControlledShutdown: change != "fenced");
        }
        else
        {
            B.Kill();
            if (change == "wiped")
            {
                B.Wipe();
            }

            Restart(B);
            Unfence(B);
        }

        Quorum.HoldsProposalsOf.Clear();
        World.Run(2000);

        Assert.Equal(error, proposal.Result!.Items.Single().Error);
        Assert.Equal([1, 3], State.Isr.Order());
        // The leader no longer waits for the replica that it had proposed.
        var second = Commit(A);
        B.Kill();
        Finish(first, second);
    }

    [Fact]
    public void A_late_fetch_of_the_last_process_does_not_add_a_replica_that_has_reported_its_log_lost()
    {
        var first = Begin();
        HoldFetchesOf(B);
        B.LosePower();
        B.RemoveLog(0);
        B.Start();
        Until(() => !State.Incomplete.IsEmpty);
        Quorum.HoldsProposalsOf.Add(B.Id);
        Until(() => Of(A).Replicas.InSync == 2);

        ReleaseFetchesOf(B);
        World.Run(1000);

        Assert.Equal("leader 1, isr [1 3], incomplete [2]", Roles);
        Finish(first);
    }

    [Fact]
    public void The_high_watermark_waits_for_a_replica_from_its_proposal_on()
    {
        var first = Begin();
        Fence(C);
        HoldProposalOf(A, () => Unfence(C));
        Quorum.HoldsImagesOf.Add(A.Id);
        Quorum.HoldsProposalsOf.Clear();
        Until(() => State.Isr.Length == 3);
        HoldFetchesOf(C);

        var second = Send(A);
        World.Run(5000);
        Assert.Equal((EndOf(second), EndOf(first)), (Of(B).Log.FlushedOffset, Of(A).View.HighWatermark));
        Fence(B);
        Fence(A);

        Assert.Equal("leader 3, isr [3], eligible [1]", Roles);
        Finish(first);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, AnswerTo(second));
    }

    [Fact]
    public void The_high_watermark_waits_for_a_replica_until_its_removal_is_committed()
    {
        var first = Begin(new ClusterSettings { MaxLagMs = 1000 });
        HoldFetchesOf(C);
        var second = Send(A);
        HoldProposalOf(A, () => { });

        World.Run(5000);
        Assert.Null(second.Error);
        Quorum.HoldsProposalsOf.Clear();

        Assert.Equal(ErrorCode.None, AnswerTo(second));
        Assert.Equal("leader 1, isr [1 2]", Roles);
        Finish(first, second);
    }

    [Fact]
    public void A_replica_at_a_new_leaders_high_watermark_does_not_join_before_it_has_reached_the_epochs_start()
    {
        var (first, second) = ElectLeaderWhoseWatermarkLags();
        var isHeld = HoldAnswers(C, answer => answer.Length > 0);

        ReleaseFetchesOf(C);
        Until(isHeld);
        World.Run(3000);

        Assert.Equal(Of(B).View.HighWatermark, Of(C).Log.FlushedOffset);
        Assert.DoesNotContain(Quorum.Proposals, proposal => proposal.Command is AlterPartition);
        B.Kill();
        Fence(B);
        Assert.Equal("leader none, isr [2], eligible [1]", Roles);
        Finish(first, second);
    }

    [Fact]
    public void A_new_leader_tells_no_smaller_latest_offset_and_refuses_other_epochs()
    {
        var (first, second) = ElectLeaderWhoseWatermarkLags();
        var epoch = State.LeaderEpoch;

        Assert.Equal(ErrorCode.OffsetNotAvailable, Latest(B, epoch).Error);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, ErrorOfRead(B, epoch.Value - 1));
        Assert.Equal(ErrorCode.UnknownLeaderEpoch, ErrorOfRead(B, epoch.Value + 1));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ErrorOfRead(C, epoch.Value));

        Finish(first, second);
        Assert.Equal((ErrorCode.None, EndOf(second)), (Latest(B, epoch).Error, Latest(B, epoch).Offset));
    }

    [Fact]
    public void Of_two_brokers_that_fall_silent_together_neither_leads_afterwards()
    {
        var first = Begin();
        Cluster.RunsController = true;

        A.LosePower();
        B.LosePower();
        Until(() => Of(C).View.IsLeader);

        Assert.Equal("leader 3, isr [3], eligible [2]", Roles);
        Finish(first);
    }

    private static OffsetLookup Latest(Node node, LeaderEpoch epoch) =>
        Of(node).ListOffset(ListOffsetsTimestamp.Latest, readCommitted: false, epoch);

    private static ErrorCode ErrorOfRead(Node node, int epoch) =>
        Of(node)
            .Read(new PartitionReadRequest(Offset.Zero, 1, true, false, new LeaderEpoch(epoch), LeaderEpoch.None))
            .Error;

    // B leads alone, and has not learned that the second batch is committed. C is active and lacks that batch.
    private (ProduceRequest First, ProduceRequest Second) ElectLeaderWhoseWatermarkLags()
    {
        var first = Begin();
        Fence(C);
        HoldFetchesOf(C);
        var second = Commit(A);
        A.Kill();
        Unfence(C);
        Fence(A);
        Assert.Equal((EndOf(first), EndOf(second)), (Of(B).View.HighWatermark, Of(B).View.EpochStartOffset));
        return (first, second);
    }
}
