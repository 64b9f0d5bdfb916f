using System.Collections.Immutable;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Protocol;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Replicas that move, and their throttles.</summary>
public sealed class MoveScenarios : Scenario
{
    [Fact]
    public void Five_batches_that_are_sent_again_after_a_move_keep_their_offsets()
    {
        var first = Begin();
        Move(1);
        var sent = Enumerable.Range(0, 5).Select(i => Commit(A, Ledger.Make(100, 0, 3 * i, i, 3, acks: -1))).ToList();

        Move(2, 3);
        Until(() => Of(B).View.IsLeader);
        var again = sent.ConvertAll(write => Commit(B, write.Batch));

        Assert.Equal(sent.Select(w => w.Outcome.BaseOffset), again.Select(w => w.Outcome.BaseOffset));
        Finish([first, .. sent]);
    }

    [Fact]
    public void An_only_replica_takes_writes_while_it_grows_and_needs_two_afterwards()
    {
        var first = Begin();
        Move(1);
        A.Kill();
        Restart(A);
        Unfence(A);
        Assert.False(Of(A).IsReplicated);
        HoldFetchesOf(B, C);

        Move(1, 2, 3);
        var meanwhile = Commit(A);
        Cluster.Network.MendAll();
        Until(() => !State.IsMoving);
        Fence(B);
        Fence(C);

        Assert.Equal(ErrorCode.NotEnoughReplicas, AnswerTo(Send(A)));
        Finish(first, meanwhile);
    }

    [Theory]
    [InlineData("leader", "0:1")]
    [InlineData("follower", "0:2,0:3")]
    [InlineData("follower", "*")]
    public void A_throttle_paces_a_new_replica_and_never_one_in_sync(string side, string replicas)
    {
        var first = Begin();
        Move(1, 2);
        Cluster.Throttle(side, 0, replicas);
        Cluster.ReadBytes = 300;
        Move(1, 2, 3);
        var writes = Enumerable.Range(0, 100).Select(_ => Commit(A)).ToList();
        Assert.Equal(0, Of(C).View.EndOffset.Value);

        var beganMs = World.NowMs;
        Cluster.Throttle(side, writes.Sum(write => write.Batch.Bytes.Length) / 10, replicas);
        Until(() => !State.IsMoving);

        Assert.InRange(World.NowMs - beganMs, 9000, 11_000);
        Finish([first, .. writes]);
    }

    [Theory]
    [InlineData("leader", "0:3,1:1")]
    [InlineData("follower", "0:1,1:3")]
    public void A_throttle_spares_replicas_that_it_does_not_name(string side, string replicas)
    {
        var first = Begin();
        Move(1, 2);
        Cluster.Throttle(side, 0, replicas);
        Move(1, 2, 3);
        Finish(first);
    }

    private void Move(params ImmutableArray<int> target)
    {
        Assert.Equal(ErrorCode.None, Cluster.Move(0, target));
        Until(() => Cluster.Processes.TrueForAll(p => p.Local.IsIdle && p.Local.Version == Quorum.Image.Version));
    }
}
