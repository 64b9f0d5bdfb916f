using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;
using static FlyMQ.Coordination.Tests.Consumer.ConsumerScene;

namespace FlyMQ.Coordination.Tests.Consumer;

public sealed class HeartbeatTests
{
    private const string All = "orders-0 orders-1 orders-2 orders-3";

    private readonly ConsumerScene _scene = new();

    [Fact]
    public void A_partition_goes_to_a_new_member_once_its_owner_has_given_it_up()
    {
        var (a, b) = (Joined("a"), Joined("b"));
        Assert.Equal((All, 1, "", 2, 200), (a.Reads, a.Epoch, b.Reads, b.Epoch, b.Answer.HeartbeatIntervalMs));

        a.Step();
        b.Step();
        Assert.Equal(
            ("orders-2 orders-3", 1, "", "consumer Reconciling"),
            (_scene.Show(a.ToRevoke), a.Epoch, b.Reads, _scene.State)
        );
        Assert.Equal(
            ["a"],
            _scene.Shard.ActivityOf(GroupId, _scene.Context)!.Members.Where(m => m.IsAwaited).Select(m => m.Id)
        );
        var described = _scene.Described!.Members[0];
        Assert.Equal([0, 1, 2, 3], described.Assignment.TopicPartitions.Single().Partitions);
        Assert.Equal([0, 1], described.TargetAssignment.TopicPartitions.Single().Partitions);

        _scene.Pass(700);
        a.Revoke();
        a.Step();
        b.Step();
        Assert.Equal(
            (2, "orders-2 orders-3", 500, "consumer Stable"),
            (a.Epoch, b.Reads, b.Answer.HeartbeatIntervalMs, _scene.State)
        );
        Assert.Equal("a a b b", string.Join(' ', _scene.Reported.OrderBy(p => p.Partition).Select(p => p.ClientId)));
        Assert.Equal(
            (2, 2, 700),
            (_scene.Counters.Begun(RebalanceReason.Join), _scene.Counters.Rebalances, _scene.Counters.RebalanceMs)
        );
    }

    [Fact]
    public void A_settled_member_is_answered_without_a_record_or_an_assignment()
    {
        var a = Joined("a");
        a.Step();

        var look = _scene.Shard.LookAt(new MemberHeartbeat(a.NextRequest(), "a", "/host"), _scene.Context);

        Assert.Equal(
            (ErrorCode.None, 1, null),
            (look.Answer!.ErrorCode, look.Answer.MemberEpoch, look.Answer.Assignment)
        );
    }

    [Fact]
    public void Members_that_come_within_the_interval_get_one_target()
    {
        var scene = new ConsumerScene(new ConsumerGroupOptions());
        NewReader[] readers = [new(scene, "a"), new(scene, "b"), new(scene, "c")];
        Array.ForEach(readers, reader => reader.Step());
        scene.Pass(999);
        Assert.Equal(
            ("consumer Assigning", 3, 1),
            (scene.State, scene.Described!.GroupEpoch, scene.Described.AssignmentEpoch)
        );

        scene.Pass(1);

        Assert.Equal(("consumer Reconciling", 3), (scene.State, scene.Described!.AssignmentEpoch));
    }

    [Fact]
    public void A_member_that_unsubscribes_while_it_revokes_gives_up_that_topic_too()
    {
        _scene.SetTopic("bills", 2);
        var a = new NewReader(_scene, "a") { Topics = ["orders", "bills"] };
        a.Step();
        var b = Joined("b");
        a.Step();

        a.Topics = ["orders"];
        a.Step();
        var c = new NewReader(_scene, "c") { Topics = ["bills"] };
        c.Step();

        Assert.Equal("", _scene.Show(a.Owned.Except(a.ToRevoke).Intersect(_scene.PartitionsIn("bills"))));
        Assert.Equal("", c.Reads);
        Reader.Settle(_scene, a, b, c);
        Assert.Equal((2, 2, "bills-0 bills-1"), (a.Owned.Count, b.Owned.Count, c.Reads));
    }

