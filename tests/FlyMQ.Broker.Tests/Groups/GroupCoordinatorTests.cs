using System.Collections.Immutable;
using System.Net;
using System.Runtime.CompilerServices;
using FlyMQ.Broker.Apis.Groups;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tests.Security;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Groups;

public sealed class GroupCoordinatorTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task A_request_comes_in_between_the_deletions_of_groups_with_many_offsets()
    {
        const int offsets = 5000;
        string[] groups = [.. Enumerable.Range(0, 10).Select(i => $"g{i}")];
        await using var scene = new ShardScene();
        await using var coordinator = await LeadAsync(scene);
        foreach (var group in groups)
        {
            Assert.Equal(ErrorCode.None, await CommitAsync(group));
        }

        var decided = 0;
        Task<int>? other = null;
        var deleted = await coordinator.AskEachAsync(
            groups,
            group => group,
            (shard, effects, group, now) =>
            {
                decided++;
                other ??= coordinator.AskAsync("other", (_, _, _) => decided, _ => -1, Context(0)).AsTask();
                return (group, shard.DeleteGroup(group, effects, now));
            },
            (group, error) => (group, error),
            Context(0));
        Assert.Equal(groups.Select(group => (group, ErrorCode.None)), deleted);
        Assert.Equal(2, await other!);
        Assert.Empty((await coordinator.ListAsync(Context(0))).Groups);

        async Task<ErrorCode> CommitAsync(string group) => await coordinator.AskAsync(
            group,
            (shard, effects, now) => shard.CommitOffsets(
                group, -1, "", null, [.. Enumerable.Range(0, offsets).Select(p => new OffsetToCommit("orders", p, 1, -1, "", Guid.Empty))], new ErrorCode[offsets], effects, now),
            error => error,
            Context(0));
    }

    [Fact]
    public async Task Reason_of_a_member_is_let_go_while_it_waits_for_the_others()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await LeadAsync(scene);
        var joining = new JoinGroupHandler(coordinator);
        var first = await Join("").Joined;
        var (joined, reason) = Join("");
        // The next answer comes after the shard has decided about the second member.
        Assert.Single((await coordinator.ListAsync(Context(0))).Groups);
        GC.Collect();
        Assert.Equal((false, false), (reason.IsAlive, joined.IsCompleted));
        await Join(first.MemberId).Joined;
        Assert.Equal((ErrorCode.None, 2), ((await joined).ErrorCode, (await joined).GenerationId));

        // In a method of its own, whose variables are gone when it returns.
        [MethodImpl(MethodImplOptions.NoInlining)]
        (Task<JoinGroupResponse> Joined, WeakReference Reason) Join(string memberId)
        {
            var reason = new string('r', short.MaxValue);
            var request = new JoinGroupRequest
            {
                GroupId = "g", MemberId = memberId, SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer",
                Protocols = [new() { Name = "range", Metadata = [] }], Reason = reason,
            };
            return (joining.HandleAsync(request, Context(3)).AsTask(), new WeakReference(reason));
        }
    }

    /// <summary>A member is counted with the client id of its first join, and stays until the rebalance ends.</summary>
    [Fact]
    public async Task Request_of_a_member_is_let_go_when_its_client_has_gone()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await LeadAsync(scene);
        var joining = new JoinGroupHandler(coordinator);
        using var gone = new CancellationTokenSource();
        await joining.HandleAsync(Request(), Context(3));
        var request = Join();
        Assert.Single((await coordinator.ListAsync(Context(0))).Groups);
        await gone.CancelAsync();
        await Until.TrueAsync(
            () =>
            {
                GC.Collect();
                return Task.FromResult(!request.IsAlive);
            },
            "the end of the request's objects");

        static JoinGroupRequest Request() => new()
        {
            GroupId = "g", MemberId = "", SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer", Protocols = [new() { Name = "range", Metadata = [] }],
        };

        // In a method of its own, whose variables are gone when it returns.
        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference Join()
        {
            var request = Request();
            _ = joining.HandleAsync(request, Context(3, gone.Token)).AsTask();
            return new WeakReference(request);
        }
    }

    /// <summary>An answer waits for the flush of what it tells. Its room is free once its client has gone, and the client can come again with the next request.</summary>
    [Theory]
    [InlineData("read")]
    [InlineData("read several")]
    [InlineData("leave")]
    public async Task Answer_that_waits_for_a_flush_is_let_go_when_its_client_has_gone(string request)
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time) { Flushes = false };
        await using var coordinator = await LeadAsync(scene, time: time);
        using var gone = new CancellationTokenSource();
        var decided = new TaskCompletionSource<WeakReference>(TaskCreationOptions.RunContinuationsAsynchronously);
        StartCommit(coordinator, "g");
        Task? reading = request switch
        {
            "read" => coordinator.ReadAsync("g", (_, _) => Build(), _ => new object(), Context(0, gone.Token)).AsTask(),
            "read several" => coordinator.ReadEachAsync(["g"], group => group, (_, _, _) => Build(), (_, _) => new object(), Context(0, gone.Token)).AsTask(),
            _ => coordinator.AskAsync("g", (_, _, _) => Build(), _ => new object(), Context(0, gone.Token), endsWithClient: false).AsTask(),
        };
        var answer = await decided.Task.WaitAsync(Patience);

        await gone.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        reading = null;
        await Until.TrueAsync(
            () =>
            {
                GC.Collect();
                return Task.FromResult(!answer.IsAlive);
            },
            "the end of the answer's objects");

        object Build()
        {
            var built = new object();
            decided.SetResult(new WeakReference(built));
            return built;
        }
    }

    /// <summary>After a time-out the client asked for another id, and its group waited a whole session for the first one.</summary>
    [Fact]
    public async Task A_new_member_gets_its_id_and_a_replaced_one_is_fenced_while_a_flush_stands_still()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time) { Flushes = false };
        await using var coordinator = await LeadAsync(scene, time: time, options: new CoordinatorOptions { Groups = new() { InitialRebalanceDelayMs = 3000 } });
        StartCommit(coordinator, "g");

        var unknown = await JoinAsync(instance: null);
        var replaced = JoinAsync("reader-1");
        _ = JoinAsync("reader-1");

        Assert.Equal(ErrorCode.MemberIdRequired, unknown.ErrorCode);
        Assert.StartsWith("client-", unknown.MemberId, StringComparison.Ordinal);
        Assert.Equal(ErrorCode.FencedInstanceId, (await replaced).ErrorCode);

        Task<JoinGroupResponse> JoinAsync(string? instance) => new JoinGroupHandler(coordinator).HandleAsync(
            new JoinGroupRequest
            {
                GroupId = "g", GroupInstanceId = instance, SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "other", Protocols = [new() { Name = "any", Metadata = [] }],
            },
            Context(5)).AsTask().WaitAsync(Patience);
    }

    /// <summary>A join appends nothing, so a full log does not slow it down. Each replaces the metadata that the answer before it keeps.</summary>
    [Fact]
    public async Task Answers_to_joins_that_wait_for_a_flush_keep_a_bounded_amount_of_replaced_metadata()
    {
        const int metadataBytes = 900_000, joins = 300;
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time) { Flushes = false };
        await using var coordinator = await LeadAsync(scene, time: time, options: new CoordinatorOptions { Groups = new() { InitialRebalanceDelayMs = 0 } });
        var handler = new JoinGroupHandler(coordinator);
        var memberId = (await Join("", 0).Answer.WaitAsync(Patience)).MemberId;
        StartCommit(coordinator, "h");

        var joined = await JoinOftenAsync();

        GC.Collect();
        Assert.InRange(joined.Count(join => join.Metadata.IsAlive), 1, 2 * WorkLimits.Plenty.GroupBacklogBytes / metadataBytes);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, (await joined[^1].Answer.WaitAsync(Patience)).ErrorCode);

        // Answers that have timed out leave their memory to the next ones.
        time.Advance(TimeSpan.FromSeconds(5));
        await Task.WhenAll(joined.Select(join => join.Answer)).WaitAsync(Patience);
        var last = Join(memberId, 0);
        await DecidedAsync();
        scene.Log.Flush();
        Assert.Equal(metadataBytes, Assert.Single((await last.Answer.WaitAsync(Patience)).Members).Metadata.Length);

        async Task<List<(Task<JoinGroupResponse> Answer, WeakReference Metadata)>> JoinOftenAsync()
        {
            List<(Task<JoinGroupResponse>, WeakReference)> all = [];
            while (all.Count < joins)
            {
                all.Add(Join(memberId, all.Count + 1));
                await DecidedAsync();
            }

            return all;
        }

        // The shard decides the requests of a group in order.
        Task DecidedAsync()
        {
            var decided = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _ = coordinator.ReadAsync("g", (_, _) => decided.TrySetResult(), _ => false, Context(0)).AsTask();
            return decided.Task.WaitAsync(Patience);
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        (Task<JoinGroupResponse> Answer, WeakReference Metadata) Join(string member, int number)
        {
            var metadata = new byte[metadataBytes];
            BitConverter.TryWriteBytes(metadata, number);
            var request = new JoinGroupRequest
            {
                GroupId = "g", MemberId = member, SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "other", Protocols = [new() { Name = "any", Metadata = metadata }],
            };
            return (handler.HandleAsync(request, Context(3)).AsTask(), new WeakReference(metadata));
        }
    }

    [Fact]
    public async Task Answers_to_syncs_that_wait_for_a_flush_are_counted_and_a_refused_sync_does_not_wait()
    {
        const int assignmentBytes = 900_000, syncs = 300;
        var (time, log) = (new FakeTimeProvider(), new WarningLog(NullLogger.Instance));
        await using var scene = new ShardScene(time) { Flushes = false };
        await using var coordinator = await LeadAsync(scene, time: time, log: log, options: new CoordinatorOptions { Groups = new() { InitialRebalanceDelayMs = 0 } });
        var join = new JoinGroupRequest { GroupId = "g", SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "other", Protocols = [new() { Name = "any", Metadata = [] }] };
        var member = await new JoinGroupHandler(coordinator).HandleAsync(join, Context(3));
        var assignment = System.Security.Cryptography.RandomNumberGenerator.GetBytes(assignmentBytes);

        // The first request appends the assignment, and all others ask for it again.
        List<Task<SyncGroupResponse>> synced = [.. Enumerable.Range(0, syncs).Select(i => SyncAsync(member.GenerationId, i == 0 ? assignment : []))];

        Assert.Equal(ErrorCode.IllegalGeneration, (await SyncAsync(member.GenerationId + 1, [])).ErrorCode);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, (await synced[^1]).ErrorCode);
        Assert.Contains(log.Lines, line => line.StartsWith("Refusing a JoinGroup or SyncGroup for now", StringComparison.Ordinal));
        scene.Log.Flush();
        var given = (await Task.WhenAll(synced)).Where(answer => answer.ErrorCode == ErrorCode.None).ToList();
        Assert.InRange(given.Count, 1, 2 * WorkLimits.Plenty.GroupBacklogBytes / assignmentBytes);
        Assert.All(given, answer => Assert.True(assignment.AsSpan().SequenceEqual(answer.Assignment)));

        Task<SyncGroupResponse> SyncAsync(int generation, byte[] assigned) => new SyncGroupHandler(coordinator).HandleAsync(
            new SyncGroupRequest { GroupId = "g", GenerationId = generation, MemberId = member.MemberId, Assignments = [new() { MemberId = member.MemberId, Assignment = assigned }] },
            Context(3)).AsTask().WaitAsync(Patience);
    }

    /// <summary>A follower may wait for its leader for minutes, and nobody counts the assignments that it brought along.</summary>
    [Fact]
    public async Task Assignments_of_a_follower_are_let_go_while_it_waits()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await LeadAsync(scene);
        var joining = new JoinGroupHandler(coordinator);
        var leader = await JoinAsync("");
        var follower = JoinAsync("").AsTask();
        // The shard decides in order, so the leader rejoins after the follower has come.
        leader = await JoinAsync(leader.MemberId);
        var (synced, assignment) = Sync(new SyncGroupHandler(coordinator), await follower);
        // The next answer comes after the shard has decided about the follower.
        Assert.Single((await coordinator.ListAsync(Context(0))).Groups);
        GC.Collect();
        Assert.Equal((false, false), (assignment.IsAlive, synced.IsCompleted));
        var assigned = new SyncGroupRequest.SyncGroupRequestAssignment { MemberId = (await follower).MemberId, Assignment = [1, 2, 3] };
        await new SyncGroupHandler(coordinator).HandleAsync(
            new SyncGroupRequest { GroupId = "g", GenerationId = leader.GenerationId, MemberId = leader.MemberId, Assignments = [assigned] }, Context(3));
        Assert.Equal([1, 2, 3], (await synced).Assignment);

        async ValueTask<JoinGroupResponse> JoinAsync(string memberId)
        {
            var joined = await joining.HandleAsync(
                new JoinGroupRequest
                {
                    GroupId = "g", MemberId = memberId, SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer",
                    Protocols = [new() { Name = "range", Metadata = [] }],
                },
                Context(3));
            Assert.Equal(ErrorCode.None, joined.ErrorCode);
            return joined;
        }

        // In a method of its own, whose variables are gone when it returns.
        [MethodImpl(MethodImplOptions.NoInlining)]
        static (Task<SyncGroupResponse> Synced, WeakReference Assignment) Sync(SyncGroupHandler handler, JoinGroupResponse member)
        {
            var assignment = new byte[100_000];
            var request = new SyncGroupRequest
            {
                GroupId = "g", GenerationId = member.GenerationId, MemberId = member.MemberId, Assignments = [new() { MemberId = member.MemberId, Assignment = assignment }],
            };
            return (handler.HandleAsync(request, Context(3)).AsTask(), new WeakReference(assignment));
        }
    }

    /// <summary>It took half a minute when the group, or the topic, was looked up for each partition. Nobody else was served meanwhile.</summary>
    [Theory]
    [InlineData(32_000, 6)]
    [InlineData(1, 32_000)]
    [Trait("long", "sizes")]
    public async Task Offsets_of_many_partitions_are_fetched_without_looking_for_each(int groupLength, int topicLength)
    {
        const int partitions = 1_000_000;
        await using var scene = new ShardScene();
        await using var coordinator = await LeadAsync(scene);
        Assert.Equal(ErrorCode.None, await coordinator.AskAsync(
            "g",
            static (shard, effects, now) => shard.CommitOffsets("g", -1, "", null, [new OffsetToCommit("orders", 0, 1, -1, "", Guid.Empty)], new ErrorCode[1], effects, now),
            static error => error,
            Context(0)));
        var request = new OffsetFetchRequest
        {
            Groups = [new() { GroupId = new string('g', groupLength), Topics = [new() { Name = new string('t', topicLength), PartitionIndexes = [.. Enumerable.Range(0, partitions)] }] }],
        };
        var fetching = new OffsetFetchHandler(coordinator, new InMemoryMetadataQuorum(1)).HandleAsync(request, Context(9)).AsTask();
        var fetched = Assert.Single((await fetching.WaitAsync(Patience)).Groups);
        Assert.Equal(ErrorCode.None, fetched.ErrorCode);
        Assert.Equal(partitions, Assert.Single(fetched.Topics).Partitions.Count(p => p is { CommittedOffset: -1, ErrorCode: ErrorCode.None }));
    }

    /// <summary>After NOT_COORDINATOR, librdkafka read nothing even when the broker was back.</summary>
    [Fact]
    public async Task A_broker_that_stops_tells_consumers_to_fetch_their_offsets_again()
    {
        await using var scene = new ShardScene();
        var coordinator = await LeadAsync(scene);

        await coordinator.DisposeAsync();

        var fetched = await new OffsetFetchHandler(coordinator, new InMemoryMetadataQuorum(1)).HandleAsync(new OffsetFetchRequest { GroupId = "g" }, Context(7));
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, fetched.ErrorCode);
    }

    /// <summary>2,500 clients asked for all offsets of 24 groups. Nobody counted the unfinished answers, and the broker ran out of memory.</summary>
    [Theory]
    [InlineData(7)]
    [InlineData(9)]
    [Trait("long", "sizes")]
    public async Task Many_offsets_are_fetched_only_while_unfinished_answers_leave_room(short version)
    {
        await using var scene = new ShardScene();
        using var log = new WarningLog(NullLogger.Instance);
        await using var coordinator = await LeadAsync(scene, log: log);
        var handler = new OffsetFetchHandler(coordinator, new InMemoryMetadataQuorum(1));
        Assert.Equal((ErrorCode.None, 5000), await FetchAsync(5000));

        using (var monitor = coordinator.NewAnswerRoom(Context(version)))
        {
            // So much fits only if the first answer has given all its room back.
            Assert.True(monitor.TryTake(WorkLimits.Plenty.ListingBytes));
            Assert.Equal((ErrorCode.CoordinatorLoadInProgress, 0), await FetchAsync(5000));
            Assert.StartsWith("Refusing a request from ", Assert.Single(log.Lines), StringComparison.Ordinal);
            // A consumer gets the reserve, and gives it back: these answers together take it twice.
            for (var i = 0; i < WorkLimits.Plenty.ListingBytes / 2 / (1000 * 100); i++)
            {
                Assert.Equal((ErrorCode.None, 1000), await FetchAsync(1000));
            }
        }

        var all = TakeAllRoom(coordinator);
        Assert.Equal((ErrorCode.CoordinatorLoadInProgress, 0), await FetchAsync(1000));
        Assert.Equal((ErrorCode.None, 50), await FetchAsync(50));
        all.ForEach(room => room.Dispose());
        Assert.Equal((ErrorCode.None, 5000), await FetchAsync(5000));

        async Task<(ErrorCode, int)> FetchAsync(int partitions)
        {
            List<int> indexes = [.. Enumerable.Range(0, partitions)];
            var request = new OffsetFetchRequest
            {
                GroupId = "g", Topics = [new() { Name = "orders", PartitionIndexes = indexes }], Groups = [new() { GroupId = "g", Topics = [new() { Name = "orders", PartitionIndexes = indexes }] }],
            };
            var answer = await handler.HandleAsync(request, Context(version));
            return version < 8 ? (answer.ErrorCode, answer.Topics.Sum(t => t.Partitions.Count)) : (answer.Groups[0].ErrorCode, answer.Groups[0].Topics.Sum(t => t.Partitions.Count));
        }
    }

    /// <summary>Such bytes counted as the group's. But the group replaced them while answers waited for a slow shard, and 85 small requests filled the heap.</summary>
    [Fact]
    public async Task An_unfinished_answer_counts_what_it_shares_with_its_group()
    {
        await using var scene = new ShardScene();
        var metadata = new InMemoryMetadataQuorum(1);
        await using var coordinator = await LeadAsync(scene, metadata);
        var text = new string('m', 4090);
        var joined = await new JoinGroupHandler(coordinator).HandleAsync(
            new JoinGroupRequest { GroupId = "joined", SessionTimeoutMs = 600_000, RebalanceTimeoutMs = 600_000, ProtocolType = "any", Protocols = [new() { Name = "p", Metadata = [] }] }, Context(1));
        await new SyncGroupHandler(coordinator).HandleAsync(
            new SyncGroupRequest { GroupId = "joined", GenerationId = joined.GenerationId, MemberId = joined.MemberId, Assignments = [new() { MemberId = joined.MemberId, Assignment = new byte[9000] }] }, Context(1));
        await coordinator.AskAsync(
            "committed",
            (shard, effects, now) => shard.CommitOffsets("committed", -1, "", null, [new OffsetToCommit("orders", 0, 1, -1, text, Guid.Empty)], new ErrorCode[1], effects, now),
            error => error,
            Context(0));

        var all = TakeAllRoom(coordinator);
        Assert.Equal(((ErrorCode.CoordinatorLoadInProgress, null), (ErrorCode.CoordinatorLoadInProgress, null)), (await FetchAsync(), await DescribeAsync()));
        all.ForEach(room => room.Dispose());
        Assert.Equal(((ErrorCode.None, text), (ErrorCode.None, 9000)), (await FetchAsync(), await DescribeAsync()));

        async Task<(ErrorCode, string?)> FetchAsync()
        {
            var answer = await new OffsetFetchHandler(coordinator, metadata).HandleAsync(new OffsetFetchRequest { GroupId = "committed", Topics = null }, Context(7));
            return (answer.ErrorCode, answer.Topics.SingleOrDefault()?.Partitions[0].Metadata);
        }

        async Task<(ErrorCode, int?)> DescribeAsync()
        {
            var group = (await new DescribeGroupsHandler(coordinator).HandleAsync(new DescribeGroupsRequest { Groups = ["joined"] }, Context(0))).Groups[0];
            return (group.ErrorCode, group.Members.SingleOrDefault()?.MemberAssignment.Length);
        }
    }

    /// <summary>The groups of a node may take 100 MB as an answer, and hundreds of clients may ask for them at once.</summary>
    [Fact]
    public async Task Groups_are_listed_for_one_client_after_the_other()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await LeadAsync(scene);
        var listing = new ListGroupsHandler(coordinator);
        using var goOn = new ManualResetEventSlim();
        var busy = coordinator.AskAsync("busy", (_, _, _) => goOn.Wait(Patience), _ => false, Context(0)).AsTask();
        using var gone = new CancellationTokenSource();
        var first = ListAsync(CancellationToken.None);
        var abandoned = ListAsync(gone.Token);
        var second = ListAsync(CancellationToken.None);
        // The shard decides in order: whoever lists this group has asked the shard later.
        var committed = coordinator.AskAsync(
            "late",
            static (shard, effects, now) => shard.CommitOffsets("late", -1, "", null, [new OffsetToCommit("orders", 0, 1, -1, "", Guid.Empty)], new ErrorCode[1], effects, now),
            static error => error,
            Context(0)).AsTask();
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);
        goOn.Set();
        Assert.True(await busy);
        Assert.Equal(ErrorCode.None, await committed);
        Assert.Equal(("", "late"), (await first, await second));

        async Task<string> ListAsync(CancellationToken cancellation)
        {
            var listed = await listing.HandleAsync(new ListGroupsRequest(), Context(4, cancellation));
            Assert.Equal(ErrorCode.None, listed.ErrorCode);
            return string.Join(',', listed.Groups.Select(g => g.GroupId));
        }
    }

    [Fact]
    public async Task Members_that_leave_together_are_gone_before_their_group_goes_on()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await LeadAsync(scene);
        var first = (await JoinAsync("", 1)).MemberId;
        var joining = JoinAsync("", 1);
        await JoinAsync(first, 2);
        var second = (await joining).MemberId;
        // Waits for the second member.
        var rejoining = JoinAsync(first, 3);
        var left = await new LeaveGroupHandler(coordinator).HandleAsync(
            new LeaveGroupRequest { GroupId = "g", Members = [new() { MemberId = second }, new() { MemberId = "nobody" }, new() { MemberId = first }] }, Context(5));
        Assert.Equal(
            [(second, ErrorCode.None), ("nobody", ErrorCode.UnknownMemberId), (first, ErrorCode.None)], left.Members.Select(m => (m.MemberId, m.ErrorCode)));
        Assert.Equal(ErrorCode.UnknownMemberId, (await rejoining).ErrorCode);

        Task<JoinGroupResponse> JoinAsync(string memberId, byte metadata) => new JoinGroupHandler(coordinator).HandleAsync(
            new JoinGroupRequest
            {
                GroupId = "g", MemberId = memberId, SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer",
                Protocols = [new() { Name = "range", Metadata = [metadata] }],
            },
            Context(3)).AsTask();
    }

    /// <summary>On a full disk the deletion waits for room, which may come in hours.</summary>
    [Fact]
    public async Task A_stop_does_not_wait_for_the_deletion_of_records_that_a_compaction_has_replaced()
    {
        const int offsets = 200;
        await using var scene = new ShardScene(rules: new PartitionRules { Compact = true, Delete = false });
        var (deleting, room) = (new TaskCompletionSource(), new TaskCompletionSource());
        scene.Log.Advancing = () =>
        {
            deleting.SetResult();
            return room.Task;
        };
        var coordinator = await LeadAsync(scene);
        // More than 32 MiB, of which only the last commit counts.
        for (var commit = 0; commit < 50; commit++)
        {
            Assert.Equal(ErrorCode.None, await coordinator.AskAsync(
                "g",
                (shard, effects, now) => shard.CommitOffsets(
                    "g", -1, "", null, [.. Enumerable.Range(0, offsets).Select(p => new OffsetToCommit("orders", p, commit, -1, new string('m', 4000), Guid.Empty))],
                    new ErrorCode[offsets], effects, now),
                error => error,
                Context(0)));
        }

        await deleting.Task.WaitAsync(Patience, TestContext.Current.CancellationToken);
        try
        {
            await coordinator.DisposeAsync().AsTask().WaitAsync(Patience, TestContext.Current.CancellationToken);
        }
        finally
        {
            room.SetResult();
        }
    }

    private static RequestContext Context(short version, CancellationToken aborted = default) =>
        new(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), version, "client", aborted);

    /// <summary>Begins answers until one of 8 KiB and a byte finds no room.</summary>
    private static List<AnswerRoom> TakeAllRoom(GroupCoordinator coordinator)
    {
        List<AnswerRoom> rooms = [];
        do
        {
            rooms.Add(coordinator.NewAnswerRoom(Context(0)));
        }
        while (rooms[^1].TryTake(rooms.Count == 1 ? WorkLimits.Plenty.ListingBytes : (8 << 10) + 1));

        return rooms;
    }

    internal static async Task<GroupCoordinator> LeadAsync(ShardScene scene, InMemoryMetadataQuorum? metadata = null, TimeProvider? time = null, WarningLog? log = null, CoordinatorOptions? options = null)
    {
        metadata ??= new InMemoryMetadataQuorum(1);
        await metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        await metadata.ProposeAsync(new CreateTopics(Guid.NewGuid(), [Topic("__consumer_offsets"), Topic("orders")]));
        scene.Partition.Lead(new LeaderEpoch(1));
        var coordinator = new GroupCoordinator(
            metadata, scene, options ?? new CoordinatorOptions(), WorkLimits.Plenty, new GroupMetrics(new PartitionSet().Traffic), time ?? TimeProvider.System, log ?? new WarningLog(NullLogger.Instance));
        coordinator.OnLeadershipChanged(scene.Partition, leads: true);
        while ((await coordinator.ListAsync(Context(0))).Error is var error and not ErrorCode.None)
        {
            Assert.Equal(ErrorCode.CoordinatorLoadInProgress, error);
        }

        return coordinator;
    }

    /// <summary>Appends a record. While the scene does not flush, all later answers of the shard wait for it.</summary>
    private static void StartCommit(GroupCoordinator coordinator, string group) => _ = coordinator.AskAsync(
        group, (shard, effects, now) => shard.CommitOffsets(group, -1, "", null, [new OffsetToCommit("orders", 0, 1, -1, "", Guid.Empty)], new ErrorCode[1], effects, now), error => error, Context(0)).AsTask();

    private static NewTopic Topic(string name) =>
        new(Guid.NewGuid(), name, IsInternal: false, [[1]], ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal));
}
