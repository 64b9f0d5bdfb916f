using System.Diagnostics;
using System.Runtime.CompilerServices;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Tests;

/// <summary>Clients that ask for much and never come back cannot make a shard take memory without bound.</summary>
public class BoundsTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    [Trait("long", "sizes")]
    public void Member_ids_that_nobody_uses_make_room_for_later_ones()
    {
        var scene = new Scene();
        var early = AskForId(scene, "g");
        for (var i = 0; i < 20_000; i++)
        {
            AskForId(scene, i % 2 == 0 ? "g" : $"group {i}");
        }

        var kept = scene.Shard.Groups.Sum(group => group.Pending.Count);
        Assert.True(kept < 10_000, $"{kept} ids are kept");
        Assert.True(scene.Shard.Groups.Count <= kept, "groups that nobody waits for are gone");
        early.Join();
        Assert.Equal(ErrorCode.UnknownMemberId, early.Error);
        var late = AskForId(scene, "h");
        late.Join();
        scene.Pass(3000);
        Assert.Equal(1, late.Generation);
    }

    /// <summary>A few joins with a long client id pushed out the ids of all other hosts, whose consumers then never got into their groups.</summary>
    [Theory]
    [InlineData(1, 10)]
    [InlineData(1, 30_000)]
    [InlineData(20, 30_000)]
    public void Hosts_that_ask_for_many_member_ids_lose_their_own_first(int hosts, int clientIdLength)
    {
        var scene = new Scene { Host = "modest" };
        var modest = AskForId(scene, "g");
        for (var i = 0; i < 600; i++)
        {
            var request = new JoinRequest(
                "other", "", null, new string('c', clientIdLength), $"greedy {i % hosts}", 10_000, 60_000, "consumer", modest.Protocols, RequiresKnownMemberId: true, KnowsSkipAssignment: true);
            scene.Decide(effects => scene.Shard.Join(request, _ => { }, effects, scene.Context));
        }

        modest.Join();
        scene.Pass(3000);

        Assert.Equal(1, modest.Generation);
    }

    [Theory]
    [InlineData(false, 0, 1)]
    [InlineData(false, 2000, 300)]
    [InlineData(true, 0, 300)]
    public void The_old_member_ids_of_many_hosts_give_way_to_new_ones(bool areUsed, int ageMs, int newcomers)
    {
        var scene = new Scene();
        for (var i = 0; i < 1000; i++)
        {
            scene.Host = $"host {i}";
            var old = AskForId(scene, "old");
            Assert.Equal(ErrorCode.None, areUsed ? old.Leave() : ErrorCode.None);
        }

        scene.Pass(ageMs);
        scene.Host = "new";
        var ids = Enumerable.Range(0, newcomers).Select(_ => AskForId(scene, "g").MemberId).ToHashSet();

        Assert.Equal(ids, scene.Shard.Groups.Single(group => group.Id == "g").Pending.Keys.ToHashSet());
    }

    /// <summary>Each keeps a whole group of over 2 KB in memory. All shards together held 115 MB of them.</summary>
    [Fact]
    public void A_shard_keeps_fewer_unused_member_ids_if_each_has_a_group_of_its_own()
    {
        var scene = new Scene();
        for (var i = 0; i < 1000; i++)
        {
            AskForId(scene, $"group {i}");
        }

        Assert.InRange(scene.Shard.Groups.Count, 200, 250);
    }

    // A group may have tens of thousands of members, and the list of them takes the shard some milliseconds.
    [Fact]
    public void Repeated_joins_and_descriptions_of_an_unchanged_group_share_the_list_of_its_members()
    {
        var scene = new Scene(new GroupOptions { InitialRebalanceDelayMs = 3000 });
        Client[] clients = [scene.Client("a"), scene.Client("b")];
        Array.ForEach(clients, client => client.Join());
        scene.Pass(6000);
        var told = Join().Members;
        Assert.Equal(clients.Select(client => client.MemberId), told.Select(member => member.MemberId));
        Assert.Same(told, Join().Members);
        var described = scene.Shard.Describe("g")!.Members;
        Assert.Same(described, scene.Shard.Describe("g")!.Members);
        Assert.All(described, member => Assert.Empty(member.MemberAssignment));

        Array.ForEach(clients, client => client.Sync());
        var stable = scene.Shard.Describe("g")!.Members;
        Assert.Same(stable, scene.Shard.Describe("g")!.Members);
        Assert.All(stable, member => Assert.NotEmpty(member.MemberAssignment));
        Assert.Equal(ErrorCode.None, clients[1].Leave());
        Assert.Equal(clients[0].MemberId, Assert.Single(scene.Shard.Describe("g")!.Members).MemberId);
        clients[0].Join();
        Assert.Equal([clients[0].MemberId], clients[0].Told);

        JoinGroupResponse Join()
        {
            JoinGroupResponse? answer = null;
            var request = new JoinRequest("g", clients[0].MemberId, null, "a", "host", 10_000, 60_000, "consumer", clients[0].Protocols, RequiresKnownMemberId: false, KnowsSkipAssignment: true);
            scene.Decide(effects => scene.Shard.Join(request, given => answer = given, effects, scene.Context));
            return answer!;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Groups_that_have_neither_members_nor_offsets_any_more_make_room_for_later_ones(bool hadMembers)
    {
        const int groups = 2000;
        var scene = new Scene(new GroupOptions());
        for (var i = 0; i < groups; i++)
        {
            var group = $"group {i}";
            if (hadMembers)
            {
                var client = scene.Client("client", group);
                client.Join();
                Assert.Equal(ErrorCode.None, client.Leave());
            }
            else
            {
                scene.Commit(group, "orders", 0, 1);
                scene.Decide(effects => scene.Shard.DeleteOffsets(group, [("orders", 0)], new ErrorCode[1], effects, scene.Context));
            }

            // As the shard's runner does when a deadline has passed.
            foreach (var entry in scene.Shard.NextDeadlineMs() <= scene.Context.NowMs ? scene.Shard.Due(scene.Context) : [])
            {
                scene.Decide(effects => scene.Shard.Tick(entry, effects, scene.Context));
            }
        }

        Assert.InRange(scene.Shard.Groups.Count, 1, groups / 2);
        Assert.Equal(Enumerable.Range(groups - scene.Shard.Groups.Count, scene.Shard.Groups.Count).Select(i => $"group {i}"), scene.Shard.Entries.OrderBy(id => int.Parse(id[6..])));
    }

    [Fact]
    public void Groups_of_which_nothing_is_left_are_gone()
    {
        var scene = new Scene();
        var refused = scene.Client("refused");
        refused.Protocols = [];
        refused.Join();
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, refused.Error);
        AskForId(scene, "h").Leave();
        AskForId(scene, "i");
        scene.Pass(10_000);
        Assert.Equal("", scene.Groups());
    }

    /// <summary>The numbers of each member were not counted. So the group took more members than its record could hold, and never became stable.</summary>
    [Fact]
    public void Group_takes_no_more_small_members_than_its_record_holds()
    {
        List<GroupRecord> records = [];
        var scene = new Scene(Scene.Patient) { MaxRecordBytes = 10_000, Applied = record => records.Add((GroupRecord)record) };
        var clients = Enumerable.Range(0, 200).Select(i => scene.Client($"c{i}")).ToList();
        clients.ForEach(client => client.Join());
        scene.Pass(6000);

        clients.Single(client => client.Leads).Sync();

        // The leader decides on the assignments. The group's own fields take about as much as a member.
        var record = Assert.Single(records);
        Assert.InRange(record.Encode().Value!.Length - record.Value!.Members.Sum(member => member.Assignment.Length), 9800, 10_200);
        Assert.Equal(200 - record.Value.Members.Count, clients.Count(client => client.Error == ErrorCode.GroupMaxSizeReached));
    }

    [Fact]
    public void Member_is_refused_when_its_metadata_does_not_fit_into_the_groups_record()
    {
        var scene = new Scene { MaxRecordBytes = 10_000 };
        var (a, b, c) = (scene.Client("a"), scene.Client("b"), scene.Client("c"));
        Say(a, 6000);
        Say(b, 3000);
        scene.Settle(a, b);
        Say(c, 3000);
        c.Join();
        Assert.Equal(ErrorCode.GroupMaxSizeReached, c.Error);
        Assert.Equal(ErrorCode.None, a.Heartbeat());
        // What it said before does not count when it says something else.
        Say(a, 2000);
        a.Join();
        c.Join();
        b.Join();
        Assert.Equal([2, 2, 2], new[] { a, b, c }.Select(client => client.Generation));
    }

    [Fact]
    public void Members_of_all_groups_share_one_bound_of_memory()
    {
        var scene = new Scene();
        var clients = Enumerable.Range(0, 20).Select(i => scene.Client("client", $"group {i}")).ToList();
        foreach (var client in clients)
        {
            // Members count twice.
            Say(client, 50_000);
            client.Join();
        }

        Assert.Equal(10, clients.Count(client => client.Waiting > 0));
        Assert.All(clients.Skip(10), client => Assert.Equal(ErrorCode.CoordinatorNotAvailable, client.Error));
        Assert.InRange(scene.Memory.Used, 1_000_000, scene.Memory.Limit);
        // Sessions end, and with them what the members keep.
        scene.Pass(100_000);
        Assert.Equal(0, scene.Memory.Used);
        clients[^1].Join();
        Assert.Equal(1, clients[^1].Waiting);
        scene.Reload();
        Assert.Equal(0, scene.Memory.Used);
    }

    /// <summary>One connection filled the memory with sessions of half an hour, and no new consumer could join.</summary>
    [Fact]
    public void A_host_that_fills_the_memory_of_members_leaves_other_hosts_a_bounded_reserve()
    {
        var scene = new Scene();
        var groups = 0;
        while (Joins("greedy"))
        {
        }

        Assert.InRange(scene.Memory.Used, scene.Memory.Limit - 10_000, scene.Memory.Limit);
        Assert.True(Joins("modest"));
        Assert.False(Joins("greedy"));
        Assert.InRange(Enumerable.Range(0, 1000).Count(i => Joins($"host {i}")), 30, 50);
        Assert.InRange(scene.Memory.Used, scene.Memory.Limit, scene.Memory.Limit * 5 / 4);
        scene.Pass(100_000);
        Assert.Equal(0, scene.Memory.Used);

        bool Joins(string host)
        {
            scene.Host = host;
            var client = scene.Client("client", $"group {groups++}");
            Say(client, 2000);
            client.Join();
            return client.Waiting > 0;
        }
    }

    /// <summary>A rebalance doubled what a group was charged. One client closed the reserve that way, and kept all new consumers out for half an hour.</summary>
    [Fact]
    public void The_rebalances_of_a_host_that_fills_the_memory_of_members_leave_the_reserve_open()
    {
        var scene = new Scene(new GroupOptions()) { Host = "greedy" };
        var greedy = Enumerable.Range(0, 19).Select(i => scene.Client("client", $"group {i}")).ToList();
        foreach (var bytes in (int[])[10, 53_000])
        {
            foreach (var client in greedy)
            {
                Say(client, bytes);
                client.Join();
                client.Sync();
            }
        }

        greedy.ForEach(client => client.Join());
        var charged = scene.Memory.Used;
        Assert.InRange(charged, scene.Memory.Limit * 19 / 10, 2 * scene.Memory.Limit);

        Assert.False(JoinsAndRebalances("greedy"));
        Assert.True(JoinsAndRebalances("modest"));
        // The reserve has sixteen shares.
        Assert.Equal(15, Enumerable.Range(0, 200).Count(i => JoinsAndRebalances($"host {i}")));
        Assert.InRange(scene.Memory.Used - charged, 0, scene.Memory.Limit / 4);
        scene.Pass(100_000);
        Assert.Equal(0, scene.Memory.Used);

        bool JoinsAndRebalances(string host)
        {
            scene.Host = host;
            var client = scene.Client("client", host);
            Say(client, 6300);
            client.Join();
            client.Sync();
            client.Join();
            return client.Generation == 2;
        }
    }

    /// <summary>The second host became the payer, so the first had its share of the reserve again. The two filled the heap that way.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_host_pays_for_its_group_also_after_another_host_has_taken_it_over(bool isRecorded, bool isRestored)
    {
        var scene = new Scene(new GroupOptions());
        for (var i = 0; i < 500; i++)
        {
            var first = Join("first", $"group {i}");
            if (isRecorded)
            {
                first.Sync();
            }

            Join("second", $"group {i}");
            scene.NextAppendFails = isRestored;
            Join("second", $"group {i}");
            scene.NextAppendFails = false;
        }

        Assert.InRange(scene.Memory.Used, scene.Memory.Limit / 2, scene.Memory.Limit * 66 / 64);
        Assert.Equal(1, Join("modest", "billing").Generation);

        Client Join(string host, string group)
        {
            scene.Host = host.PadRight(10);
            var client = scene.Static("client", group);
            Say(client, 5000);
            client.Join();
            return client;
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Members_never_take_more_than_twice_their_limit_and_the_shares_of_their_hosts(int seed)
    {
        const int Hosts = 3;
        var (scene, random) = (new Scene(new GroupOptions()), new Random(seed));
        var clients = Enumerable.Range(0, 120).Select(NewClient).ToArray();
        var most = 0L;
        for (var step = 0; step < 5000; step++)
        {
            var i = random.Next(clients.Length);
            (scene.Host, scene.NextAppendFails) = ($"host {random.Next(Hosts)}", random.Next(20) == 0);
            var client = clients[i] = random.Next(10) == 0 ? NewClient(i) : clients[i];
            Say(client, random.Next(1 + (step * 20)));
            client.Join();
            _ = random.Next(30) == 0 ? client.Leave() : ErrorCode.None;
            clients[random.Next(clients.Length)].Sync();
            most = Math.Max(most, scene.Memory.Used);
        }

        Assert.InRange(most, scene.Memory.Limit * 19 / 10, scene.Memory.Limit * (128 + Hosts) / 64);

        Client NewClient(int i) => new(scene, new string('c', random.Next(1, 500)), $"group {i % 80}") { InstanceId = i % 3 == 0 ? null : $"instance {i}" };
    }

    [Fact]
    public void Offsets_do_not_grow_by_a_reserve_with_each_start()
    {
        var (scene, metadata) = (new Scene(), new string('m', 4000));
        var groups = 0;
        for (var start = 0; start < 16; start++)
        {
            do
            {
                scene.Host = $"host {++groups}";
            }
            while (scene.Commit($"group {groups}", "orders", 0, 1, metadata) == ErrorCode.None);
            scene.Reload();
        }

        Assert.InRange(scene.OffsetMemory.Used, 2 * scene.OffsetMemory.Limit, 2.25 * scene.OffsetMemory.Limit);
    }

    [Fact]
    public void A_host_that_fills_the_memory_of_offsets_keeps_no_other_host_from_committing()
    {
        var (scene, metadata) = (new Scene { Host = "greedy" }, new string('m', 2000));
        var groups = 0;
        while (scene.Commit($"group {groups++}", "orders", 0, 1, metadata) == ErrorCode.None)
        {
        }

        scene.Host = "modest";
        Assert.Equal(ErrorCode.None, scene.Commit("billing", "orders", 0, 7, metadata));
        Assert.Equal(7, Assert.Single(scene.Shard.AllCommittedOffsets("billing", scene.Context)).Value.Offset);
        scene.Reload();
        Assert.Equal(ErrorCode.None, scene.Commit("shipping", "orders", 0, 7, metadata));
        Assert.Equal(ErrorCode.None, scene.Commit("billing", "orders", 1, 7, metadata));
        Assert.Equal(GroupMemory.PayerOf("/2001:db8::1"), GroupMemory.PayerOf("/2001:db8::2:1"));
        Assert.NotEqual(GroupMemory.PayerOf("/2001:db8::1"), GroupMemory.PayerOf("/2001:db8:0:1::1"));
    }

    [Fact]
    public void A_member_makes_no_room_by_joining_again_under_a_shorter_client_id()
    {
        var scene = new Scene(new GroupOptions());
        // All join before any grows. Otherwise the first leaves no room for the others.
        var firsts = Enumerable.Range(0, 6).Select(i => scene.Client(new string('c', 30_000), $"{i}")).ToList();
        firsts.ForEach(first => first.Join());
        foreach (var first in firsts)
        {
            var again = scene.Client("c", first.Group);
            again.MemberId = first.MemberId;
            for (var bytes = 50_000; bytes < 900_000 && first.Error == ErrorCode.None; bytes += 50_000)
            {
                Say(again, bytes);
                again.Join();
            }
        }

        Assert.InRange(scene.Memory.Used, scene.Memory.Limit, 2 * scene.Memory.Limit + 2);
    }

    /// <summary>A client can fill and empty one group after the other, and only the entries are counted.</summary>
    [Fact]
    public void A_group_keeps_no_room_for_offsets_that_were_deleted()
    {
        var scene = new Scene();
        var all = Enumerable.Range(0, 20).SelectMany(t => Enumerable.Range(0, Scene.Partitions).Select(p => (Topic: $"t{t}", Partition: p))).ToList();
        all.ForEach(o => Assert.Equal(ErrorCode.None, scene.Commit("g", o.Topic, o.Partition, 7)));
        all[1..].ForEach(o => scene.Shard.Offsets.Apply(new OffsetRecord("g", o.Topic, o.Partition, null)));

        Assert.Equal("t0-0=7", scene.Offsets("g"));
        Assert.InRange(scene.Shard.CommittedBy("g")!.All.Capacity, 1, 16);
    }

    /// <summary>A log may tell of a million groups that are gone. A broker that kept them until the end of the load could not start.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_load_keeps_nothing_of_a_group_that_is_gone(bool wasRecorded)
    {
        var scene = new Scene();
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid);
        shard.Load(new OffsetRecord("stays", "t", 0, new OffsetCommitValue { Offset = 7 }), scene.Context);

        var id = LoadGroupThatGoes();

        GC.Collect();
        Assert.False(id.IsAlive);
        shard.Loaded(scene.Context);
        Assert.Equal(["stays"], shard.Entries);
        Assert.Equal(7, Assert.Single(shard.Offsets.Of("stays")).Value.Offset);

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference LoadGroupThatGoes()
        {
            var group = new string('g', 10);
            shard.Load(wasRecorded ? new GroupRecord(group, new GroupMetadataValue()) : new OffsetRecord(group, "t", 0, new OffsetCommitValue()), scene.Context);
            shard.Load(wasRecorded ? new GroupRecord(group, null) : new OffsetRecord(group, "t", 0, null), scene.Context);
            return new WeakReference(group);
        }
    }

    /// <summary>Other loads wait while the memory is full, so they have to see it at once.</summary>
    [Fact]
    public void Members_count_while_their_shard_loads()
    {
        var scene = new Scene();
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid, scene.Memory);

        shard.Load(new GroupRecord("g", new GroupMetadataValue { Members = [new() { MemberId = "m", Subscription = new byte[100_000] }] }), scene.Context);
        Assert.InRange(scene.Memory.Used, 200_000, 210_000);

        shard.Load(new GroupRecord("g", null), scene.Context);
        Assert.Equal(0, scene.Memory.Used);
    }

    /// <summary>A load may fail because the heap is full. If the shard then kept its groups, the heap would stay full.</summary>
    [Fact]
    public void A_shard_needs_no_memory_for_each_group_to_give_them_up()
    {
        var scene = new Scene();
        var shard = new GroupShard(new GroupOptions(), Guid.NewGuid, offsetMemory: scene.OffsetMemory);
        for (var i = 0; i < 50_000; i++)
        {
            shard.Load(new OffsetRecord($"g{i}", "t", 0, new OffsetCommitValue()), scene.Context);
        }

        var before = GC.GetAllocatedBytesForCurrentThread();
        shard.Abandon(ErrorCode.NotCoordinator, new Effects());

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 50_000);
        Assert.Equal((0, 0), (shard.Entries.Count, scene.OffsetMemory.Used));
    }

    /// <summary>An answer repeats the metadata in UTF-8. A group that was charged less could commit more than OffsetFetch can send.</summary>
    [Fact]
    public void Metadata_counts_with_its_bytes_on_the_wire_when_those_are_more()
    {
        var scene = new Scene();
        scene.Commit("g", "t", 0, 1);
        var without = scene.OffsetMemory.Used;

        scene.Commit("g", "t", 0, 2, new string('€', 1000));

        Assert.Equal(3000, scene.OffsetMemory.Used - without);
    }

    /// <summary>A load brings them back. One client left 310,000 of them within a limit that holds 48,000.</summary>
    [Fact]
    public void Members_that_have_left_count_until_the_group_is_recorded_without_them()
    {
        var scene = new Scene();
        var clients = Enumerable.Range(0, 200).Select(i => scene.Static($"c{i}")).ToList();
        scene.Settle([.. clients]);
        clients[1..].ForEach(client => Assert.Equal(ErrorCode.None, client.Leave()));
        scene.Pass(1);
        var charged = scene.Memory.Used;

        scene.Reload();
        scene.Pass(1);

        Assert.Equal(200, scene.Shard.Describe("g")!.Members.Count);
        Assert.InRange(scene.Memory.Used, 100_000, charged);
        scene.Pass(1_000_000);
        Assert.Equal(0, scene.Memory.Used);
    }

    [Fact]
    public void A_group_keeps_no_room_for_members_that_have_left()
    {
        var scene = new Scene();
        var clients = Enumerable.Range(0, 200).Select(i => scene.Static($"c{i}")).ToList();
        scene.Settle([.. clients]);
        clients[1..].ForEach(client => Assert.Equal(ErrorCode.None, client.Leave()));
        clients[0].Join();

        var group = Assert.Single(scene.Shard.Groups);
        Assert.Equal([clients[0].MemberId], group.Members.Keys);
        Assert.All((int[])[group.Members.Capacity, group.Instances.Capacity, group.Pending.Capacity, group.PendingSync.Capacity], capacity => Assert.InRange(capacity, 0, 16));
    }

    [Fact]
    public void A_commit_makes_no_room_by_naming_a_partition_again_and_again()
    {
        var scene = new Scene();
        var metadata = new string('m', 4000);
        OffsetToCommit At(string topic, int partition, string text) => new(topic, partition, 1, -1, text, default);
        Assert.Equal(ErrorCode.None, scene.Commit("g", "large", 0, 1, metadata));
        for (var round = 0; round < 10; round++)
        {
            OffsetToCommit[] offsets = [.. Enumerable.Repeat(At("large", 0, ""), 120), .. Enumerable.Range(0, 100).Select(p => At($"t{round}", p, metadata)), At("large", 0, metadata)];
            Assert.Equal(ErrorCode.None, scene.Decide(effects => scene.Shard.CommitOffsets("g", -1, "", null, offsets, new ErrorCode[offsets.Length], effects, scene.Context)));
        }

        Assert.InRange(scene.OffsetMemory.Used, scene.OffsetMemory.Limit / 2, scene.OffsetMemory.Limit);
        Assert.Equal(metadata, scene.CommittedOffset("g", "large", 0)!.Metadata);
    }

    [Fact]
    public void Protocols_count_as_memory_even_if_they_say_nothing()
    {
        var scene = new Scene();
        var clients = Enumerable.Range(0, 200).Select(i => scene.Client("client", $"{i}")).ToList();
        foreach (var client in clients)
        {
            client.Protocols = [.. Enumerable.Range(0, ClassicGroup.MaxProtocols).Select(i => ($"{i}", Array.Empty<byte>()))];
            client.Join();
        }

        Assert.InRange(clients.Count(client => client.Waiting > 0), 25, 75);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, clients[^1].Error);
    }

    /// <summary>The shard keeps a group's last record, with all that its members said then.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Subscriptions_count_as_memory_until_the_groups_next_record(bool leaves)
    {
        var scene = new Scene(new GroupOptions());
        var accepted = 0;
        for (; accepted < 20 && Takes($"{accepted}"); accepted++)
        {
        }

        Assert.InRange(accepted, 9, 10);
        scene.Pass(2_000_000);
        Assert.Equal(0, scene.Memory.Used);

        bool Takes(string group)
        {
            var (client, other) = (scene.Client("client", group), new Client(scene, "other", group) { RequiresKnownMemberId = true });
            Say(client, 50_000);
            client.Join();
            if (client.Error != ErrorCode.None)
            {
                Assert.Equal(ErrorCode.CoordinatorNotAvailable, client.Error);
                return false;
            }

            client.Sync();
            Say(client, 1);
            if (!leaves)
            {
                client.Join();
                return true;
            }

            // The rebalance waits for a client that was told its id.
            other.Join();
            client.Join();
            client.Leave();
            Assert.Equal((GroupState.PreparingRebalance, 0), scene.Shard.Groups.Where(g => g.Id == group).Select(g => (g.State, g.Members.Count)).Single());
            return true;
        }
    }

    [Fact]
    public void A_group_whose_members_are_all_new_can_go_on_after_newcomers_have_filled_the_memory()
    {
        var scene = new Scene(new GroupOptions());
        var (first, second) = (scene.Client("first"), new Client(scene, "second", "g") { RequiresKnownMemberId = true });
        Say(first, 300_000);
        first.Join();
        first.Sync();
        second.Join();
        first.Join();
        first.Leave();
        second.Join();
        Assert.True(second.Leads);
        var others = Enumerable.Range(0, 30).Select(i => scene.Client("client", $"{i}")).ToList();
        foreach (var other in others)
        {
            Say(other, 50_000);
            other.Join();
        }

        Assert.Equal(ErrorCode.CoordinatorNotAvailable, others[^1].Error);
        var error = ErrorCode.UnknownServerError;
        var assignments = new Dictionary<string, byte[]> { [second.MemberId] = new byte[100_000] };
        scene.Decide(effects => scene.Shard.Sync("g", 2, second.MemberId, null, null, null, assignments, answer => error = answer.ErrorCode, effects, scene.Context));
        Assert.Equal(ErrorCode.None, error);
    }

    [Theory]
    [InlineData(255, ErrorCode.None)]
    [InlineData(256, ErrorCode.InvalidGroupId)]
    public void New_groups_have_ids_of_at_most_255_characters(int length, ErrorCode expected)
    {
        var scene = new Scene(new GroupOptions());
        var (joined, committed) = (new string('j', length), new string('c', length));
        var client = scene.Client("client", joined);
        client.Join();
        Assert.Equal(expected, client.Error);
        Assert.Equal(expected, scene.Commit(committed, "orders", 0, 1));
        Assert.Equal(expected == ErrorCode.None ? [committed, joined] : [], scene.Shard.Entries.Order(StringComparer.Ordinal));
    }

    /// <summary>Earlier releases took ids of any length.</summary>
    [Fact]
    public void Groups_in_the_log_go_on_however_long_their_ids_are()
    {
        var group = new string('g', 30_000);
        var scene = new Scene(new GroupOptions());
        LoadGroups(scene, group);
        var client = scene.Client("client", group);
        client.Join();
        client.Sync();
        Assert.Equal((ErrorCode.None, 1), (client.Error, client.Generation));
        Assert.Equal(ErrorCode.None, client.Commit("orders", 0, 5));
        scene.Reload();
        Assert.Equal(ErrorCode.None, client.Heartbeat());
        Assert.Equal("orders-0=5", scene.Offsets(group));
    }

    [Fact]
    public void Long_names_of_groups_count_as_memory()
    {
        var scene = new Scene();
        var groups = Enumerable.Range(0, 40).Select(i => $"{i}{new string('g', 30_000)}").ToArray();
        LoadGroups(scene, groups);
        var clients = groups.Select(group => scene.Client("client", group)).ToList();
        clients.ForEach(client => client.Join());
        Assert.InRange(clients.Count(client => client.Waiting > 0), 14, 17);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, clients[^1].Error);
    }

    /// <summary>A group without members keeps its protocol type as long as its offsets.</summary>
    [Theory]
    [InlineData(255, ErrorCode.None)]
    [InlineData(256, ErrorCode.InconsistentGroupProtocol)]
    public void Protocol_types_have_at_most_255_characters(int length, ErrorCode expected)
    {
        var scene = new Scene(new GroupOptions());
        var client = scene.Client("client");
        client.ProtocolType = new string('p', length);
        client.Join();
        Assert.Equal(expected, client.Error);
    }

    /// <summary>The names that all members offer are compared whenever a static member comes back.</summary>
    [Theory]
    [InlineData(255, ErrorCode.None)]
    [InlineData(256, ErrorCode.InconsistentGroupProtocol)]
    public void Names_of_protocols_have_at_most_255_characters(int length, ErrorCode expected)
    {
        var scene = new Scene(new GroupOptions());
        var client = scene.Client("client").Supports("range", new string('p', length));
        client.Join();
        Assert.Equal(expected, client.Error);
    }

    [Fact]
    public void Assignments_count_as_memory_and_are_refused_when_there_is_no_room()
    {
        var scene = new Scene(new GroupOptions());
        var errors = new List<ErrorCode>();
        var clients = Enumerable.Range(0, 20).Select(i => scene.Client("client", $"{i}")).ToList();
        clients.ForEach(client => Assign(client, 48_500));
        Assert.Equal([.. Enumerable.Repeat(ErrorCode.None, 10), .. Enumerable.Repeat(ErrorCode.CoordinatorNotAvailable, 10)], errors);
        Assert.InRange(scene.Memory.Used, 1_000_000, scene.Memory.Limit);
        // A group that has assignments can go on: a member may have to take what another one had.
        Assign(clients[0], 200_000);
        Assert.Equal(ErrorCode.None, errors[^1]);
        // Sessions end, and with them what the members keep.
        scene.Pass(100_000);
        Assert.Equal(0, scene.Memory.Used);

        void Assign(Client client, int bytes)
        {
            client.Join();
            var assignments = new Dictionary<string, byte[]> { [client.MemberId] = new byte[bytes] };
            scene.Decide(effects => scene.Shard.Sync(
                client.Group, client.Generation, client.MemberId, null, "consumer", "range", assignments, answer => errors.Add(answer.ErrorCode), effects, scene.Context));
        }
    }

    [Fact]
    public void Members_that_are_loaded_can_rejoin_after_newcomers_have_filled_the_memory()
    {
        var scene = new Scene(new GroupOptions());
        var members = Enumerable.Range(0, 8).Select(i => scene.Client("client", $"{i}")).ToList();
        foreach (var member in members)
        {
            member.Protocols = [("range", new byte[25_000]), ("roundrobin", new byte[25_000])];
            member.Join();
            member.Sync();
        }

        // A group's record has one protocol of each member.
        scene.Reload();
        var newcomers = 0;
        while (newcomers < 100 && ComesIn())
        {
            newcomers++;
        }

        Assert.InRange(newcomers, 5, 50);
        members.ForEach(member => member.Join());
        Assert.All(members, member => Assert.Equal((ErrorCode.None, 2), (member.Error, member.Generation)));
        Assert.False(ComesIn());

        bool ComesIn()
        {
            var client = scene.Client("client", $"newcomer {newcomers}");
            Say(client, 50_000);
            client.Join();
            return client.Error == ErrorCode.None;
        }
    }

    /// <summary>It took minutes when each request looked through all members. Now it takes a fraction of a second, so the test does not depend on how busy the machine is.</summary>
    [Fact]
    public void Requests_of_one_member_do_not_look_through_all_others()
    {
        const int members = 100_000, untilAllSessionsEnded = 400_000;
        var scene = new Scene();
        var shard = new GroupShard(Scene.Patient, Guid.NewGuid);
        var request = new JoinRequest("crowd", "", null, "client", "host", 10_000, 1000, "consumer", [("range", [])], RequiresKnownMemberId: false, KnowsSkipAssignment: true);
        var began = Stopwatch.StartNew();
        for (var i = 0; i < members && began.Elapsed < Patience; i++)
        {
            shard.Join(request, _ => { }, new Effects(), scene.Context);
            shard.NextDeadlineMs();
        }

        var later = scene.Context with { NowMs = untilAllSessionsEnded };
        Assert.Equal(["crowd"], shard.Due(later));
        shard.Tick("crowd", new Effects(), later);
        Assert.Empty(shard.Describe("crowd")!.Members);
        Assert.InRange(began.Elapsed, TimeSpan.Zero, Patience);
    }

    [Fact]
    public void Offsets_of_all_groups_share_one_bound_and_each_group_can_go_on_where_it_was()
    {
        var scene = new Scene();
        var text = new string('m', 4000);
        var accepted = 0;
        while (accepted < 1000 && scene.Commit($"{accepted}", "orders", 0, 1, text) == ErrorCode.None)
        {
            accepted++;
        }

        Assert.InRange(accepted, 85, 100);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, scene.Commit("late", "orders", 0, 1, text));
        Assert.Equal(ErrorCode.None, scene.Commit("0", "orders", 0, 2, text));
        while (scene.Commit("short", "orders", accepted, 1) == ErrorCode.None)
        {
            accepted++;
        }

        // Longer metadata than there is room for.
        Assert.Equal(ErrorCode.None, scene.Commit("0", "orders", 0, 3, text + new string('m', 90)));
        Assert.Equal(ErrorCode.None, scene.Commit("1", "orders", 0, 3, text + new string('m', 90)));
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, scene.Commit("0", "orders", 1, 1, text));

        var used = scene.OffsetMemory.Used;
        scene.Reload();
        Assert.Equal(used, scene.OffsetMemory.Used);
        scene.Decide(effects => scene.Shard.DeleteGroup("0", effects, scene.Context));
        Assert.Equal(ErrorCode.None, scene.Commit("late", "orders", 0, 1, text));
        scene.Topics["orders"] = null;
        scene.Expire();
        Assert.Equal(0, scene.OffsetMemory.Used);
    }

    /// <summary>A consumer read, and could not commit. After its restart it began at the end of the log, and so skipped records.</summary>
    [Fact]
    public void A_consumer_joins_only_if_there_is_memory_for_its_offsets_and_can_commit_them_then()
    {
        var scene = new Scene();
        Client early = scene.Client("early", "early"), late = scene.Client("late", "late"), known = scene.Client("known", "0"), worker = scene.Client("worker", "connect");
        worker.ProtocolType = "connect";
        scene.Settle(early);
        var groups = 0;
        while (scene.Commit($"{groups}", "orders", 0, 1) == ErrorCode.None)
        {
            groups++;
        }

        late.Join();

        Assert.Equal(ErrorCode.CoordinatorNotAvailable, late.Error);
        Assert.DoesNotContain("late", scene.Groups(), StringComparison.Ordinal);
        Assert.All(Enumerable.Range(0, 100), partition => Assert.Equal(ErrorCode.None, early.Commit("orders", partition, 7)));
        scene.Settle(known);
        Assert.Equal(ErrorCode.None, known.Commit("payments", 0, 8));
        scene.Settle(worker);
        Assert.Equal(ErrorCode.None, worker.Error);
        scene.Reload();
        Assert.Equal((7, 8), (scene.CommittedOffset("early", "orders", 99)!.Offset, scene.CommittedOffset("0", "payments", 0)!.Offset));

        Enumerable.Range(1, 20).ToList().ForEach(group => scene.Decide(effects => scene.Shard.DeleteGroup($"{group}", effects, scene.Context)));
        scene.Settle(late);
        Assert.Equal(ErrorCode.None, late.Commit("orders", 0, 9));
    }

    /// <summary>librdkafka commits nothing on a quiet topic. After its restart it waited like a newcomer, and missed the records of that time.</summary>
    [Fact]
    public void A_consumer_that_has_never_committed_comes_back_to_its_group_while_the_memory_is_full()
    {
        var scene = new Scene();
        Client before = scene.Client("before"), after = scene.Client("after");
        scene.Settle(before);
        _ = Enumerable.Range(0, 1000).First(group => scene.Commit($"{group}", "orders", 0, 1) != ErrorCode.None);
        Assert.Equal(ErrorCode.None, before.Leave());

        after.Join();

        Assert.Equal(ErrorCode.None, after.Error);
        scene.Pass(2 * Scene.Patient.InitialRebalanceDelayMs);
        after.Sync();
        Assert.Equal(ErrorCode.None, after.Commit("orders", 0, 1));
    }

    /// <summary>The owner compacts its log when this figure has shrunk.</summary>
    [Fact]
    public void The_memory_of_a_shard_is_that_of_its_members_and_its_offsets()
    {
        var scene = new Scene();
        var member = scene.Client("a");
        scene.Settle(member);
        member.Commit("orders", 0, 1);

        Assert.InRange(scene.Memory.Used, 1, scene.Memory.Limit);
        Assert.Equal(scene.Memory.Used + scene.OffsetMemory.Used, scene.Shard.MemoryBytes);
    }

    [Fact]
    public void One_commit_to_many_topics_stays_within_the_limit()
    {
        var scene = new Scene();
        OffsetToCommit[] offsets = [.. Enumerable.Range(0, 4000).Select(i => new OffsetToCommit($"t{i}", 0, 1, -1, "", Guid.Empty))];
        var problems = new ErrorCode[offsets.Length];

        scene.Decide(effects => scene.Shard.CommitOffsets("g", -1, "", null, offsets, problems, effects, scene.Context));

        Assert.Equal((ErrorCode.None, ErrorCode.CoordinatorNotAvailable), (problems[0], problems[^1]));
        Assert.InRange(scene.OffsetMemory.Used * 100 / scene.OffsetMemory.Limit, 99, 100);
    }

    [Fact]
    public void Members_commit_new_partitions_up_to_half_as_much_again_as_the_limit()
    {
        var scene = new Scene();
        var member = scene.Client("a");
        scene.Settle(member);

        var refused = Enumerable.Range(0, 10_000).First(partition => member.Commit("orders", partition, 1) != ErrorCode.None);

        Assert.InRange(scene.OffsetMemory.Used * 100 / scene.OffsetMemory.Limit, 149, 150);
        Assert.Equal(ErrorCode.None, member.Commit("orders", refused - 1, 2));
    }

    [Fact]
    public void A_commit_that_names_known_and_new_partitions_is_refused_only_for_the_new_ones_when_the_memory_is_full()
    {
        var scene = new Scene();
        scene.Commit("g", "orders", 1, 5);
        scene.Commit("g", "orders", 3, 5);
        for (var i = 0; scene.Commit("others", "orders", i, 1) == ErrorCode.None; i++)
        {
        }

        var problems = new ErrorCode[4];
        Assert.Equal(ErrorCode.None, scene.Decide(effects => scene.Shard.CommitOffsets(
            "g", -1, "", null, [.. Enumerable.Range(0, 4).Select(p => new OffsetToCommit("orders", p, 6, -1, "", Guid.Empty))], problems, effects, scene.Context)));
        Assert.Equal([ErrorCode.CoordinatorNotAvailable, ErrorCode.None, ErrorCode.CoordinatorNotAvailable, ErrorCode.None], problems);
        Assert.Equal("orders-1=6 orders-3=6", scene.Offsets("g"));
    }

    /// <summary>Each request brings strings of its own, and a group's id may have 64 KB.</summary>
    [Fact]
    public void Names_of_groups_and_topics_are_kept_once_however_many_offsets_have_them()
    {
        var scene = new Scene();
        var names = Enumerable.Range(0, 100).SelectMany(i => Commit(scene, i / 10, i % 10)).ToList();
        GC.Collect();
        Assert.Equal(10 + 10, names.Count(name => name.IsAlive));
        scene.Reload();
        var topics = Enumerable.Range(0, 10).SelectMany(g => scene.Shard.Offsets.Of($"group {g}").Keys).Select(offset => offset.Topic).ToList();
        Assert.Equal(100, topics.Count);
        Assert.Equal(10, topics.Distinct<object>(ReferenceEqualityComparer.Instance).Count());

        // In a method of its own, whose variables are gone when it returns.
        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference[] Commit(Scene scene, int groupNumber, int topicNumber)
        {
            var (group, topic) = ($"group {groupNumber}", $"topic {topicNumber}");
            Assert.Equal(ErrorCode.None, scene.Commit(group, topic, 0, 1));
            return [new WeakReference(group), new WeakReference(topic)];
        }
    }

    [Fact]
    public void Offsets_that_fit_no_batch_are_refused_before_their_records_are_made()
    {
        var scene = new Scene();
        var offsets = Enumerable.Repeat(new OffsetToCommit("orders", 0, 1, -1, "", Guid.Empty), 1_000_000).ToList();
        var records = 0;
        Assert.Equal(ErrorCode.UnknownServerError, scene.Decide(effects =>
        {
            var error = scene.Shard.CommitOffsets("g", -1, "", null, offsets, new ErrorCode[offsets.Count], effects, scene.Context);
            records = effects.Records.Count;
            return error;
        }));
        Assert.Equal(0, records);
    }

    /// <summary>The subscriptions of a group that no record can hold may be as large as the memory of all members.</summary>
    [Theory]
    [InlineData(0, ErrorCode.None)]
    [InlineData(1, ErrorCode.NonEmptyGroup)]
    public void Subscriptions_are_not_read_for_a_deletion_of_no_offset_or_in_a_group_that_cannot_become_stable(int offsets, ErrorCode expected)
    {
        var scene = new Scene { MaxRecordBytes = 50_000 };
        var subscription = Scene.Subscription([.. Enumerable.Range(0, 1000).Select(i => $"topic {i}")]);
        for (var i = 0; i < 10; i++)
        {
            var client = scene.Client("client");
            client.Protocols = [("large", subscription), ("small", [])];
            client.Join();
            Assert.Equal(1, client.Waiting);
        }

        var before = GC.GetAllocatedBytesForCurrentThread();
        var error = scene.Shard.DeleteOffsets("g", [.. Enumerable.Range(0, offsets).Select(p => ("orders", p))], new ErrorCode[offsets], new Effects(), scene.Context);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 20_000);
        Assert.Equal(expected, error);
    }

    private static void Say(Client client, int bytes) => client.Protocols = [("range", new byte[bytes])];

    /// <summary>Loads groups without members. They may have ids that no new group can have.</summary>
    private static void LoadGroups(Scene scene, params string[] groups)
    {
        scene.Log.AddRange(groups.Select(group => new GroupRecord(group, new GroupMetadataValue { ProtocolType = "consumer" }).Encode()));
        scene.Reload();
    }

    /// <summary>A client that knows its member id and has not joined with it.</summary>
    private static Client AskForId(Scene scene, string group)
    {
        var client = new Client(scene, "client", group) { RequiresKnownMemberId = true };
        client.Join();
        Assert.Equal(ErrorCode.MemberIdRequired, client.Error);
        return client;
    }
}
