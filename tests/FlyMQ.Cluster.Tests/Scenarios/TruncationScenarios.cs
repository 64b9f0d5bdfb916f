using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Logs that have parted.</summary>
public sealed class TruncationScenarios : Scenario
{
    [Fact]
    public void Truncation_repeats_back_to_a_common_epoch_after_leaders_have_alternated()
    {
        var first = Begin();
        Fence(C);
        HoldFetchesOf(A, B, C);
        Write(A);
        Fence(A);
        var second = Write(B);
        Unfence(A);
        Fence(B);
        Write(A);
        Unfence(B);
        Fence(A);
        var third = Write(B);

        Finish(first, second, third);

        Assert.Equal(2, World[Happening.Truncation]);
    }

    [Fact]
    public void Records_of_a_former_leader_that_arrive_late_are_not_appended()
    {
        var first = Begin();
        HoldFetchesOf(B);
        var isHeld = HoldAnswers(C, answer => answer.Length > 0);
        Write(A);
        Until(isHeld);
        Fence(A);

        ReleaseAnswers();
        World.Run(1000);

        Assert.Equal(EndOf(first), Of(C).View.EndOffset);
        Finish(first);
        Assert.Equal(1, World[Happening.Truncation]);
    }

    [Fact]
    public void A_diverging_epoch_of_a_former_leader_that_arrives_late_cuts_nothing()
    {
        var first = Begin();
        Fence(C);
        HoldFetchesOf(B, C);
        var second = Write(A);
        var isHeld = HoldAnswers(A, answer => answer.Kind == ReplicaAnswerKind.Diverging);
        Fence(A);
        Until(isHeld);
        Unfence(A);
        Fence(B);
        var third = Write(A);

        ReleaseAnswers();

        Finish(first, second, third);
        Assert.Equal(0, World[Happening.Truncation]);
    }

    [Fact]
    public void The_fetch_of_a_deposed_leader_with_a_longer_log_raises_no_high_watermark()
    {
        var first = Begin();
        Fence(A);
        Unfence(A);
        Until(() => State.Isr.Length == 3);
        HoldFetchesOf(A, C);
        Write(B);
        Write(B);
        var isHeld = HoldAnswers(B, answer => answer.Kind == ReplicaAnswerKind.Diverging);
        Elect();
        var second = Send(A);

        ReleaseFetchesOf(C);
        Until(() => isHeld() && Of(C).Log.FlushedOffset == EndOf(second));
        World.Run(1000);

        Assert.Equal("leader 1, isr [1 2 3]", Roles);
        Assert.All(Cluster.Nodes, node => Assert.Equal(EndOf(first), Of(node).View.HighWatermark));
        Assert.Null(second.Error);
        Finish(first, second);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void Records_that_take_the_offsets_of_truncated_ones_wait_for_a_flush_of_their_own(short acks)
    {
        var first = Begin();
        HoldFetchesOf(B, C);
        Write(A);
        Write(A);
        Fence(A);
        Unfence(A);
        Cluster.Network.MendAll();
        Until(() => State.Isr.Length == 3);
        Elect();

        A.HoldsFlushes = true;
        var second = Send(A, NewBatch(acks));
        World.Run(1000);

        Assert.Equal((EndOf(second), EndOf(second)), (Of(B).Log.FlushedOffset, Of(C).Log.FlushedOffset));
        Assert.Equal(EndOf(first), Of(A).View.HighWatermark);
        Assert.Null(second.Error);
        Finish(first, second);
        Assert.Equal(ErrorCode.None, AnswerTo(second));
    }
}
