using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Tests;

public class OffsetTests
{
    private const int Hour = 3_600_000;
    private static readonly GroupOptions KeepsForADay = new() { OffsetsRetentionMs = 24 * Hour };

    [Fact]
    public void Members_commit_and_everybody_may_ask()
    {
        var scene = new Scene();
        var a = scene.Client("a");
        scene.Settle(a);
        a.Commit("orders", 0, 5);
        a.Commit("orders", 1, 6);
        a.Commit("payments", 0, 7);
        a.Commit("orders", 0, 8);
        scene.Tells("""
            a commits orders-0=5: None
            a commits orders-1=6: None
            a commits payments-0=7: None
            a commits orders-0=8: None
            """);
        Assert.Equal("orders-0=8 orders-1=6 payments-0=7", scene.Offsets("g"));
        var committed = scene.CommittedOffset("g", "orders", 0)!;
        Assert.Equal((8, 3, "", Scene.Start + 6000), (committed.Offset, committed.LeaderEpoch, committed.Metadata, committed.CommitTimestamp));
        Assert.Null(scene.CommittedOffset("g", "orders", 2));
        Assert.Null(scene.CommittedOffset("h", "orders", 0));
        Assert.Equal("", scene.Offsets("h"));
    }

    [Fact]
    public void Groups_do_not_know_each_others_offsets()
    {
        var scene = new Scene();
        scene.Commit("g", "orders", 0, 5);
        scene.Commit("h", "orders", 0, 6);
        scene.Commit("h", "orders", 1, 7);
        Assert.Equal(("orders-0=5", "orders-0=6 orders-1=7"), (scene.Offsets("g"), scene.Offsets("h")));
    }

    [Fact]
    public void Member_that_is_unknown_or_of_another_generation_commits_nothing()
    {
        var scene = new Scene();
        var (a, b, c) = (scene.Client("a"), scene.Client("b"), scene.Static("c"));
        scene.Settle(a, c);
        a.Generation = 0;
        a.Commit("orders", 0, 1);
        a.Generation = -1;
        a.Commit("orders", 0, 2);
        b.Generation = 1;
        b.Commit("orders", 0, 3);
        b.MemberId = "b";
        b.Commit("orders", 0, 4);
        c.MemberId = "c";
        c.Commit("orders", 0, 5);
        scene.Tells("""
            a commits orders-0=1: IllegalGeneration
            a commits orders-0=2: IllegalGeneration
            b commits orders-0=3: UnknownMemberId
            b commits orders-0=4: UnknownMemberId
            c commits orders-0=5: FencedInstanceId
            """);
        Assert.Equal("", scene.Offsets("g"));
        var elsewhere = scene.Client("a", "h");
        elsewhere.Generation = 1;
        Assert.Equal(ErrorCode.GroupIdNotFound, elsewhere.Commit("orders", 0, 6));
        Assert.Equal("g Stable", scene.Groups());
    }

    [Fact]
    public void A_member_commits_before_it_joins_again_and_not_before_it_is_assigned_something()
    {
        var scene = new Scene();
        var (a, b) = (scene.Client("a"), scene.Client("b"));
        scene.Settle(a);
        b.Join();
        a.Commit("orders", 0, 5);
        a.Join();
        a.Commit("orders", 0, 6);
        a.Sync();
        a.Commit("orders", 0, 7);
        scene.Tells("""
            b joins
            a commits orders-0=5: None
            a joins as a#1
              a: a#1 in generation 2, range, leads a#1 b#2
              b: b#2 in generation 2, range, follows a#1
            a commits orders-0=6: RebalanceInProgress
            a syncs
              a: gets a#1@2
            a commits orders-0=7: None
            """);
    }

    [Fact]
    public void Consumer_that_assigns_itself_commits_without_a_generation_while_the_group_has_no_members()
    {
        var scene = new Scene();
        Assert.Equal(ErrorCode.None, scene.Commit("g", "orders", 0, 5));
        Assert.Equal("g Empty", scene.Groups());
        var a = scene.Client("a");
        scene.Settle(a);
        Assert.Equal(ErrorCode.UnknownMemberId, scene.Commit("g", "orders", 0, 6));
        a.Leave();
        Assert.Equal(ErrorCode.None, scene.Commit("g", "orders", 0, 7));
        // A former member has no generation any more. The broker ignores the member id it sends.
        a.Generation = -1;
        Assert.Equal(ErrorCode.None, a.Commit("orders", 0, 8));
        Assert.Equal("orders-0=8", scene.Offsets("g"));
    }