    [Fact]
    public void A_member_may_miss_any_number_of_answers()
    {
        var a = Joined("a");
        a.LosesAnswer = () => true;
        foreach (var partitions in (int[])[5, 6, 7])
        {
            _scene.SetTopic("orders", partitions);
            a.Step();
        }

        a.LosesAnswer = () => false;
        Assert.Equal((ErrorCode.None, 4, 7), (a.Step(), a.Epoch, a.Owned.Count));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_member_that_has_dropped_everything_joins_again_in_every_state(int steps)
    {
        var (a, b) = (Joined("a"), Joined("b"));
        for (var i = 0; i < steps; i++)
        {
            a.Revoke();
            a.Step();
        }

        a.Fence();
        b.Fence();

        Assert.Equal((ErrorCode.None, ErrorCode.None), (a.Step(), b.Step()));
        Assert.Equal(("orders-0 orders-1", "orders-2 orders-3"), (a.Reads, b.Reads));
    }

    [Theory]
    [InlineData("a", 3, 0, ErrorCode.FencedMemberEpoch)]
    [InlineData("a", 1, 3, ErrorCode.FencedMemberEpoch)]
    [InlineData("a", 1, null, ErrorCode.FencedMemberEpoch)]
    [InlineData("a", 1, 0, ErrorCode.None)]
    [InlineData("x", 2, 0, ErrorCode.UnknownMemberId)]
    [InlineData("x", -1, 0, ErrorCode.UnknownMemberId)]
    [InlineData("a", -2, 0, ErrorCode.InvalidRequest)]
    [InlineData("a", -3, 0, ErrorCode.InvalidRequest)]
    [InlineData("a", 0, 0, ErrorCode.InvalidRequest)]
    [InlineData("", 2, 0, ErrorCode.InvalidRequest)]
    public void A_wrong_epoch_or_id_changes_nothing(string member, int epoch, int? owned, ErrorCode error)
    {
        Reader.Settle(_scene, Joined("a"), Joined("b"));
        var length = _scene.LogLength;
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = GroupId,
            MemberId = member,
            MemberEpoch = epoch,
            TopicPartitions = owned is null
                ? null
                : [new() { TopicId = _scene.IdOf("orders")!.Value, Partitions = [owned.Value] }],
        };

        Assert.Equal((error, length), (_scene.Ask(request, "a").ErrorCode, _scene.LogLength));
        _scene.AssertLoadable();
    }

    [Fact]
    public void An_earlier_epoch_commits_only_partitions_that_the_member_has_held_since()
    {
        var a = Joined("a");
        Reader.Settle(_scene, a, Joined("b"));
        _scene.SetTopic("orders", 6);
        a.Step();
        var added = a.Owned.Single(partition => partition.Partition > 3);

        Assert.Equal(3, a.Epoch);
        Assert.Equal(ErrorCode.None, _scene.Commit("a", 1, Orders(0), 10));
        Assert.Equal(ErrorCode.StaleMemberEpoch, _scene.Commit("a", 1, Orders(3), 11));
        Assert.Equal(ErrorCode.StaleMemberEpoch, _scene.Commit("a", 2, added, 12));
        Assert.Equal(ErrorCode.StaleMemberEpoch, _scene.Commit("a", 4, Orders(0), 13));
        Assert.Equal(ErrorCode.UnknownMemberId, _scene.Commit("", -1, Orders(0), 14));
        Assert.Equal(
            (10, null, null),
            (_scene.Committed(Orders(0)), _scene.Committed(Orders(3)), _scene.Committed(added))
        );
        _scene.Reload();
        Assert.Equal(
            (ErrorCode.None, ErrorCode.StaleMemberEpoch),
            (_scene.Commit("a", 1, Orders(0), 15), _scene.Commit("a", 2, added, 16))
        );
    }

    [Theory]
    [InlineData("a", 1, 0, ErrorCode.None)]
    [InlineData("a", 1, 3, ErrorCode.StaleMemberEpoch)]
    [InlineData("x", 2, 0, ErrorCode.UnknownMemberId)]
    [InlineData("", -1, 0, ErrorCode.None)]
    public void A_transaction_commits_by_the_same_rule(string member, int epoch, int partition, ErrorCode error)
    {
        Reader.Settle(_scene, Joined("a"), Joined("b"));
        OffsetToCommit[] offsets = [new("orders", partition, 7, -1, "", Orders(0).TopicId)];
        var answer = ErrorCode.UnknownServerError;

        _scene.Decide(effects =>
        {
            answer = _scene.Shard.CommitOffsetsInTransaction(
                GroupId,
                epoch,
                member,
                null,
                new ProducerIdentity(5, 0),
                offsets,
                new ErrorCode[1],
                effects,
                _scene.Context
            );
        });
        _scene.Shard.Apply(new MarkerRecord(new TransactionMarker(5, 0, true, 0)), _scene.Context, new Effects());

        Assert.Equal((error, error == ErrorCode.None ? 7 : null), (answer, _scene.Committed(Orders(partition))));
    }

    [Fact]
    public void A_member_that_does_not_revoke_is_removed_after_its_rebalance_timeout()
    {
        var (a, b) = (Joined("a"), Joined("b"));
        for (var ms = 0; ms < RebalanceMs; ms += 10_000)
        {
            Assert.Equal((ErrorCode.None, ErrorCode.None, ""), (a.Step(), b.Step(), b.Reads));
            _scene.Pass(10_000);
        }

        Assert.Equal((ErrorCode.None, All, ErrorCode.UnknownMemberId), (b.Step(), b.Reads, a.Step()));
        Assert.Equal(
            MemberChangeKind.MissedRebalance,
            _scene.Shard.ActivityOf(GroupId, _scene.Context)!.Changes[^1].Kind
        );
    }

    [Fact]
    public void A_member_that_never_reaches_the_next_coordinator_expires()
    {
        var a = Joined("a");
        Reader.Settle(_scene, a, Joined("b"));
        _scene.Reload();

        _scene.Pass(SessionMs - 1);
        a.Step();
        Assert.Equal(2, a.Owned.Count);
        _scene.Pass(1);
        a.Step();

        Assert.Equal(All, a.Reads);
    }

