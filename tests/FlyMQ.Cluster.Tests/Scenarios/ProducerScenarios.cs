using System.Buffers;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Partitions;
using FlyMQ.Protocol;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Answers and retries across a change of leader.</summary>
public sealed class ProducerScenarios : Scenario
{
    [Theory]
    [InlineData("is killed")]
    [InlineData("stops")]
    [InlineData("loses power with the next one")]
    public void Five_batches_that_are_sent_again_to_the_next_leader_keep_their_offsets(string leader)
    {
        var first = Begin();
        var sent = Enumerable
            .Range(0, 5)
            .Select(i => Send(A, Ledger.Make(100, 0, 3 * i, i, records: 3, acks: -1)))
            .ToList();
        Assert.All(sent, write => Assert.Equal(ErrorCode.None, AnswerTo(write)));

        Cluster.RunsController = true;
        (leader == "stops" ? A.Process.Stop : (Action)A.Kill)();
        if (leader == "loses power with the next one")
        {
            Array.ForEach([B, C], node => node.LosePower());
            Array.ForEach([B, C], node => node.Start());
        }

        Until(() => State is { Leader: > 1, Isr.Length: 2 });
        World.Run(500);
        var next = Cluster.LeaderOf(Ledger);
        var again = sent.ConvertAll(write => Commit(next, write.Batch));
        var sixth = Commit(next, Ledger.Make(100, 0, 15, 5, records: 1, acks: -1));

        Assert.Equal(sent.Select(w => w.Outcome.BaseOffset), again.Select(w => w.Outcome.BaseOffset));
        Finish([first, .. sent, sixth]);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(5000, false)]
    [InlineData(5000, true)]
    public void A_write_whose_offset_another_record_has_taken_is_never_acknowledged(int waitsAfterMs, bool leadsAgain)
    {
        var first = Begin();
        HoldFetchesOf(B, C);
        var lost = Send(A, waitsAfterMs: waitsAfterMs);
        Fence(A);
        Unfence(A);
        Cluster.Network.MendAll();
        ProduceRequest[] others = [Commit(B), Commit(B)];
        Until(() => State.Isr.Length == 3 && Of(A).View.HighWatermark >= EndOf(lost));
        if (leadsAgain)
        {
            Elect();
        }

        Assert.Equal(waitsAfterMs > 0, lost.Error is null);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, AnswerTo(lost));
        Finish([first, .. others]);
    }

    [Fact]
    public void A_writer_of_an_earlier_leadership_gets_no_answer_and_no_append_after_the_node_leads_again()
    {
        var first = Begin();
        HoldFetchesOf(B, C);
        var pending = Send(A);
        Fence(A);
        Unfence(A);
        Cluster.Network.MendAll();
        Until(() => State.Isr.Length == 3);
        Elect();
        var (second, former) = (Commit(A), pending.Outcome.LeaderEpoch);

        var options = new AppendOptions(-1, Origin: AppendOrigin.Coordinator, Epoch: former);
        var append = Of(A).Append(new ReadOnlySequence<byte>(NewBatch().Bytes), options);
        var wait = Of(A).WaitForAsync(EndOf(pending), former, 1000, CancellationToken.None).Done();

        Assert.Equal(EndOf(pending), EndOf(second));
        Assert.All([pending.Error, append.Error, wait], error => Assert.Equal(ErrorCode.NotLeaderOrFollower, error));
        Finish(first, second);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_producers_second_batch_does_not_overtake_a_first_that_was_refused_or_cut(bool wasAppended)
    {
        var first = Begin();
        var (one, two) = (
            Ledger.Make(100, 0, 0, 0, records: 1, acks: -1),
            Ledger.Make(100, 0, 1, 1, records: 1, acks: -1)
        );
        HoldFetchesOf(A, B, C);
        Write(A);
        var attempt = wasAppended ? Send(A, one) : null;
        Fence(A);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, AnswerTo(attempt ?? Send(A, one)));
        Unfence(A);
        Cluster.Network.MendAll();
        Until(() => State.Isr.Length == 3);
        Elect();

        // It was in flight on the same connection all the while.
        Assert.True(AnswerTo(Send(A, two)).IsRetriable());

        Finish(first, Commit(A, one), Commit(A, two));
    }
}
