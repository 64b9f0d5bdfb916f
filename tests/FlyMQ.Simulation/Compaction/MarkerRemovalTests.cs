using FlyMQ.Records;
using FlyMQ.Storage;
using static FlyMQ.Simulation.Compaction.CompactedLog;

namespace FlyMQ.Simulation.Compaction;

/// <summary>Commit markers among replicas that remove a transaction's records at different times.</summary>
public sealed class MarkerRemovalTests
{
    private static readonly LogConfig NotCompacted = Eager with { Compaction = null, Delete = true, RetentionMs = -1 };

    private readonly Replica _a = new(1) { UncleanEpoch = LeaderEpoch.None };
    private readonly Replica _b = new(2) { UncleanEpoch = LeaderEpoch.None };
    private readonly Replica _c = new(3) { UncleanEpoch = LeaderEpoch.None };

    private Replica[] All => [_a, _b, _c];

    private byte[] InTransaction => Entry.Batch("x=1", _a.Log.NowMs, producer: 7, sequence: 0, inTransaction: true);

    [Fact]
    public void A_replica_that_copies_a_record_from_one_leader_needs_no_marker_from_the_next()
    {
        CommitOnAll();
        CleanForDays(All, days: 1);
        _a.Produce("x=2");
        Roll();
        CleanForDays([_b], days: 4);
        Assert.Equal(("x=1 Commit y=0 z=0 x=2 z=0", "y=0 z=0 x=2 z=0"), (_a.Log.Text, _b.Log.Text));

        var replaced = new Replica(3);
        replaced.Assign(leader: 1, epoch: 1, 1, 2);
        var first = Entry.HeadersOf(_a.Log.Log)[0].SizeInBytes;
        replaced.Receive(Entry.BatchesOf(_a.Log.Log)[..first]);
        Replica.Elect(leader: 2, epoch: 3, _a, _b);
        replaced.Assign(leader: 2, epoch: 3, 1, 2);
        replaced.Fetch(_b);
        Replica.Elect(leader: 3, epoch: 4, replaced);

        Assert.Equal(("x=1 y=0 z=0 x=2 z=0", 6), (replaced.Log.Text, replaced.Partition.View.LastStableOffset.Value));
    }

    [Theory, InlineData(0), InlineData(2)]
    public void Commit_markers_stay_until_a_log_that_an_earlier_release_has_cleaned_is_plain(int earlier)
    {
        CommitOnAll();
        var old = All[earlier];
        var cleaner = ((PartitionLog)old.Log.Log).State.Cleaner;
        cleaner.Progress = cleaner.Progress with { CleanUpTo = new Offset(3), IsPlain = false };

        Assert.All(CleanForDays([.. All.Except([old])]), log => Assert.Equal("x=1 Commit y=0 z=0", log));
        Assert.True(Entry.HeadersOf(old.Log.Log)[0].IsTransactional);

        Assert.All(CleanForDays(All), log => Assert.Equal("x=1 y=0 z=0", log));
        Assert.False(Entry.HeadersOf(old.Log.Log)[0].IsTransactional);
    }

    [Theory, InlineData(3), InlineData(1)]
    public void A_replica_with_a_transaction_whose_marker_is_gone_heals(int leader)
    {
        CopyWithoutMarker(leader, inSync: [3]);
        Assert.Equal(0, _c.Partition.View.LastStableOffset.Value);

        Assert.Equal("x=2 y=0 z=0", _c.Log.Clean());
        Assert.Equal((5, 4), (_c.Partition.View.LastStableOffset.Value, _c.Log.Log.CleanUpTo.Value));

        _c.Restart();
        Replica.Elect(leader: 3, epoch: 3, _c);
        _c.Log.Clean();
        Assert.Equal(5, _c.Partition.View.LastStableOffset.Value);
        Assert.Empty(_c.Partition.OpenTransactions());
    }

    [Fact]
    public void A_replica_heals_although_its_topic_is_no_longer_compacted()
    {
        CopyWithoutMarker(leader: 3, inSync: [3]);
        _c.Log.Config = NotCompacted;

        Assert.Equal("x=1 x=2 y=0 z=0", _c.Log.Clean());
        Assert.Equal(5, _c.Partition.View.LastStableOffset.Value);
    }

