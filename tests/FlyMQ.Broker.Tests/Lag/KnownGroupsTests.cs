using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Positions;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Lag;

/// <summary>
/// What a node keeps of the messages of coordinators. Each message is encoded and decoded on its way.
/// </summary>
public sealed class KnownGroupsTests
{
    private static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 3),
        Shard = new(Guid.NewGuid(), 0);

    private readonly PartitionSet _partitions = new();
    private readonly GroupMetrics _metrics;
    private KnownGroups _known;

    public KnownGroupsTests()
    {
        _metrics = new GroupMetrics(_partitions.Traffic);
        _known = WithRoom(long.MaxValue);
    }

    [Fact]
    public void A_message_arrives_as_it_was_sent()
    {
        var group = Group("gruppe-ä", long.MaxValue) with { FirstExpiryMs = 7, Uncommitted = [("payments", 1)] };
        var sent = new PositionsMessage(Shard, new LeaderEpoch(4), 9, [group], ["gone"]) { EndsAll = true };
        Assert.Equivalent(sent, PositionsMessage.Decode(sent.Encode()), strict: true);
    }

    [Fact]
    public void A_former_coordinator_and_a_late_message_change_nothing()
    {
        Apply(Message(epoch: 2, sequence: 5, Group("a", 10)));
        Apply(Message(epoch: 1, sequence: 99, Group("a", 1)));
        Apply(Message(epoch: 2, sequence: 4, Group("a", 2)));
        Assert.Equal([("a", 10L)], Offsets());
        Apply(Message(epoch: 3, sequence: 1, Group("a", 11)));
        Assert.Equal([("a", 11L)], Offsets());
    }

    [Fact]
    public void Groups_stay_until_a_new_coordinator_has_sent_all_of_their_shard()
    {
        Apply(Message(1, 1, Group("deleted", 1), Group("kept", 2)));
        Apply(Message(1, 2, Group("elsewhere", 3)) with { Shard = new TopicIdPartition(Shard.TopicId, 1) });
        _metrics.Losses.Count("kept", Orders, 5);
        Apply(Message(2, 1, Group("new", 4)) with { BeginsAll = true });
        Assert.Equal([("deleted", 1L), ("elsewhere", 3L), ("kept", 2L), ("new", 4L)], Offsets());

        Apply(Message(2, 2, Group("kept", 6)) with { EndsAll = true });
        Assert.Equal([("elsewhere", 3L), ("kept", 6L), ("new", 4L)], Offsets());
        Assert.Equal([(Orders, 5L)], _metrics.Losses.Of("kept"));
        Assert.Null(OwnerOf("deleted"));
        Assert.Equal("kept", OwnerOf("kept"));
        _known.ForgetTopic(Shard.TopicId);
        Assert.Empty(Offsets());
    }

    [Fact]
    public void A_commit_does_not_move_the_place_where_a_group_began_to_fetch()
    {
        var client = new FetchingClient();
        foreach (var offset in (int[])[5, 8])
        {
            Apply(Message(1, offset, Group("a", offset)));
            _metrics.Owners.Fetches("orders", Orders, "client-a", "/10.0.0.7", client, new Offset(offset));
        }

        Assert.Equal(new Offset(5), _metrics.Owners.Starts.Of("a", Orders));
    }

    [Fact]
    public void Groups_beyond_the_budget_are_left_out_until_there_is_room()
    {
        _known = WithRoom(2 * Group("a", 0).Bytes());
        Apply(Message(1, 1, Group("a", 1), Group("b", 2), Group("c", 3)));
        Assert.Equal([("a", 1L), ("b", 2L)], Offsets());
        Apply(Message(1, 2, Group("b", 4), Group("c", 5)) with { Gone = ["a"] });
        Assert.Equal([("b", 4L), ("c", 5L)], Offsets());
    }

    private static GroupPosition Group(string id, long offset) =>
        new(
            id,
            GroupState.Stable,
            Members: 1,
            LastCommitMs: 1000,
            FirstExpiryMs: null,
            [new CommittedFigure("orders", Orders.TopicId, Orders.Partition, offset)],
            [],
            [new AssignedPartition("orders", Orders.Partition, $"client-{id}", "/10.0.0.7")]
        );

    private static PositionsMessage Message(int epoch, long sequence, params GroupPosition[] groups) =>
        new(Shard, new LeaderEpoch(epoch), sequence, groups, []);

    private KnownGroups WithRoom(long bytes) =>
        new(_partitions, _metrics, bytes, new PositionEvents(NullLogger.Instance));

    private void Apply(PositionsMessage message) => _known.Apply(PositionsMessage.Decode(message.Encode()));

    private List<(string, long)> Offsets() =>
        [.. _known.Figures().Select(group => (group.GroupId, group.Committed[0].Offset))];

    private string? OwnerOf(string group) =>
        _metrics.Owners.Of("orders", Orders.Partition, $"client-{group}", "/10.0.0.7", new FetchingClient()).Group;
}
