using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Tests;

/// <summary>The metrics of groups, and the partitions that their members read.</summary>
public class FiguresTests
{
    private static readonly ShardContext Now = new Scene().Context;

    [Fact]
    public void A_generation_counts_when_its_members_have_their_assignments()
    {
        var scene = new Scene();
        var (a, b) = (scene.Client("a"), scene.Client("b"));
        a.Join();
        Assert.Equal((1, 0), Figures(scene));
        scene.Pass(3000);
        // Joined, and nobody knows yet what to read.
        Assert.Equal((1, 0), Figures(scene));
        a.Sync();
        Assert.Equal((1, 1), Figures(scene));
        b.Join();
        a.Join();
        a.Sync();
        b.Sync();
        Assert.Equal((2, 2), Figures(scene));
        a.Leave();
        b.Join();
        b.Sync();
        Assert.Equal((1, 3), Figures(scene));
        b.Leave();
        // Without members there is nothing to complete.
        Assert.Equal((0, 3), Figures(scene));
    }

    [Fact]
    public void Offsets_expire_when_the_figures_said_and_not_while_the_group_has_members()
    {
        var scene = new Scene();
        var a = scene.Client("a");
        scene.Commit("g", "orders", 0, 5);
        scene.Settle(a);
        Assert.Null(Assert.Single(scene.Shard.Figures()).FirstExpiryMs);
        a.Leave();
        scene.Pass(60_000);
        scene.Commit("g", "orders", 1, 6);
        scene.Pass(Assert.Single(scene.Shard.Figures()).FirstExpiryMs!.Value - scene.Now - 1);
        scene.Expire();
        Assert.NotNull(scene.CommittedOffset("g", "orders", 0));
        scene.Pass(1);
        scene.Expire();
        Assert.Null(scene.CommittedOffset("g", "orders", 0));
        Assert.Equal(scene.Now + 60_000, Assert.Single(scene.Shard.Figures()).FirstExpiryMs);
    }

    [Fact]
    public void Loading_a_log_counts_nothing_again()
    {
        var scene = new Scene();
        scene.Settle(scene.Client("a"));
        Assert.Equal(1, scene.Shard.Figures()[0].Rebalances);
        scene.Reload();
        Assert.Equal((1, 0), Figures(scene));
    }

    /// <summary>Assignments of 32 MiB became 1.4 GB when they were decoded, again at each start.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Decoded_assignments_stay_within_a_memory_of_their_own(bool isLoaded)
    {
        var (members, memory) = (new GroupMemory(1 << 20), new GroupMemory(1 << 20));
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid, members, assignmentMemory: memory);
        string[] groups = [.. Enumerable.Range(0, 200).Select(i => $"g{i}")];
        foreach (var group in groups)
        {
            var record = Record(group, "consumer", Assignment(("orders", [.. Enumerable.Range(0, 100)])));
            if (isLoaded)
            {
                shard.Load(record, Now);
                continue;
            }

            shard.Apply(record, Now, new Effects());
            shard.NextDeadlineMs();
        }

        if (isLoaded)
        {
            Array.ForEach(groups, shard.Prepare);
            shard.Loaded(Now);
        }

