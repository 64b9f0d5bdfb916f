using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Tests;

public sealed class MirroredOffsetsTests
{
    private readonly Scene _scene = new();

    [Fact]
    public void An_offset_follows_as_far_as_the_copy_and_has_no_leader_epoch()
    {
        Copy(offset: 50, copied: 30, metadata: "note");
        var committed = _scene.CommittedOffset("g", "orders", 0)!;
        Assert.Equal((30, -1, "note"), (committed.Offset, committed.LeaderEpoch, committed.Metadata));

        // A new leader may tell a lower high watermark.
        Copy(offset: 50, copied: 20, metadata: "note");
        Assert.Equal("orders-0=30", _scene.Offsets("g"));
        Copy(offset: 50, copied: 80);
        Assert.Equal("orders-0=50", _scene.Offsets("g"));
    }

    [Fact]
    public void An_offset_that_stands_still_is_written_once()
    {
        Copy(offset: 5);
        _scene.Pass(3_600_001);
        Copy(offset: 5);
        Assert.Single(_scene.Log);
    }

    [Fact]
    public void A_group_that_has_members_takes_nothing()
    {
        Copy(offset: 5);
        _scene.Client("a").Join();

        Assert.Equal(ErrorCode.NonEmptyGroup, Copy(offset: 9).Error);
        Assert.Equal("orders-0=5", _scene.Offsets("g"));
    }

    [Fact]
    public void A_copied_offset_moves_back_only_for_a_sender_that_has_seen_it_even_after_a_load()
    {
        Copy(offset: 50);
        _scene.Reload();

        Assert.Equal([new OffsetAhead("orders", 0, 50, IsMirrored: true)], Copy(offset: 10).Ahead);
        Assert.Single(Copy(offset: 10, replaces: 40).Ahead);
        Assert.Equal("orders-0=50", _scene.Offsets("g"));
        Assert.Empty(Copy(offset: 10, replaces: 50).Ahead);
        Assert.Equal("orders-0=10", _scene.Offsets("g"));
    }

    [Fact]
    public void An_offset_that_a_client_has_committed_here_stays()
    {
        Copy(offset: 10);
        _scene.Commit("g", "orders", 0, 50, topicId: Guid.AllBitsSet);

        Assert.Equal([new OffsetAhead("orders", 0, 50, IsMirrored: false)], Copy(offset: 10, replaces: 50).Ahead);
        Assert.Equal("orders-0=50", _scene.Offsets("g"));
        Assert.Equal([new OffsetAhead("orders", 0, 50, IsMirrored: false)], Copy(offset: 60).Ahead);
        Assert.Equal("orders-0=50", _scene.Offsets("g"));
    }

    [Fact]
    public void A_refused_offset_is_an_error() =>
        Assert.Equal(ErrorCode.OffsetMetadataTooLarge, Copy(offset: 5, metadata: new string('x', 5000)).Error);

    private MirroredCommit Copy(long offset, long copied = 100, string metadata = "", long replaces = -1) =>
        _scene.Decide(effects =>
            MirroredOffsets.Commit(
                _scene.Shard,
                "g",
                [new MirroredOffset("orders", Guid.AllBitsSet, 0, offset, metadata, copied, replaces)],
                effects,
                _scene.Context
            )
        );
}