    [Theory, InlineData(2, 0), InlineData(3, 0), InlineData(3, 2)]
    public async Task A_replica_heals_although_the_transaction_and_its_gap_are_deleted(int start, int uncleanEpoch)
    {
        _c.UncleanEpoch = new LeaderEpoch(uncleanEpoch);
        CopyWithoutMarker(leader: 3, inSync: [3]);
        var deletion = _c.Log.Log.AdvanceStartOffsetAsync(new Offset(start));
        _c.Log.Store.FlushOnce();
        await deletion;

        _c.Log.Clean();

        Assert.Equal(5, _c.Partition.View.LastStableOffset.Value);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void An_old_copy_follows_no_cleaned_log_although_its_topic_is_no_longer_compacted(bool isEmpty)
    {
        var old = new Replica(3);
        old.Log.Config = NotCompacted;
        old.Assign(leader: 1, epoch: 1, 1, 2, 3);
        if (!isEmpty)
        {
            old.Receive(InTransaction);
        }

        old.Restart();
        EndOnAll(ControlRecordType.Abort);
        Assert.All(CleanForDays(All), log => Assert.Equal("y=0 z=0", log));
        _a.Log.Config = NotCompacted;
        Replica.Elect(leader: 1, epoch: 3, _a, _b);

        old.IsIncomplete = true;
        old.Assign(leader: 1, epoch: 3, 1, 2);
        old.Fetch(_a);

        Assert.Equal(isEmpty ? (false, "y=0 z=0") : (true, "x=1"), (old.IsDiscarded, old.Log.Text));
    }

    [Theory, InlineData(1, 1, 0), InlineData(3, 3, 2)]
    public void A_replica_that_may_lack_an_abort_marker_waits_and_its_cleaner_says_so(
        int leader,
        int inSync,
        int uncleanEpoch
    )
    {
        _c.UncleanEpoch = new LeaderEpoch(uncleanEpoch);
        CopyWithoutMarker(leader, [inSync]);

        Assert.Equal(("x=1 x=2 y=0 z=0", null), (_c.Log.Clean(), _c.Log.Log.Cleaning!.Failure));
        _c.Log.Clean(afterMs: 60_000);

        Assert.Equal(0, _c.Partition.View.LastStableOffset.Value);
        Assert.Equal("The transaction that begins at offset 0 is still open.", _c.Log.Log.Cleaning.Failure);
    }

    [Fact]
    public void A_transaction_that_begins_where_gaps_were_cut_off_stays_open_until_its_marker()
    {
        Replica.Elect(leader: 1, epoch: 1, _c);
        _c.Receive(Entry.Batch("y=0", _c.Log.NowMs), highWatermark: 0);
        _c.Receive(Entry.Batch("y=1", _c.Log.NowMs), offset: 10, highWatermark: 0);
        _c.Log.Truncate(new Offset(1));
        _c.Receive(InTransaction);
        _c.Log.Log.EndSegment();
        _c.Receive(Entry.Batch("z=0", _c.Log.NowMs));
        Replica.Elect(leader: 3, epoch: 2, _c);

        _c.Log.Clean();
        _c.Log.Clean(afterMs: 60_000);
        Assert.Equal("The transaction that begins at offset 1 is still open.", _c.Log.Log.Cleaning!.Failure);

        _c.Partition.AppendMarker(new TransactionMarker(7, 0, Commits: false, 0));
        _c.Log.Store.FlushOnce();
        Assert.Equal(("y=0 z=0 Abort", null), (_c.Log.Clean(), _c.Log.Log.Cleaning.Failure));
    }

    [Fact]
    public void A_transaction_whose_marker_is_above_the_high_watermark_is_not_taken_for_committed()
    {
        // A start from a snapshot after the marker is stable up to the high watermark.
        var log = new CompactedLog { HighWatermark = new Offset(4) };
        log.WriteAs(7, "x=1");
        log.Append(Entry.Batch("y=0", log.NowMs), new Offset(2));
        log.Write("|", "z=0");
        log.WriteAs(7, "Abort");

        Assert.Equal(("x=1 y=0 z=0 Abort", 0), (log.Clean(), log.Log.CleanUpTo.Value));
        log.HighWatermark = null;
        Assert.Equal("y=0 z=0 Abort", log.Clean());
    }

    // The marker was at offset 1.
    private void CopyWithoutMarker(int leader, int[] inSync)
    {
        _c.Assign(leader: 2, epoch: 1, 2);
        _c.Receive(InTransaction);
        _c.Receive(Entry.Batch("x=2", _c.Log.NowMs), offset: 2);
        _c.Receive(Entry.Batch("y=0", _c.Log.NowMs));
        _c.Log.Log.EndSegment();
        _c.Assign(leader: 1, epoch: 1, inSync);
        _c.Receive(Entry.Batch("z=0", _c.Log.NowMs), highWatermark: 5);
        if (leader == 3)
        {
            _c.Assign(leader, epoch: 2, inSync);
        }
    }

    private void CommitOnAll() => EndOnAll(ControlRecordType.Commit);

    private void EndOnAll(ControlRecordType outcome)
    {
        Replica.Elect(leader: -1, epoch: 1, All);
        foreach (var replica in All)
        {
            replica.Receive(InTransaction);
            replica.Receive(ControlRecord.BuildEndTransactionMarker(outcome, _a.Log.NowMs, 7, 0, 0));
            replica.Receive(Entry.Batch("y=0", _a.Log.NowMs));
        }

        Replica.Elect(leader: 1, epoch: 2, All);
        Roll();
    }

    private void Roll()
    {
        Sync();
        Array.ForEach(All, replica => replica.Log.Log.EndSegment());
        _a.Produce("z=0");
    }

    private void Sync() => Array.ForEach([_b, _c, _b, _c], follower => follower.Fetch(_a));

    private string[] CleanForDays(Replica[] replicas, int days = 7)
    {
        string[] logs = [];
        for (var day = 0; day < days; day++)
        {
            Sync();
            logs = Array.ConvertAll(replicas, replica => replica.Log.Clean(afterMs: DayMs));
        }

        return logs;
    }
}