        shard.NextDeadlineMs();
        Assert.InRange(memory.Used, memory.Limit * 9 / 10, memory.Limit);
        Assert.InRange(members.Used, 1, members.Limit * 9 / 10);
        Assert.Equal((100, 0), (AssignedOf(shard, groups[0]).Count, AssignedOf(shard, groups[^1]).Count));
    }

    /// <summary>A static member that comes back with other topics goes on reading what it was assigned.</summary>
    [Theory]
    [InlineData(1 << 20, 0)]
    [InlineData(1, 0)]
    [InlineData(1 << 20, 99)]
    public void Offsets_of_an_assigned_topic_stay_although_no_subscription_names_it(int memoryBytes, byte assignmentVersion)
    {
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid, assignmentMemory: new GroupMemory(memoryBytes));
        var assignment = Assignment(("returns", []), ("refunds", [1, 2]), ("orders", [0]));
        assignment[1] = assignmentVersion;
        shard.Load(Record("g", "consumer", assignment, Scene.Subscription("payments")), Now);
        var problems = new ErrorCode[3];
        Assert.Equal(ErrorCode.None, shard.DeleteOffsets("g", [("orders", 0), ("payments", 0), ("returns", 0)], problems, new Effects(), Now));
        Assert.Equal([ErrorCode.GroupSubscribedToTopic, ErrorCode.GroupSubscribedToTopic, ErrorCode.None], problems);
    }

    [Fact]
    public void An_assignment_that_ends_anywhere_is_searched_up_to_there()
    {
        var assignment = Assignment(("orders", [0, 1]), ("payments", [2]));
        var found = Enumerable.Range(0, assignment.Length + 1).Select(length =>
        {
            var search = new TopicSearch(["orders", "payments", "returns"]);
            search.ReadAssignment(assignment[..length]);
            return string.Join(' ', search.Found.Order(StringComparer.Ordinal));
        });
        Assert.Equal(["", "orders", "orders payments"], found.Distinct());
    }

    [Fact]
    public void Assignments_of_consumers_are_read_and_what_cannot_be_read_is_none()
    {
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        shard.Load(Record("g", "consumer", Assignment(("orders", [0, 2]), ("payments", [1]))), Now);
        shard.Load(Record("other", "connect", Assignment(("orders", [0]))), Now);
        shard.Load(Record("odd", "consumer", [0, 1, 255, 255, 255]), Now);
        shard.Load(Record("newer", "consumer", [127, 0, 0, 0]), Now);
        Assert.Equal(
            [new("orders", 0, "client", "/10.0.0.1"), new("orders", 2, "client", "/10.0.0.1"), new("payments", 1, "client", "/10.0.0.1")],
            AssignedOf(shard, "g"));
        Assert.Empty(AssignedOf(shard, "other"));
        Assert.Empty(AssignedOf(shard, "odd"));
        Assert.Empty(AssignedOf(shard, "newer"));
    }

    [Fact]
    public void Rebalance_is_counted_with_its_reason_when_it_begins_and_with_its_duration_when_it_is_done()
    {
        var scene = new Scene();
        var (a, b) = (scene.Client("a"), scene.Client("b"));
        a.Join();
        Assert.Equal("Join 1", Reasons(scene));
        Assert.Equal((GroupState.PreparingRebalance, (long?)null), State(scene));
        scene.Pass(3000);
        Assert.Equal((GroupState.CompletingRebalance, null), State(scene));
        scene.Pass(500);
        a.Sync();
        Assert.Equal((GroupState.Stable, 3500), State(scene));

        // A member that joins during a rebalance starts no other. If all others have joined already, the rebalance restarts and keeps its first start time.
        b.Join();
        scene.Pass(1000);
        a.Join();
        Assert.Equal("Join 2", Reasons(scene));
        scene.Pass(200);
        b.Reads("payments");
        b.Join();
        Assert.Equal("Join 2, MetadataChanged 1", Reasons(scene));
        a.Join();
        scene.Pass(300);
        a.Sync();
        b.Sync();
        Assert.Equal((GroupState.Stable, 1500), State(scene));
        Assert.Equal(5000, Assert.Single(scene.Shard.Figures()).Counters.RebalanceMs);

        // The leader asks with nothing new; nobody leaves by itself; the last one that goes leaves nothing to balance.
        a.Join();
        b.Join();
        a.Sync();
        b.Sync();
        Assert.Equal("Join 2, LeaderRejoined 1, MetadataChanged 1", Reasons(scene));
        b.Leave();
        a.Join();
        a.Sync();
        Assert.Equal("Join 2, LeaderRejoined 1, Leave 1, MetadataChanged 1", Reasons(scene));
        a.Leave();
        Assert.Equal("Join 2, LeaderRejoined 1, Leave 1, MetadataChanged 1", Reasons(scene));
        Assert.Equal((GroupState.Empty, 0), State(scene));
    }

    [Fact]
    public void Members_that_fall_silent_are_another_reason_than_members_that_leave()
    {
        var scene = new Scene();
        var (a, b) = (scene.Client("a"), scene.Client("b"));
        b.SessionTimeoutMs = 6000;
        scene.Settle(a, b);
        scene.Pass(5000);
        a.Heartbeat();
        scene.Pass(2000);
        Assert.Equal("HeartbeatExpired 1, Join 1", Reasons(scene));
        // The next one comes, which is part of the same, and lives, but never asks for its assignment.
        var c = scene.Client("c");
        c.Join();
        a.Join();
        a.Sync();
        for (var i = 0; i < 8; i++)
        {
            scene.Pass(8000);
            a.Heartbeat();
            c.Heartbeat();
        }

        Assert.Equal("HeartbeatExpired 1, Join 1, SyncExpired 1", Reasons(scene));
    }

    [Fact]
    public void A_static_member_that_comes_back_with_news_is_a_reason_of_its_own()
    {
        var scene = new Scene();
        scene.Settle(scene.Client("a").Supports("range", "sticky"), scene.Static("b").Supports("range", "sticky"));
        scene.Static("b").Supports("range", "sticky").Join();
        Assert.Equal("Join 1", Reasons(scene));
        scene.Static("b").Supports("sticky").Join();
        Assert.Equal("Join 1, StaticMemberChanged 1", Reasons(scene));
    }

    [Fact]
    public void Groups_that_are_counted_together_share_what_is_counted_and_a_log_is_loaded_without_asking()
    {
        List<string> asked = [];
        var together = new GroupCounters();
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid, listener: new Listener(group =>
        {
            asked.Add(group);
            return together;
        }));
        shard.Load(Record("g", "consumer", []), Now);
        shard.Load(new GroupRecord("g", null), Now);
        shard.Load(Record("h", "consumer", []), Now);
        Assert.Empty(asked);
        Assert.Same(together, Assert.Single(shard.Figures()).Counters);
        Assert.Equal(["h"], asked);
    }

    [Fact]
    public void Assigned_partitions_that_do_not_exist_are_left_out_and_the_others_count_once()
    {
        var scene = new Scene { Topics = { ["gone"] = null } };
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        shard.Load(Record("g", "consumer", Assignment(("orders", [-1, 7, 7, Scene.Partitions, 200_000]), ("gone", [0]))), scene.Context);
        Assert.Equal([new("orders", 7, "client", "/10.0.0.1")], AssignedOf(shard, "g"));
    }

    /// <summary>An assignment of a MiB can name one partition 240,000 times, and a client id can have 32,767 characters. Both together were ten seconds of work.</summary>
    [Fact]
    public void Assigned_partitions_are_told_apart_within_a_member_and_have_the_beginning_of_its_client_id()
    {
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        var record = Record("g", "consumer", Assignment(("orders", [7, 7]), ("payments", [1]), ("orders", [7, 8])));
        var clientId = new string('c', AssignedPartition.MaxClientIdLength);
        record.Value!.Members = [Member("a", clientId + "1"), Member("b", clientId + "2")];
        shard.Load(record, Now);
        AssignedPartition[] ofEach = [new("orders", 7, clientId, "/h"), new("payments", 1, clientId, "/h"), new("orders", 8, clientId, "/h")];
        Assert.Equal([.. ofEach, .. ofEach], AssignedOf(shard, "g"));
        Assert.Equal([("orders", 7), ("payments", 1), ("orders", 8)], Assert.Single(shard.Figures()).Uncommitted);

        Protocol.Messages.Coordinator.GroupMetadataValue.MemberMetadata Member(string id, string clientId) => new()
        {
            MemberId = id, ClientId = clientId, ClientHost = "/h", SessionTimeout = 1000, Assignment = record.Value!.Members[0].Assignment, Subscription = [],
        };
    }

    /// <summary>Such an assignment took 25 times its size while it was decoded. Some thirty groups filled the heap with that, and stored ones did so again at each start.</summary>
    [Theory]
    [InlineData(0, 64 << 10)]
    [InlineData(1, 100_000 * 40)]
    public void Unknown_topics_of_an_assignment_take_no_more_than_a_string_each(int partitionsOfEach, int maxBytes)
    {
        var scene = new Scene();
        List<(string Name, int[])> unknown = [.. Enumerable.Range(0, 100_000).Select(i => ($"{i}", new int[partitionsOfEach]))];
        unknown.ForEach(topic => scene.Topics[topic.Name] = null);
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        shard.Load(Record("g", "consumer", Assignment([.. unknown, ("orders", [3])])), scene.Context);

        var before = GC.GetAllocatedBytesForCurrentThread();
        shard.Prepare("g");

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, maxBytes);
        Assert.Equal([new("orders", 3, "client", "/10.0.0.1")], AssignedOf(shard, "g"));
    }

    [Fact]
    public void An_assignment_that_is_cut_off_within_its_topics_has_no_partitions()
    {
        const int userDataBytes = 4;
        var whole = Assignment(("orders", [1, 2]), ("payments", [3]));
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        for (var length = 0; length <= whole.Length; length++)
        {
            shard.Load(Record("g", "consumer", whole[..length]), Now);
            Assert.Equal(length >= whole.Length - userDataBytes ? [1, 2, 3] : [], AssignedOf(shard, "g").Select(a => a.Partition));
        }
    }

    [Fact]
    public void A_group_is_charged_for_the_names_of_its_assigned_topics()
    {
        Assert.Equal(4 * 200, BytesWith(new string('t', 201)) - BytesWith("t"));

        // A character takes one byte in the assignment, which counts twice, and two when it is decoded.
        static long BytesWith(string topic)
        {
            var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
            shard.Apply(Record("g", "consumer", Assignment((topic, [0, 1]))), Now, new Effects());
            return shard.Groups.Sum(group => group.Bytes + group.AssignedBytes);
        }
    }

    /// <summary>A static member comes back with a request of a hundred bytes. What all members read was looked through each time, under a lock of all shards.</summary>
    [Fact]
    public void Listener_hears_of_a_static_member_that_comes_back_only_if_it_is_another_client()
    {
        var told = new List<string>();
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid, listener: new Listener(
            _ => new GroupCounters(), assigned => told.Add(string.Join(' ', assigned.Select(a => $"{a.ClientId}:{a.Partition}").Order(StringComparer.Ordinal)))));
        var record = Record("g", "consumer", []);
        record.Value!.Members =
        [
            .. Enumerable.Range(0, 3).Select(i => new Protocol.Messages.Coordinator.GroupMetadataValue.MemberMetadata
            {
                MemberId = $"m{i}", GroupInstanceId = $"{i}", ClientId = $"c{i}", ClientHost = "/h", SessionTimeout = 10_000, Assignment = Assignment(("orders", [i])), Subscription = [],
            }),
        ];
        shard.Apply(record, Now, new Effects());
        Assert.Equal("c0:0 c1:1 c2:2", Assert.Single(told));
        ComeBack("c1");
        ComeBack("c1");
        Assert.Single(told);
        ComeBack("another");
        Assert.Equal(["c0:0 c1:1 c2:2", "another:1 c0:0 c2:2"], told);

        void ComeBack(string clientId)
        {
            var effects = new Effects();
            JoinGroupResponse? answer = null;
            shard.Join(
                new JoinRequest("g", "", "1", clientId, "/h", 10_000, 60_000, "consumer", [("range", [])], RequiresKnownMemberId: true, KnowsSkipAssignment: true),
                joined => answer = joined, effects, Now);
            shard.Apply(Assert.Single(effects.Records), Now, effects);
            effects.Answers.ForEach(given => given.Give());
            Assert.Equal(Protocol.ErrorCode.None, answer!.ErrorCode);
        }
    }

    [Fact]
    public void Members_of_a_group_with_more_than_ten_thousand_partitions_are_not_told_apart_and_its_figures_are_whole()
    {
        const int topics = ClassicGroup.MaxAttributed / Scene.Partitions;
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        (string, int[])[] assigned = [.. Enumerable.Range(0, topics + 1).Select(i => ($"{i}", Enumerable.Range(0, Scene.Partitions).ToArray()))];
        shard.Load(Record("most", "consumer", Assignment(assigned[..topics])), Now);
        shard.Load(Record("more", "consumer", Assignment(assigned)), Now);
        Assert.Equal(Partitions(topics), AssignedOf(shard, "most").Select(a => (a.Topic, a.Partition)));
        Assert.Empty(AssignedOf(shard, "more"));
        Assert.Equal(Partitions(topics + 1), shard.Figures().Single(f => f.GroupId == "more").Uncommitted);

        static IEnumerable<(string, int)> Partitions(int topics) => Enumerable.Range(0, topics).SelectMany(t => Enumerable.Range(0, Scene.Partitions).Select(p => ($"{t}", p)));
    }

    /// <summary>Two hundred assignments of a MiB each kept their shard from its clients for half a minute, at every scrape.</summary>
    [Fact]
    public void Figures_decode_no_assignment()
    {
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        (string, int[])[] assigned = [("orders", [3]), .. Enumerable.Range(0, 20_000).Select(i => ($"{i}", Array.Empty<int>()))];
        shard.Apply(Record("g", "consumer", Assignment(assigned)), Now, new Effects());
        var before = GC.GetAllocatedBytesForCurrentThread();
        var figures = shard.Figures();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 64 << 10);
        Assert.Equal([("orders", 3)], Assert.Single(figures).Uncommitted);
    }

    /// <summary>A member id that was handed out keeps such a group rebalancing for half an hour.</summary>
    [Fact]
    public void A_group_whose_last_member_has_left_is_charged_for_the_assignment_until_its_next_record()
    {
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        shard.Apply(Record("g", "consumer", Assignment(("orders", [.. Enumerable.Range(0, Scene.Partitions)]))), Now, new Effects());
        var group = Assert.Single(shard.Groups);
        group.Remove(group.Members["m"]);
        Assert.InRange(group.AssignedBytes, Scene.Partitions * 200, long.MaxValue);

        var empty = Record("g", "consumer", []);
        empty.Value!.Members = [];
        shard.Apply(empty, Now, new Effects());
        Assert.Equal((0, 0), (group.Bytes, group.AssignedBytes));
    }

    [Fact]
    public void Figures_have_the_partitions_without_a_commit_and_the_time_of_the_last_commit()
    {
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        shard.Load(Record("g", "consumer", Assignment(("orders", [0, 2]), ("payments", [1]))), Now);
        var before = Assert.Single(shard.Figures());
        Assert.Equal([("orders", 0), ("orders", 2), ("payments", 1)], before.Uncommitted);
        Assert.Null(before.LastCommitMs);

        Commit("orders", 2, 5000);
        Commit("payments", 0, 4000);
        var after = Assert.Single(shard.Figures());
        Assert.Equal([("orders", 0), ("payments", 1)], after.Uncommitted);
        Assert.Equal(5000, after.LastCommitMs);

        // Another assignment, and nothing is uncommitted any more.
        shard.Load(Record("g", "consumer", Assignment(("payments", [0]))), Now);
        Assert.Empty(Assert.Single(shard.Figures()).Uncommitted);

        void Commit(string topic, int partition, long timestampMs) => shard.Load(
            new OffsetRecord("g", topic, partition, new Protocol.Messages.Coordinator.OffsetCommitValue { Offset = 1, CommitTimestamp = timestampMs }), Now);
    }

    private static IReadOnlyList<AssignedPartition> AssignedOf(GroupShard shard, string group) => shard.Groups.Single(g => g.Id == group).Assigned;

    private static string Reasons(Scene scene) => string.Join(", ", Enum.GetValues<RebalanceReason>()
        .Select(r => (Reason: r.ToString(), Begun: Assert.Single(scene.Shard.Figures()).Counters.Begun(r)))
        .Where(r => r.Begun > 0).OrderBy(r => r.Reason, StringComparer.Ordinal).Select(r => $"{r.Reason} {r.Begun}"));

    private static (GroupState State, long? LastRebalanceMs) State(Scene scene)
    {
        var figures = Assert.Single(scene.Shard.Figures());
        return (figures.State, figures.LastRebalanceMs);
    }

    private static (int Members, long Rebalances) Figures(Scene scene)
    {
        var figures = Assert.Single(scene.Shard.Figures());
        return (figures.Members, figures.Rebalances);
    }

    private static byte[] Assignment(params (string Topic, int[] Partitions)[] topics) => VersionPrefixed.Encode(
        new ConsumerProtocolAssignment { AssignedPartitions = [.. topics.Select(t => new ConsumerProtocolAssignment.TopicPartition { Topic = t.Topic, Partitions = [.. t.Partitions] })] },
        0);

    private static GroupRecord Record(string group, string protocolType, byte[] assignment, byte[]? subscription = null) => new(group, new Protocol.Messages.Coordinator.GroupMetadataValue
    {
        ProtocolType = protocolType,
        Generation = 1,
        Protocol = "range",
        Leader = "m",
        Members = [new() { MemberId = "m", ClientId = "client", ClientHost = "/10.0.0.1", SessionTimeout = 1000, Assignment = assignment, Subscription = subscription ?? [] }],
    });

    private sealed class Listener(Func<string, GroupCounters> countersOf, Action<IReadOnlyList<AssignedPartition>>? changed = null) : IGroupListener
    {
        public GroupCounters CountersOf(string group) => countersOf(group);

        public void Changed(string group, IReadOnlyList<AssignedPartition> assigned) => changed?.Invoke(assigned);

        public void Committed(string group)
        {
        }

        public void Gone(string group)
        {
        }
    }
}
