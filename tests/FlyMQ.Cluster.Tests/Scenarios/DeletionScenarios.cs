using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Logs whose start rises.</summary>
public sealed class DeletionScenarios : Scenario
{
    [Fact]
    public void A_follower_behind_a_start_inside_a_batch_begins_again_with_that_batch()
    {
        var first = Begin();
        Fence(C);
        HoldFetchesOf(C);
        ProduceRequest[] later = [Commit(A), Commit(A, NewBatch(records: 4)), Commit(A)];
        var start = EndOf(later[1]) - 2;
        Assert.Equal(ErrorCode.None, Delete(A, start));

        Finish([first, .. later]);

        Assert.All(Cluster.Nodes, node => Assert.Equal(start, Of(node).View.LogStartOffset));
        Assert.Equal((1, 1), (World[Happening.Discard], World[Happening.RestartInsideBatch]));
    }

    [Fact]
    public void A_deletion_is_not_answered_while_an_eligible_replica_could_bring_the_records_back()
    {
        var first = Begin();
        Fence(C);
        Fence(B);
        HoldFetchesOf(B, C);

        Assert.Equal(ErrorCode.RequestTimedOut, Delete(A, EndOf(first)));
        ReleaseFetchesOf(B);
        Assert.Equal(ErrorCode.None, Delete(A, EndOf(first)));

        Assert.Equal(EndOf(first), Of(B).View.LogStartOffset);
        Finish(first);
    }

    [Fact]
    public void A_follower_that_has_parted_below_its_leaders_start_takes_no_lost_batch_for_a_stored_one()
    {
        var first = Begin();
        HoldFetchesOf(A, B, C);
        var lost = Write(A);
        Fence(A);
        ReleaseFetchesOf(C);
        ProduceRequest[] later = [Commit(B), Commit(B)];
        Assert.Equal(ErrorCode.None, Delete(B, EndOf(later[0])));
        B.Process.Enter(B.Process.Logs.Store.CheckpointOnce);

        Unfence(A);
        Cluster.Network.MendAll();
        Until(() => State.Isr.Length == 3);
        Elect();

        Finish([first, .. later, Commit(A, lost.Batch)]);
    }

    private ErrorCode Delete(Node node, Offset before)
    {
        ErrorCode? answer = null;
        node.Process.Start(Readers.Delete(node.Process, Ledger, before, error => answer = error));
        Until(() => answer is not null);
        return answer!.Value;
    }
}
