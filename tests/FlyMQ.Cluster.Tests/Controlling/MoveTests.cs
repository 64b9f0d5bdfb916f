using FlyMQ.Metadata.Commands;

namespace FlyMQ.Cluster.Tests.Controlling;

/// <summary>One partition on brokers 1, 2 and 3 of five, with two in sync.</summary>
public sealed class MoveTests
{
    private readonly MetadataScene _scene = new();

    public MoveTests()
    {
        _scene.Apply(_scene.Registration(4) with { StartFenced = false });
        _scene.Apply(_scene.Registration(5) with { StartFenced = false });
    }

    [Fact]
    public void A_dead_target_holds_the_move_up_and_a_cancellation_restores_the_order()
    {
        _scene.Fence(5);
        Assert.Equal("leader 1, isr [1 2 3], incomplete [4 5], adding [4 5], removing [1 2]", _scene.Move(5, 4, 3));
        Assert.False(_scene.State.IsUnderReplicated);
        Assert.Equal("leader 1, isr [1 2 3 4], incomplete [5], adding [4 5], removing [1 2]", Isr(1, 2, 3, 4));

        Assert.Equal("leader 1, isr [1 2 3]", _scene.Move());
        Assert.Equal<int>([1, 2, 3], _scene.State.Replicas);
        Assert.Equal("NoReassignmentInProgress: leader 1, isr [1 2 3]", _scene.Move());
    }

    [Fact]
    public void A_dead_replica_that_stays_blocks_no_move()
    {
        _scene.Fence(2);
        _scene.Move(4, 2, 3);
        Assert.Equal("leader 4, isr [3 4]", Isr(1, 3, 4));
    }

    [Fact]
    public void A_lower_replication_factor_waits_for_the_replicas_that_stay()
    {
        _scene.Fence(2);
        Assert.Equal("leader 1, isr [1 3], removing [3]", _scene.Move(1, 2));
        Assert.Equal("leader 1, isr [1], eligible [3], removing [3]", _scene.Fence(3));
        _scene.Unfence(2);
        Assert.Equal("leader 1, isr [1 2]", Isr(1, 2));
    }

    [Fact]
    public void A_move_without_a_leader_completes_when_one_returns()
    {
        Array.ForEach([3, 2, 1], broker => _scene.Fence(broker));
        Assert.Equal("leader none, isr [1], eligible [2], removing [2 3]", _scene.Move(1));
        Assert.Equal("leader 1, isr [1]", _scene.Unfence(1));
    }

    [Fact]
    public void Neither_a_cancellation_nor_a_new_target_drops_the_only_replica_in_sync()
    {
        _scene.Move(4, 5);
        Isr(1, 2, 3, 4);
        Array.ForEach([3, 2, 1], broker => _scene.Fence(broker));

        Assert.StartsWith("InvalidReplicaAssignment: leader 4, isr [4],", _scene.Move(), StringComparison.Ordinal);
        Assert.Equal("leader 4, isr [4], eligible [1], adding [4], removing [3 4]", _scene.Move(1, 2));
        Array.ForEach([1, 2], broker => _scene.Unfence(broker));
        Assert.Equal("leader 1, isr [1 2]", Isr(4, 1, 2));
    }

    [Fact]
    public void A_request_for_a_replica_that_has_left_and_come_back_is_refused()
    {
        _scene.Move(1, 2, 4);
        var late = _scene.Asking(1, 2, 3, 4);
        _scene.Move();
        var roles = _scene.Move(1, 2, 4);

        Assert.Equal($"FencedLeaderEpoch: {roles}", _scene.Apply(late));
    }

    [Fact]
    public void An_unclean_election_takes_no_replica_that_is_still_being_copied()
    {
        _scene.Move(4, 2, 3);
        Array.ForEach([3, 2, 1], broker => _scene.Fence(broker));
        _scene.Unfence(3);
        _scene.Elect(unclean: true);

        Assert.Equal(3, _scene.State.Leader);
    }

    [Fact]
    public void A_new_order_changes_only_the_preferred_leader()
    {
        Assert.Equal("leader 1, isr [1 2 3]", _scene.Move(3, 1, 2));
        Assert.Equal(0, _scene.State.LeaderEpoch.Value);
        Assert.Equal("leader 3, isr [1 2 3]", _scene.Elect(unclean: false));
    }

    [Theory]
    [InlineData("InvalidReplicaAssignment", new int[0])]
    [InlineData("InvalidReplicaAssignment", new[] { 1, 2, 2 })]
    [InlineData("InvalidReplicaAssignment", new[] { 1, 2, 9 })]
    [InlineData("InvalidReplicationFactor", new[] { 1, 2 })]
    public void A_bad_target_changes_nothing(string error, int[] target)
    {
        var command = new ReassignPartitions(Guid.NewGuid(), false, [new(MetadataScene.Id, [.. target])]);
        Assert.Equal($"{error}: leader 1, isr [1 2 3]", _scene.Apply(command));
    }

    private string Isr(params int[] isr) => _scene.Apply(_scene.Asking([.. isr]));
}
