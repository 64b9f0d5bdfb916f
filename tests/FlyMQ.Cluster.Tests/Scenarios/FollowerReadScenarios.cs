using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Consumers at a follower (KIP-392).</summary>
public sealed class FollowerReadScenarios : Scenario
{
    [Fact]
    public void A_follower_with_readers_learns_the_watermark_before_its_fetch_times_out()
    {
        var first = Begin();
        ReadAt(B, EndOf(first));
        var second = Commit(A);
        World.Run(FetchLoops.LongestWaitMs / 4);

        Assert.Equal(EndOf(second), ReadAt(B, EndOf(first)).NextOffset);
        Assert.Equal(EndOf(first), Of(C).View.HighWatermark);
    }

    [Fact]
    public void A_follower_hides_uncommitted_records_and_leaves_offsets_out_of_range_to_the_leader()
    {
        var first = Begin();
        HoldFetchesOf(C);
        var pending = Send(A);
        Until(() => Of(B).View.EndOffset == EndOf(pending));

        Assert.Equal(EndOf(first), ReadAt(B, Offset.Zero).NextOffset);
        Assert.True(ReadAt(B, EndOf(pending)) is { Error: ErrorCode.None, Records: null });
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ReadAt(B, EndOf(pending) + 1).Error);
        Assert.Equal(ErrorCode.OffsetOutOfRange, ReadAt(A, EndOf(pending) + 1).Error);
        Assert.True(Of(A).CanFollowerServe(C.Id, EndOf(first)));
        Assert.False(Of(A).CanFollowerServe(C.Id, EndOf(pending)));
    }

    [Fact]
    public void A_follower_says_that_an_offset_is_out_of_range_once_the_leader_has_deleted_it()
    {
        var first = Begin();
        var second = Commit(A);
        A.Process.Start(Readers.Delete(A.Process, Ledger, EndOf(first), error => Assert.Equal(ErrorCode.None, error)));
        Until(() => Of(B).View.LogStartOffset == EndOf(first) && Of(B).View.HighWatermark == EndOf(second));

        Assert.Equal(ErrorCode.OffsetOutOfRange, ReadAt(B, Offset.Zero).Error);
        Assert.Equal(EndOf(second), ReadAt(B, EndOf(first)).NextOffset);
    }

    [Fact]
    public void A_follower_sends_readers_away_while_it_is_out_of_sync_or_cut_off()
    {
        Begin();
        Fence(B);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, ReadAt(B, Offset.Zero).Error);
        Assert.False(Of(A).CanFollowerServe(B.Id, Offset.Zero));

        HoldFetchesOf(C);
        Until(() => ReadAt(C, Offset.Zero).Error == ErrorCode.NotLeaderOrFollower);
        Assert.Equal("leader 1, isr [1 3]", Roles);
        ReleaseFetchesOf(C);
        Until(() => ReadAt(C, Offset.Zero).Error == ErrorCode.None);
    }

    private static PartitionRead ReadAt(Node node, Offset from)
    {
        var read = Of(node).ReadAnyReplica(new(from, 10_000, true, false, LeaderEpoch.None, LeaderEpoch.None));
        read.Records?.Dispose();
        return read;
    }
}
