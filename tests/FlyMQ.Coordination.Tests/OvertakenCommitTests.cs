using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Tests;

/// <summary>A connection has had commits waiting since the time 10. The shard decides them at 30.</summary>
public sealed class OvertakenCommitTests
{
    private static readonly CommitSender Gone = new(ConnectionId: 1, BusySince: 10, HasGone: true), Other = new(ConnectionId: 2, BusySince: 0, HasGone: false);

    private readonly Scene _scene = new();

    [Theory, InlineData(true, 20, 7), InlineData(true, 5, 1), InlineData(false, 20, 1)]
    public void A_commit_gives_way_only_if_its_client_has_gone_and_the_other_came_while_it_waited(bool hasGone, long otherAt, long stays)
    {
        Commit(Other, otherAt, offset: 7, partitions: 0);

        var problems = Commit(Gone with { HasGone = hasGone }, at: 30, offset: 1, partitions: [0, 1]);

        Assert.Equal($"orders-0={stays} orders-1=1", _scene.Offsets("g"));
        Assert.Equal([stays == 1 ? ErrorCode.None : ErrorCode.CoordinatorNotAvailable, ErrorCode.None], problems);
    }

    [Fact]
    public void Of_two_clients_that_have_gone_the_later_one_stays()
    {
        Commit(Gone, at: 20, offset: 1, partitions: 0);
        Commit(Other with { BusySince = 15, HasGone = true }, at: 25, offset: 7, partitions: 0);
        Commit(Gone, at: 30, offset: 2, partitions: 0);
        Assert.Equal("orders-0=7", _scene.Offsets("g"));
    }

    [Fact]
    public void A_client_that_has_gone_does_not_overtake_itself()
    {
        Commit(Gone, at: 20, offset: 1, partitions: 0);
        Commit(Gone, at: 30, offset: 2, partitions: 0);
        Assert.Equal("orders-0=2", _scene.Offsets("g"));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_topic_that_was_created_again_gets_no_commit_that_has_waited_since_the_old_one(bool isCleanedUp)
    {
        _scene.Topics["orders"] = Guid.NewGuid();
        Commit(Gone, at: 15, offset: 1, partitions: 0);
        _scene.Topics["orders"] = Guid.NewGuid();
        _scene.Timestamp = 20;
        if (isCleanedUp)
        {
            _scene.Expire();
        }

        Commit(Gone, at: 30, offset: 2, partitions: 0);
        Assert.Equal("", _scene.Offsets("g"));
    }

    private ErrorCode[] Commit(CommitSender sender, long at, long offset, params int[] partitions)
    {
        _scene.Timestamp = at;
        List<OffsetToCommit> offsets = [.. partitions.Select(partition => new OffsetToCommit("orders", partition, offset, -1, "", _scene.Topics.GetValueOrDefault("orders") ?? Guid.Empty))];
        var problems = new ErrorCode[offsets.Count];
        Assert.Equal(ErrorCode.None, _scene.Decide(effects => _scene.Shard.CommitOffsets("g", -1, "", null, offsets, problems, effects, _scene.Context, _scene.Host, sender)));
        return problems;
    }
}