    [Fact]
    public void Metadata_has_a_bound_and_the_other_offsets_are_committed_all_the_same()
    {
        var scene = new Scene(Scene.Patient with { OffsetMetadataMaxBytes = 4 });
        var problems = new ErrorCode[3];
        OffsetToCommit[] offsets =
        [
            new("orders", 0, 5, -1, "four", Guid.Empty), new("orders", 1, 6, -1, "fives", Guid.Empty), new("orders", 2, 7, -1, "", Guid.Empty),
        ];
        Assert.Equal(ErrorCode.None, scene.Decide(effects => scene.Shard.CommitOffsets("g", -1, "", null, offsets, problems, effects, scene.Context)));
        Assert.Equal([ErrorCode.None, ErrorCode.OffsetMetadataTooLarge, ErrorCode.None], problems);
        Assert.Equal("orders-0=5 orders-2=7", scene.Offsets("g"));
        Assert.Equal("four", scene.CommittedOffset("g", "orders", 0)!.Metadata);
    }

    [Fact]
    public void Offsets_of_a_topic_that_is_still_read_are_not_deleted()
    {
        var scene = new Scene();
        var (a, b) = (scene.Client("a"), scene.Client("b").Reads("payments"));
        scene.Settle(a, b);
        foreach (var topic in new[] { "orders", "payments", "returns" })
        {
            a.Commit(topic, 0, 5);
        }

        var problems = new ErrorCode[4];
        (string, int)[] offsets = [("orders", 0), ("payments", 0), ("returns", 0), ("returns", 1)];
        Assert.Equal(ErrorCode.None, scene.Decide(effects => scene.Shard.DeleteOffsets("g", offsets, problems, effects, scene.Context)));
        Assert.Equal([ErrorCode.GroupSubscribedToTopic, ErrorCode.GroupSubscribedToTopic, ErrorCode.None, ErrorCode.None], problems);
        Assert.Equal("orders-0=5 payments-0=5", scene.Offsets("g"));
        a.Leave();
        b.Leave();
        Array.Clear(problems);
        Assert.Equal(ErrorCode.None, scene.Decide(effects => scene.Shard.DeleteOffsets("g", offsets, problems, effects, scene.Context)));
        Assert.Equal(new ErrorCode[4], problems);
        Assert.Equal("", scene.Offsets("g"));
    }

    [Fact]
    public void An_offset_that_a_request_names_twice_is_deleted_once()
    {
        var scene = new Scene();
        var a = scene.Client("a");
        scene.Settle(a);
        a.Commit("returns", 0, 5);
        a.Leave();
        var records = scene.Log.Count;
        Assert.Equal(ErrorCode.None, scene.Decide(effects => scene.Shard.DeleteOffsets("g", [("returns", 0), ("returns", 0)], new ErrorCode[2], effects, scene.Context)));
        Assert.Equal(records + 1, scene.Log.Count);
    }

    [Fact]
    public void Topics_of_a_group_are_known_while_a_member_joins_that_does_not_support_its_protocol()
    {
        var scene = new Scene();
        var (a, b) = (scene.Client("a").Supports("sticky", "range"), scene.Client("b").Supports("range").Reads("payments"));
        scene.Settle(a);
        foreach (var topic in new[] { "orders", "payments", "returns" })
        {
            a.Commit(topic, 0, 5);
        }

        b.Join();
        var problems = new ErrorCode[3];
        Assert.Equal(
            ErrorCode.None, scene.Decide(effects => scene.Shard.DeleteOffsets("g", [("orders", 0), ("payments", 0), ("returns", 0)], problems, effects, scene.Context)));
        Assert.Equal([ErrorCode.GroupSubscribedToTopic, ErrorCode.GroupSubscribedToTopic, ErrorCode.None], problems);
    }

    /// <summary>Each deletion made a string of every topic in the subscriptions, which took the shard 45 ms for a request of 40 bytes.</summary>
    [Fact]
    public void A_deletion_and_the_upkeep_make_no_objects_of_the_topics_that_a_group_reads()
    {
        var scene = new Scene();
        var a = scene.Client("a").Reads([.. Enumerable.Range(0, 20_000).Select(i => $"t{i}"), "ünknown", new string('n', 300), "orders"]);
        scene.Settle(a);
        a.Commit("orders", 0, 5);
        a.Commit("returns", 0, 5);
        var problems = new ErrorCode[2];
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(ErrorCode.None, scene.Shard.DeleteOffsets("g", [("orders", 0), ("returns", 0)], problems, new Effects(), scene.Context));
        scene.Shard.Upkeep("g", new Effects(), scene.Context);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
        Assert.Equal([ErrorCode.GroupSubscribedToTopic, ErrorCode.None], problems);
    }

