using System.Net;
using System.Runtime.CompilerServices;
using FlyMQ.Broker.Apis.Groups;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>One client had 274 groups in a shard, with requests of 45 ms. A commit of another client waited for one request of each.</summary>
public sealed class AddressTurnsTests
{
    private static readonly IPAddress Hostile = IPAddress.Parse("10.0.0.1"), Honest = IPAddress.Parse("10.0.0.2");

    [Fact]
    public async Task The_requests_of_one_address_come_between_the_costly_ones_of_another()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var scene = new ShardScene(time);
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene, time: time);
        List<string> decided = [];
        List<Task<ErrorCode>> asked = [];
        Assert.Equal(ErrorCode.None, await coordinator.ReadAsync(
            "first",
            (_, _) =>
            {
                asked.AddRange(Enumerable.Range(0, 20).Select(i => Ask($"hostile-{i}", Hostile, 45)));
                asked.AddRange(Enumerable.Range(0, 3).Select(i => Ask($"honest-{i}", Honest, 1)));
                return ErrorCode.None;
            },
            error => error,
            From(Honest)));
        await Task.WhenAll(asked);
        Assert.Equal(["hostile-0", "honest-0", "honest-1", "honest-2", .. Enumerable.Range(1, 19).Select(i => $"hostile-{i}")], decided);

        Task<ErrorCode> Ask(string group, IPAddress from, int costMs) => coordinator.ReadAsync(
            group,
            (_, _) =>
            {
                decided.Add(group);
                time.Advance(TimeSpan.FromMilliseconds(costMs));
                return ErrorCode.None;
            },
            error => error,
            From(from)).AsTask();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Every_request_is_taken_once_and_those_of_a_group_and_an_address_stay_in_order(int seed)
    {
        var random = new Random(seed);
        var turns = new ShardTurns<object>();
        var lines = Enumerable.Range(0, 10).SelectMany(i => new[] { Hostile, Honest, null }.Select(network => (Entry: (string?)$"g{i}", Network: network))).ToArray();
        var waiting = lines.ToDictionary(line => line, _ => new List<long>());
        for (var number = 0; number < 20_000 || turns.Count > 0; number++)
        {
            if (number < 20_000 && (turns.Count == 0 || random.Next(100) < 52))
            {
                var line = lines[random.Next(lines.Length)];
                waiting[line].Add(number);
                turns.Add(Work(line.Entry!, line.Network) with { Bytes = number });
            }
            else if (random.Next(200) == 0)
            {
                Assert.All(turns.TakeAll(request => request.Bytes % 7 == 0), request => Assert.True(waiting[(request.Entry, request.Network)].Remove(request.Bytes)));
                Assert.DoesNotContain(waiting.Values.SelectMany(numbers => numbers), left => left % 7 == 0);
            }
            else
            {
                var request = turns.Take();
                Assert.Equal(waiting[(request.Entry, request.Network)][0], request.Bytes);
                waiting[(request.Entry, request.Network)].RemoveAt(0);
                turns.Charge(request, TimeSpan.FromMilliseconds(random.Next(8)), request.MayAppend);
            }
        }

        Assert.All(waiting.Values, Assert.Empty);
    }

    [Fact]
    public void The_groups_of_an_address_that_is_put_off_still_take_turns()
    {
        var turns = new ShardTurns<object>();
        foreach (var group in "aabbcc")
        {
            turns.Add(Work($"{group}", Hostile));
        }

        Assert.Equal("abcabc", string.Concat(Enumerable.Range(0, 6).Select(_ =>
        {
            var request = turns.Take();
            turns.Charge(request, TimeSpan.FromSeconds(1), request.MayAppend);
            return request.Entry;
        })));
    }

    /// <summary>Static members came back from 150 addresses, and each made a record of a MiB. The commits of another group waited for one of each: 14 seconds.</summary>
    [Fact]
    public void A_costly_group_with_many_addresses_holds_up_another_for_one_request_and_its_addresses_stay_in_order()
    {
        var turns = new ShardTurns<object>();
        for (var i = 1; i <= 100; i++)
        {
            turns.Add(Work("large", IPAddress.Parse($"10.0.1.{i}")) with { Bytes = i });
        }

        turns.Add(Work("small", Honest) with { Bytes = 1000 });
        Assert.Equal([1, 1000, .. Enumerable.Range(2, 99).Select(i => (long)i)], TakeCostly(turns, 101));
    }

    /// <summary>With one request of its group in each round, a heartbeat waited for 200 rounds of twelve costly groups. Questions about a group did the same to its commits.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Neither_costly_appends_keep_a_groups_heartbeats_out_of_a_round_nor_costly_questions_its_commits(bool othersAppend)
    {
        var turns = new ShardTurns<object>();
        for (var i = 1; i <= 100; i++)
        {
            turns.Add(Work("victim", IPAddress.Parse($"10.0.1.{i}")) with { MayAppend = othersAppend });
            turns.Add(Work("costly", Hostile) with { Bytes = 1 });
        }

        turns.Add(Work("victim", Honest) with { Bytes = 2, MayAppend = !othersAppend });
        Assert.Single(TakeCostly(turns, 201).TakeWhile(bytes => bytes != 2), bytes => bytes == 1);
    }

    /// <summary>Deletions of offsets that deleted nothing used up their group's time. A commit waited a round for each of their 30 addresses: 46 seconds.</summary>
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 20)]
    public async Task Only_requests_that_have_appended_use_up_the_time_of_their_groups_appends(bool append, int roundsWaited)
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var scene = new ShardScene(time);
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene, time: time);
        List<IPAddress> decided = [];
        List<Task<ErrorCode>> asked = [];
        await coordinator.ReadAsync(
            "first",
            (_, _) =>
            {
                asked.AddRange(Enumerable.Range(1, 20).SelectMany(i => new[] { Ask("victim", IPAddress.Parse($"10.0.1.{i}")), Ask("costly", Hostile) }));
                asked.Add(Ask("victim", Honest));
                return true;
            },
            _ => false,
            From(Honest));

        Assert.All(await Task.WhenAll(asked), error => Assert.Equal(ErrorCode.None, error));
        Assert.Equal(roundsWaited, decided.TakeWhile(from => !from.Equals(Honest)).Count(Hostile.Equals));

        Task<ErrorCode> Ask(string group, IPAddress from) => coordinator.AskAsync(
            group,
            (_, effects, _) =>
            {
                decided.Add(from);
                time.Advance(TimeSpan.FromMilliseconds(10));
                effects.Records.AddRange(append ? [new GroupRecord(group, null)] : []);
                return ErrorCode.None;
            },
            error => error,
            From(from)).AsTask();
    }

    /// <summary>The names of each shard's last round stayed, 64 KB each. They took 400 MB.</summary>
    [Fact]
    public void The_turns_keep_no_name_of_a_group_whose_requests_are_over()
    {
        var turns = new ShardTurns<object>();
        var name = PassRound();

        GC.Collect();

        Assert.False(name.IsAlive);
        GC.KeepAlive(turns);

        [MethodImpl(MethodImplOptions.NoInlining)]
        WeakReference PassRound()
        {
            var group = new string('g', 32_000);
            turns.Add(Work(group, Hostile));
            turns.Add(Work("other", Honest));
            TakeCostly(turns, 2);
            return new WeakReference(group);
        }
    }

    /// <summary>Each description of a group waited behind all groups of its client, and the group's own commits behind all of those: 27 seconds.</summary>
    [Fact]
    public void An_address_that_is_put_off_holds_up_neither_the_members_of_a_group_that_it_asks_about_nor_its_deadlines()
    {
        var turns = new ShardTurns<object>();
        for (var i = 0; i < 50; i++)
        {
            turns.Add(Work($"own-{i}", Hostile));
            turns.Add(Work("victim", Hostile) with { MayAppend = false, IsForAnswer = true }, isAwaited: false);
        }

        turns.Add(Work("victim", Honest) with { Bytes = 1 });
        turns.AddBehind(Work("victim", null) with { Bytes = 2 });
        Assert.Equal([0, 1, 0, 2], TakeCostly(turns, 4));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_deadline_waits_for_the_heartbeats_of_all_addresses_that_came_before_it(bool oneIsDropped)
    {
        var turns = new ShardTurns<object>();
        turns.Add(Work("other", Hostile) with { Bytes = 1 });
        turns.Add(Work("g", Hostile) with { Bytes = 2, MayAppend = false });
        turns.Add(Work("g", Hostile) with { Bytes = 3, MayAppend = false });
        turns.Add(Work("g", Honest) with { Bytes = 4, MayAppend = false });
        turns.AddBehind(Work("g", null) with { Bytes = 9 });
        turns.Add(Work("g", Honest) with { Bytes = 5, MayAppend = false });
        turns.TakeAll(request => oneIsDropped && request.Bytes == 3);
        Assert.Equal(oneIsDropped ? [1, 4, 2, 5, 9] : [1, 4, 2, 5, 3, 9], TakeCostly(turns, oneIsDropped ? 5 : 6));
        Assert.Equal((0, false), (turns.Count, turns.HasOf("g")));
    }

    /// <summary>Commits of made-up members waited in a slow line, and the group's rebalance waited for them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_session_ends_after_the_waiting_requests_of_members_and_before_those_of_strangers(bool isMember)
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var scene = new ShardScene(time);
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene, time: time);
        var join = new JoinGroupRequest
        {
            GroupId = "g", MemberId = "", SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer", Protocols = [new() { Name = "range", Metadata = [] }],
        };
        var member = (await new JoinGroupHandler(coordinator).HandleAsync(join, From(Honest))).MemberId;
        List<Task<bool>> seen = [];
        await coordinator.ReadAsync(
            "other",
            (_, _) =>
            {
                seen.AddRange(Enumerable.Range(0, 10).Select(_ => coordinator.ReadAsync(
                    "g", (shard, _) => shard.HasMember("g", member), _ => false, From(Hostile), isForAnswer: false, isMember ? member : "made-up").AsTask()));
                time.Advance(TimeSpan.FromSeconds(11));
                return true;
            },
            _ => false,
            From(Honest));
        Assert.Equal(isMember, (await Task.WhenAll(seen))[^1]);
    }

    [Theory]
    [InlineData(ApiKey.Heartbeat)]
    [InlineData(ApiKey.OffsetCommit)]
    [InlineData(ApiKey.SyncGroup)]
    [InlineData(ApiKey.JoinGroup)]
    public async Task A_member_stays_whose_request_waits_while_its_session_ends(ApiKey api)
    {
        var (time, metadata) = (new FakeTimeProvider(DateTimeOffset.UtcNow), new InMemoryMetadataQuorum(1));
        await using var scene = new ShardScene(time);
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene, metadata, time);
        // A new request each time, because the handler clears its fields.
        static JoinGroupRequest Join(string member) => new()
        {
            GroupId = "g", MemberId = member, SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer", Protocols = [new() { Name = "range", Metadata = [] }],
        };
        var joined = await new JoinGroupHandler(coordinator).HandleAsync(Join(""), From(Honest));
        var (member, generation) = (joined.MemberId, joined.GenerationId);
        Assert.Equal(ErrorCode.None, await AskAsync(ApiKey.SyncGroup));
        Task<ErrorCode> waiting = null!;
        await coordinator.ReadAsync(
            "other",
            (_, _) =>
            {
                waiting = AskAsync(api);
                time.Advance(TimeSpan.FromSeconds(11));
                return true;
            },
            _ => false,
            From(Honest));
        Assert.Equal(ErrorCode.None, await waiting);

        async Task<ErrorCode> AskAsync(ApiKey key)
        {
            switch (key)
            {
                case ApiKey.Heartbeat:
                    return (await new HeartbeatHandler(coordinator).HandleAsync(new() { GroupId = "g", MemberId = member, GenerationId = generation }, From(Honest))).ErrorCode;
                case ApiKey.SyncGroup:
                    return (await new SyncGroupHandler(coordinator).HandleAsync(new() { GroupId = "g", MemberId = member, GenerationId = generation }, From(Honest))).ErrorCode;
                case ApiKey.JoinGroup:
                    return (await new JoinGroupHandler(coordinator).HandleAsync(Join(member), From(Honest))).ErrorCode;
                default:
                    var commit = new OffsetCommitRequest
                    {
                        GroupId = "g", MemberId = member, GenerationIdOrMemberEpoch = generation, Topics = [new() { Name = "orders", Partitions = [new() { CommittedOffset = 7 }] }],
                    };
                    return (await new OffsetCommitHandler(coordinator, metadata, tracing: null).HandleAsync(commit, From(Honest))).Topics[0].Partitions[0].ErrorCode;
            }
        }
    }

    /// <summary>Heartbeats and questions of 64 KB stayed in the queue uncounted when their clients had gone: 1.9 GB in ten seconds.</summary>
    [Fact]
    public async Task Heartbeats_of_one_address_have_a_bound_of_memory_that_leaves_room_for_others()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene);
        List<Task<ErrorCode>> hostile = [], honest = [];
        await coordinator.ReadAsync(
            "other",
            (_, _) =>
            {
                hostile.AddRange(Enumerable.Range(0, 3000).Select(_ => Beat(Hostile, 60_000)));
                honest.AddRange([Beat(Honest, 100), Beat(Honest, 60_000), Beat(Honest, 10 << 20)]);
                return true;
            },
            _ => false,
            From(Honest));
        Assert.InRange((await Task.WhenAll(hostile)).Count(error => error == ErrorCode.None) * 60_000L, WorkLimits.MaxGroupBacklogBytes / 2, WorkLimits.MaxGroupBacklogBytes);
        Assert.All(await Task.WhenAll(honest), error => Assert.Equal(ErrorCode.None, error));
        Assert.Equal(ErrorCode.None, await Beat(Hostile, 60_000));

        Task<ErrorCode> Beat(IPAddress from, int bytes) => coordinator.ReadAsync("g", (_, _) => ErrorCode.None, error => error, From(from, bytes), isForAnswer: false).AsTask();
    }

    [Fact]
    public async Task A_question_whose_client_has_gone_keeps_nothing_of_its_request_in_the_queue()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene);
        using var goOn = new ManualResetEventSlim();
        using var gone = new CancellationTokenSource();
        var busy = coordinator.ReadAsync("g", (_, _) => goOn.Wait(TimeSpan.FromMinutes(1)), _ => false, From(Hostile)).AsTask();
        try
        {
            var request = Ask();
            await gone.CancelAsync();
            await Until.TrueAsync(
                () =>
                {
                    GC.Collect();
                    return Task.FromResult(!request.IsAlive);
                },
                "the request to be collected");
        }
        finally
        {
            goOn.Set();
        }

        Assert.True(await busy);

        WeakReference Ask()
        {
            var names = new string[1000];
            _ = coordinator.ReadAsync("g", (_, _) => names.Length, _ => names.Length, From(Hostile, gone: gone.Token)).AsTask();
            return new WeakReference(names);
        }
    }

    /// <summary>A listing had a way of its own into the queue. It was not counted, and kept the groups of all earlier shards when its client had gone.</summary>
    [Fact]
    public async Task A_listing_waits_like_any_other_question()
    {
        await using var scene = new ShardScene();
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene);
        Task<(ErrorCode Error, List<ListGroupsResponse.ListedGroup>)> hostile = null!, honest = null!;
        await coordinator.ReadAsync(
            "other",
            (shard, now) =>
            {
                _ = coordinator.ReadAsync("g", (_, _) => true, _ => false, From(Hostile, 100 << 20), isForAnswer: false).AsTask();
                (hostile, honest) = (coordinator.ListAsync(From(Hostile)).AsTask(), coordinator.ListAsync(From(Honest)).AsTask());
                return true;
            },
            _ => false,
            From(Honest));
        Assert.Equal((ErrorCode.CoordinatorNotAvailable, ErrorCode.None), ((await hostile).Error, (await honest).Error));
    }

    private static ShardWork<object> Work(string group, IPAddress? from) => new(group, static (_, _, _) => { }, static _ => { }) { Network = from };

    private static List<long> TakeCostly(ShardTurns<object> turns, int count) =>
    [
        .. Enumerable.Range(0, count).Select(_ =>
        {
            var request = turns.Take();
            turns.Charge(request, TimeSpan.FromSeconds(1), request.MayAppend);
            return request.Bytes;
        }),
    ];

    private static RequestContext From(IPAddress address, int bytes = 0, CancellationToken gone = default) =>
        new(new ClientInfo(1, "clients", new IPEndPoint(address, 4242)), 0, "client", gone) { Bytes = bytes };
}