    [Fact]
    public void A_static_member_finds_its_partitions_again_without_a_rebalance()
    {
        var (first, b) = (new NewReader(_scene, "first") { InstanceId = "A" }, Joined("b"));
        Reader.Settle(_scene, first, b);
        var (reads, second) = (first.Reads, new NewReader(_scene, "second") { InstanceId = "A" });
        Assert.Equal(ErrorCode.UnreleasedInstanceId, second.Step());

        Assert.Equal((ErrorCode.None, ErrorCode.None), (first.Leave(), first.Leave()));
        _scene.Reload();
        Reader.Settle(_scene, b, second);

        Assert.Equal((reads, 2, 2), (second.Reads, second.Epoch, _scene.Described!.GroupEpoch));
        Assert.Equal(ErrorCode.FencedInstanceId, first.Leave());
        second.Leave();
        _scene.Pass(SessionMs);
        Assert.Equal("consumer Empty", _scene.State);
    }

    [Fact]
    public void A_pattern_follows_the_topics_and_may_be_emptied()
    {
        var a = new NewReader(_scene, "a") { Topics = [], Pattern = "o.*" };
        a.Step();
        _scene.SetTopic("offers", 1);
        _scene.SetTopic("bills", 1);
        a.Step();
        Assert.Equal($"offers-0 {All}", a.Reads);

        a.Pattern = "";
        Reader.Settle(_scene, a);

        Assert.Equal(("", 3), (a.Reads, a.Epoch));
        Assert.Equal(5, _scene.Shard.RecordsOf(GroupId).Count());
    }

    [Fact]
    public void The_offsets_of_an_empty_group_expire_and_take_its_records_along()
    {
        var a = Joined("a");
        _scene.Commit("a", 1, Orders(0), 5);
        ErrorCode[] problems = [default];
        _scene.Decide(effects =>
            Assert.Equal(ErrorCode.NonEmptyGroup, _scene.Shard.DeleteGroup(GroupId, effects, _scene.Context))
        );
        _scene.Decide(effects =>
            Assert.Equal(
                ErrorCode.None,
                _scene.Shard.DeleteOffsets(GroupId, [("orders", 0)], problems, effects, _scene.Context)
            )
        );
        Assert.Equal(ErrorCode.GroupSubscribedToTopic, problems[0]);
        _scene.Pass(1000);
        a.Leave();
        _scene.Pass(new GroupOptions().OffsetsRetentionMs - 1);
        _scene.Reload();

        _scene.Decide(effects => _scene.Shard.Upkeep(GroupId, effects, _scene.Context));
        Assert.Equal(5, _scene.Committed(Orders(0)));
        _scene.Pass(1);
        _scene.Decide(effects => _scene.Shard.Upkeep(GroupId, effects, _scene.Context));

        _scene.AssertLoadable();
        Assert.Equal(("", 0, 0), (_scene.State, _scene.Shard.RecordBytes, _scene.Memory.Used));
    }

    [Fact]
    public void A_full_group_and_an_unknown_assignor_are_refused()
    {
        var scene = new ConsumerScene(new ConsumerGroupOptions { MaxSize = 1, Assignors = ["range"] });

        Assert.Equal(ErrorCode.UnsupportedAssignor, new NewReader(scene, "a") { Assignor = "uniform" }.Step());
        Assert.Equal(ErrorCode.None, new NewReader(scene, "b").Step());
        Assert.Equal(ErrorCode.GroupMaxSizeReached, new NewReader(scene, "c").Step());
        Assert.Equal(("range", "b"), (scene.Described!.AssignorName, scene.Described.Members.Single().MemberId));
    }

    [Fact]
    public void Without_memory_newcomers_are_refused_and_members_go_on()
    {
        var scene = new ConsumerScene(memoryBytes: 20_000);
        List<NewReader> members =
        [
            .. Enumerable
                .Range(0, 20)
                .Select(i => new NewReader(scene, $"m{i}"))
                .Where(m => m.Step() == ErrorCode.None),
        ];
        Assert.InRange(members.Count, 5, 10);
        Assert.InRange(scene.Memory.Used, 18_000, 20_000);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, new NewReader(scene, "late").Step());

        scene.SetTopic("orders", 40);
        Reader.Settle(scene, [.. members]);
        Assert.Equal(40, members.Sum(member => member.Owned.Count));

        // This target would pass twice the limit.
        scene.SetTopic("orders", 4000);
        Reader.Settle(scene, [.. members]);
        Assert.Equal((40, "consumer Assigning"), (members.Sum(member => member.Owned.Count), scene.State));
        Assert.All(members, member => Assert.Equal((ErrorCode.None, ErrorCode.None), (member.Error, member.Leave())));
        Assert.Equal(0, scene.Memory.Used);
    }

    private TopicIdPartition Orders(int partition) => new(_scene.IdOf("orders")!.Value, partition);

    private NewReader Joined(string name)
    {
        var reader = new NewReader(_scene, name);
        Assert.Equal(ErrorCode.None, reader.Step());
        return reader;
    }
}