    [Fact]
    public void A_subscription_that_breaks_off_in_its_topics_keeps_all_offsets()
    {
        var whole = Scene.Subscription("orders");
        for (var length = 0; length < whole.AsSpan().IndexOf("orders"u8) + "orders".Length; length++)
        {
            var scene = new Scene();
            var a = scene.Client("a");
            a.Protocols = [("range", whole[..length])];
            scene.Settle(a);
            Assert.Equal(ErrorCode.NonEmptyGroup, scene.Decide(effects => scene.Shard.DeleteOffsets("g", [("returns", 0)], new ErrorCode[1], effects, scene.Context)));
        }
    }

    [Fact]
    public void Topics_of_a_group_are_known_after_it_was_loaded()
    {
        var scene = new Scene();
        var a = scene.Client("a");
        scene.Settle(a);
        a.Supports("sticky", "range").Reads("payments").Join();
        a.Sync();
        a.Commit("orders", 0, 5);
        a.Commit("payments", 0, 5);
        scene.Reload();
        var problems = new ErrorCode[2];
        Assert.Equal(ErrorCode.None, scene.Decide(effects => scene.Shard.DeleteOffsets("g", [("orders", 0), ("payments", 0)], problems, effects, scene.Context)));
        Assert.Equal([ErrorCode.None, ErrorCode.GroupSubscribedToTopic], problems);
    }

    [Fact]
    public void Groups_whose_topics_are_not_known_keep_their_offsets_while_they_live()
    {
        var scene = new Scene(KeepsForADay);
        var (a, b) = (scene.Client("a"), scene.Client("b", "h"));
        a.ProtocolType = "connect";
        b.Protocols = [("range", [0])];
        scene.Settle(a);
        scene.Settle(b);
        a.Commit("orders", 0, 5);
        b.Commit("orders", 0, 6);
        foreach (var group in new[] { "g", "h" })
        {
            Assert.Equal(ErrorCode.NonEmptyGroup, scene.Decide(effects => scene.Shard.DeleteOffsets(group, [("orders", 0)], new ErrorCode[1], effects, scene.Context)));
        }

        Live(scene, 25 * Hour, a, b);
        scene.Expire();
        Assert.Equal(("orders-0=5", "orders-0=6"), (scene.Offsets("g"), scene.Offsets("h")));
        Assert.Equal(ErrorCode.GroupIdNotFound, scene.Decide(effects => scene.Shard.DeleteOffsets("i", [("orders", 0)], new ErrorCode[1], effects, scene.Context)));
    }

    // The broker was off for longer than offsets are kept, and its consumers start together with it.
    [Fact]
    public void Consumers_have_time_to_come_back_after_a_load_before_their_offsets_expire()
    {
        var scene = new Scene(KeepsForADay with { ExpirationDelayMs = Hour });
        var a = scene.Client("a");
        scene.Settle(a);
        a.Commit("orders", 0, 5);
        a.Leave();
        scene.Pass(48 * Hour);
        scene.Reload();
        scene.Expire();
        scene.Pass(Hour - 1);
        scene.Expire();
        Assert.Equal("orders-0=5", scene.Offsets("g"));
        scene.Pass(1);
        scene.Expire();
        Assert.Equal("", scene.Offsets("g"));
    }

    [Fact]
    public void Offsets_do_not_expire_by_a_jump_of_the_clock_that_is_still_in_doubt()
    {
        var scene = new Scene(KeepsForADay);
        scene.Commit("g", "orders", 0, 5);
        scene.Pass(Hour);
        scene.SetClock(scene.Now + (720L * Hour));
        scene.DoubtMs = 720L * Hour;
        scene.Expire();
        Assert.Equal("orders-0=5", scene.Offsets("g"));
        scene.DoubtMs = 0;
        scene.Expire();
        Assert.Equal("", scene.Offsets("g"));
    }

    [Fact]
    public void Offsets_expire_some_time_after_their_group_became_empty()
    {
        var scene = new Scene(KeepsForADay);
        var a = scene.Client("a");
        scene.Settle(a);
        a.Commit("orders", 0, 5);
        Live(scene, 30 * Hour, a);
        scene.Expire();
        Assert.Equal("orders-0=5", scene.Offsets("g"));
        a.Leave();
        scene.Pass((24 * Hour) - 1);
        scene.Expire();
        Assert.Equal("orders-0=5", scene.Offsets("g"));
        // Nor does time begin anew when the shard is loaded.
        scene.Reload();
        scene.Pass(1);
        scene.Expire();
        Assert.Equal(("", ""), (scene.Offsets("g"), scene.Groups()));
        Assert.Equal((0, 0), (scene.Replayed().Entries.Count, scene.Replayed(compacted: true).Entries.Count));
    }

    [Fact]
    public void Offsets_that_are_committed_to_an_empty_group_are_kept_for_the_whole_retention_time()
    {
        var scene = new Scene(KeepsForADay);
        var a = scene.Client("a");
        scene.Settle(a);
        a.Commit("orders", 0, 5);
        a.Leave();
        scene.Pass(20 * Hour);
        // An administrator resets an offset like this.
        scene.Commit("g", "orders", 1, 6);
        scene.Pass(4 * Hour);
        scene.Expire();
        Assert.Equal("orders-1=6", scene.Offsets("g"));
    }

    [Fact]
    public void Offsets_of_a_consumer_that_assigns_itself_expire_some_time_after_their_commit()
    {
        var scene = new Scene(KeepsForADay);
        scene.Commit("g", "orders", 0, 5);
        scene.Pass(Hour);
        scene.Commit("g", "orders", 1, 6);
        scene.Pass((23 * Hour) - 1);
        scene.Expire();
        Assert.Equal("orders-0=5 orders-1=6", scene.Offsets("g"));
        scene.Pass(1);
        scene.Expire();
        Assert.Equal(("orders-1=6", "g Empty"), (scene.Offsets("g"), scene.Groups()));
        scene.Pass(Hour);
        scene.Expire();
        Assert.Equal("", scene.Groups());
    }

    [Fact]
    public void Offsets_are_kept_as_long_as_an_old_client_has_asked_for()
    {
        var scene = new Scene(KeepsForADay);
        scene.Committed("g", -1, "", null, new OffsetToCommit("orders", 0, 5, -1, "", Guid.Empty, RetentionMs: Hour));
        scene.Committed("g", -1, "", null, new OffsetToCommit("orders", 1, 6, -1, "", Guid.Empty, RetentionMs: 48 * Hour));
        scene.Pass(Hour - 1);
        scene.Expire();
        Assert.Equal("orders-0=5 orders-1=6", scene.Offsets("g"));
        scene.Pass(1);
        scene.Expire();
        Assert.Equal("orders-1=6", scene.Offsets("g"));
        scene.Reload();
        scene.Pass((47 * Hour) - 1);
        scene.Expire();
        Assert.Equal("orders-1=6", scene.Offsets("g"));
        scene.Pass(1);
        scene.Expire();
        Assert.Equal("", scene.Offsets("g"));
    }

    [Fact]
    public void Offsets_of_topics_that_a_living_group_no_longer_reads_expire()
    {
        var scene = new Scene(KeepsForADay);
        var (a, b) = (scene.Client("a").Reads("orders", "payments"), scene.Client("b").Reads("payments"));
        scene.Settle(a);
        a.Commit("orders", 0, 5);
        a.Commit("payments", 0, 6);
        a.Commit("returns", 0, 7);
        Live(scene, 24 * Hour, a);
        a.Commit("returns", 1, 8);
        // Assignments are not known while members come and go.
        b.Join();
        scene.Expire();
        Assert.Equal("orders-0=5 payments-0=6 returns-0=7 returns-1=8", scene.Offsets("g"));
        a.Join();
        a.Sync();
        scene.Expire();
        Assert.Equal("orders-0=5 payments-0=6 returns-1=8", scene.Offsets("g"));
        a.Leave();
        b.Join();
        b.Sync();
        scene.Expire();
        Assert.Equal("payments-0=6 returns-1=8", scene.Offsets("g"));
    }

    [Fact]
    public void A_group_with_neither_members_nor_offsets_goes_at_once()
    {
        var scene = new Scene(KeepsForADay);
        var (a, b) = (scene.Client("a"), new Client(scene, "b", "h") { RequiresKnownMemberId = true });
        scene.Settle(a);
        b.Join();
        scene.Expire();
        Assert.Equal("g Stable, h Empty", scene.Groups());
        a.Leave();
        scene.Expire();
        // Somebody is about to join the other.
        Assert.Equal("h Empty", scene.Groups());
        scene.Pass(b.SessionTimeoutMs);
        scene.Expire();
        Assert.Equal("", scene.Groups());
    }

    [Fact]
    public void Offset_that_an_old_client_wants_kept_for_some_time_leaves_with_its_topic_too()
    {
        var scene = new Scene(KeepsForADay);
        var (topic, successor) = (Guid.NewGuid(), Guid.NewGuid());
        scene.Topics["orders"] = topic;
        scene.Committed("g", -1, "", null, new OffsetToCommit("orders", 0, 5, -1, "", topic, RetentionMs: Hour));
        scene.Reload();
        Assert.Equal("orders-0=5", scene.Offsets("g"));
        scene.Topics["orders"] = successor;
        Assert.Equal("", scene.Offsets("g"));
    }

    [Fact]
    public void Offset_that_an_earlier_release_wrote_for_an_old_client_expires_when_that_has_said()
    {
        var scene = new Scene(KeepsForADay);
        var value = new OffsetCommitValue { Offset = 5, CommitTimestamp = scene.Now, ExpireTimestamp = scene.Now + Hour };
        scene.Log.Add((new OffsetRecord("g", "orders", 0, null).Encode().Key, VersionPrefixed.Encode(value, 1)));
        scene.Reload();
        scene.Compact(withOldRecords: false);
        scene.Reload();
        scene.Pass(Hour - 1);
        scene.Expire();
        Assert.Equal("orders-0=5", scene.Offsets("g"));
        scene.Pass(1);
        scene.Expire();
        Assert.Equal("", scene.Offsets("g"));
    }

    [Fact]
    public void Offsets_leave_with_their_topic()
    {
        var scene = new Scene();
        var (topic, successor) = (Guid.Parse("00000000-0000-0000-0000-00000000000a"), Guid.Parse("00000000-0000-0000-0000-00000000000b"));
        scene.Topics["orders"] = topic;
        scene.Commit("g", "orders", 0, 5, topicId: topic);
        scene.Commit("g", "orders", 2, 7);
        scene.Commit("g", "payments", 0, 8);
        scene.Commit("h", "orders", 3, 9, topicId: topic);
        scene.Topics["orders"] = successor;
        scene.Commit("g", "orders", 1, 6, topicId: successor);
        // Which topic an offset is of is in the log as well.
        scene.Reload();
        scene.Topics["orders"] = successor;
        // Nobody is told of them any more, and after the next upkeep they are not kept either.
        for (var i = 0; i < 2; i++)
        {
            Assert.Equal(("orders-1=6 orders-2=7 payments-0=8", ""), (scene.Offsets("g"), scene.Offsets("h")));
            Assert.Null(scene.CommittedOffset("g", "orders", 0));
            scene.Expire();
        }

        Assert.Equal(("g Empty", 3), (scene.Groups(), scene.Replayed(compacted: true).Offsets.Of("g").Count));
        scene.Topics["orders"] = null;
        scene.Expire();
        Assert.Equal("payments-0=8", scene.Offsets("g"));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, scene.Commit("g", "orders", 0, 5, topicId: successor));
    }

    private static void Live(Scene scene, int ms, params Client[] clients)
    {
        for (var passed = 0; passed < ms; passed += 5000)
        {
            scene.Pass(5000);
            Assert.All(clients, client => Assert.Equal(ErrorCode.None, client.Heartbeat()));
        }
    }

    [Fact]
    public void A_deleted_topic_concerns_the_groups_that_have_offsets_of_it_and_no_others()
    {
        var scene = new Scene();
        var (first, second) = (Guid.NewGuid(), Guid.NewGuid());
        scene.Topics["orders"] = first;
        foreach (var group in new[] { "reader", "mover", "forgetful", "gone" })
        {
            scene.Commit(group, "orders", 0, 1, topicId: first);
            scene.Commit(group, "orders", 1, 1, topicId: first);
        }

        scene.Commit("other", "payments", 0, 1);
        Assert.Empty(scene.Shard.Orphaned(scene.Context));

        scene.Topics["orders"] = second;
        scene.Commit("mover", "orders", 0, 2, topicId: second);
        scene.Commit("mover", "orders", 1, 2, topicId: second);
        scene.Commit("reader", "orders", 1, 2, topicId: second);
        scene.Decide(effects => scene.Shard.DeleteOffsets("forgetful", [("orders", 0), ("orders", 1)], new ErrorCode[2], effects, scene.Context));
        scene.Decide(effects => scene.Shard.DeleteGroup("gone", effects, scene.Context));
        Assert.Equal(["reader"], scene.Shard.Orphaned(scene.Context));
        Assert.Equal(["reader"], scene.Replayed().Orphaned(scene.Context));

        scene.Expire();
        Assert.Empty(scene.Shard.Orphaned(scene.Context));
    }
}
