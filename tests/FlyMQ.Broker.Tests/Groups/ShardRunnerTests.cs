using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Logs;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Groups;

public class ShardRunnerTests
{
    /// <summary>A compaction that waited for the settler's turns moved one MiB each time.</summary>
    [Fact]
    public async Task A_compaction_wakes_the_settler()
    {
        await using var scene = new ShardScene { Settles = false, SettlesWhenAsked = true };
        scene.Lead();
        await scene.LoadedAsync();

        await ShrinkAsync(scene);

        await Until.TrueAsync(() => Task.FromResult(scene.Partition.View.LogStartOffset > Offset.Zero), "the compaction");
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal((-1, 5, 6), (await scene.CommittedAsync("g4"), await scene.CommittedAsync("g5"), await scene.CommittedAsync("g6")));
    }

    /// <summary>The log of a quiet shard never grows enough for another compaction. Each start would need the memory of the deleted groups.</summary>
    [Fact]
    public async Task A_shard_that_has_shrunk_tries_a_failed_compaction_again_at_its_upkeep()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        scene.Log.Failure = new IOException("planted");
        await ShrinkAsync(scene);
        await Until.TrueAsync(() => Task.FromResult(scene.Log.Calls.Count > 0), "the attempt to move the start");
        var end = scene.Log.EndOffset;
        for (var i = 0; i < 300; i++)
        {
            Assert.Equal(6, await scene.CommittedAsync("g6"));
        }

        Assert.Equal((Offset.Zero, end), (scene.Log.StartOffset, scene.Log.EndOffset));
        scene.Log.Failure = null;

        await Until.TrueAsync(
            () =>
            {
                scene.Owner.AskForUpkeep();
                return Task.FromResult(scene.Log.StartOffset > Offset.Zero);
            },
            "the second compaction");
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal((-1, 5, 6), (await scene.CommittedAsync("g4"), await scene.CommittedAsync("g5"), await scene.CommittedAsync("g6")));
    }

    /// <summary>Seven groups take 2 MB each. The deletion of five frees enough for a compaction.</summary>
    private static async Task ShrinkAsync(ShardScene scene)
    {
        for (var i = 0; i < 7; i++)
        {
            Assert.Equal(ErrorCode.None, await scene.CommitAsync($"g{i}", i, new string('m', 4000), partitions: 250));
        }

        for (var i = 0; i < 5; i++)
        {
            Assert.Equal(ErrorCode.None, await scene.AskAsync($"g{i}", (shard, effects, now) => shard.DeleteGroup($"g{i}", effects, now)));
        }
    }

    /// <summary>Sixteen loads at a time ended a broker with 512 MiB at its start.</summary>
    [Theory]
    [InlineData(512, 16, 2)]
    [InlineData(1024, 16, 5)]
    [InlineData(65536, 16, 16)]
    [InlineData(65536, 1, 2)]
    public void No_more_shards_load_at_a_time_than_the_memory_allows(long mebibytes, int cores, int expected) =>
        Assert.Equal(expected, GroupCoordinator.LoadingShards(new WorkLimits(mebibytes << 20, cores), new CoordinatorOptions { OffsetMemoryBytes = 64 << 20, MemberMemoryBytes = 32 << 20 }));

    /// <summary>Each tombstone repeats the group's id. The deletion of fifty such groups put 350 MB into the tails at once.</summary>
    [Fact]
    public async Task The_deletion_of_a_group_with_a_long_id_appends_less_than_its_offsets_took_and_outlives_the_owner()
    {
        const int offsets = 3000;
        var group = new string('g', 255);
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(ErrorCode.None, await scene.CommitAsync(group, 7, partitions: offsets));
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("neighbour", 8));
        var before = scene.Log.SizeInBytes;

        Assert.Equal(ErrorCode.None, await scene.AskAsync(group, (shard, effects, now) => shard.DeleteGroup(group, effects, now)));

        Assert.InRange(scene.Log.SizeInBytes - before, 1, 30 * offsets);
        // A consumer of all topics reads this one too. Some clients, such as kafkajs, have no other codec.
        Assert.Equal(CompressionType.Gzip, scene.Log.Headers[^1].Compression);
        Assert.Equal((2 * offsets) + 2, scene.Log.EndOffset.Value);
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal((-1, 8), (await scene.CommittedAsync(group), await scene.CommittedAsync("neighbour")));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Commits_that_were_acknowledged_are_known_to_every_next_owner_while_leadership_comes_and_goes(int seed)
    {
        await using var scene = new ShardScene();
        scene.Lead();
        using var end = new CancellationTokenSource();
        var faults = Task.Run(async () =>
        {
            var random = new Random(seed);
            for (var i = 0; i < 150; i++)
            {
                switch (random.Next(4))
                {
                    case 0:
                        scene.Resign();
                        break;
                    case 1:
                        scene.Log.Fault = LogFault.StorageFull;
                        break;
                    case 2:
                        Assert.NotEqual(ErrorCode.None, await scene.AskAsync("g1", static (_, _, _) => throw new InvalidOperationException("planted")));
                        break;
                    default:
                        break;
                }

                await Task.Delay(random.Next(3));
                scene.Log.Fault = LogFault.None;
                scene.Lead();
                await Task.Delay(random.Next(3));
            }
        });
        var clients = Enumerable.Range(0, 4).Select(c => Task.Run(async () =>
        {
            var (group, acknowledged) = ($"g{c}", 0L);
            for (var offset = 1L; !end.IsCancellationRequested; offset++)
            {
                if (await scene.CommitAsync(group, offset) != ErrorCode.None)
                {
                    await Task.Delay(1);
                    continue;
                }

                acknowledged = offset;
            }

            return (Group: group, Acknowledged: acknowledged);
        })).ToList();
        await faults;
        await scene.LoadedAsync();
        await end.CancelAsync();
        var told = await Task.WhenAll(clients);
        scene.Lead();
        await scene.LoadedAsync();
        foreach (var (group, acknowledged) in told)
        {
            Assert.True(acknowledged > 0, $"nothing was committed for {group}, seed {seed}");
            // Every commit is larger than the one before, so the last that is in the log is no smaller than the last that was acknowledged.
            Assert.InRange(await scene.CommittedAsync(group), acknowledged, long.MaxValue);
        }
    }

    [Fact]
    public async Task A_request_comes_in_between_the_upkeep_of_many_groups()
    {
        const int groups = 200;
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        for (var i = 0; i < groups; i++)
        {
            Assert.Equal(ErrorCode.None, await scene.CommitAsync($"g{i}", 1));
        }

        var (before, after) = (0, 0);
        Task<ErrorCode>? request = null;
        await scene.AskAsync(null, (_, _, _) =>
        {
            before = scene.Lookups;
            scene.Owner.AskForUpkeep();
            request = scene.AskAsync(null, (_, _, _) =>
            {
                after = scene.Lookups;
                return ErrorCode.None;
            });
            return ErrorCode.None;
        });
        Assert.Equal(ErrorCode.None, await request!);
        Assert.InRange(after - before, 1, groups / 2);
    }

    [Fact]
    public async Task A_request_comes_in_between_the_ends_of_many_sessions()
    {
        const int groups = 200;
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time);
        scene.Lead();
        await scene.LoadedAsync();
        for (var i = 0; i < groups; i++)
        {
            Assert.Equal(ErrorCode.None, (await scene.JoinAsync($"g{i}", "a", "")).ErrorCode);
        }

        Task<ErrorCode>? request = null;
        var ended = 0;
        await scene.AskAsync(null, (_, _, _) =>
        {
            time.Advance(TimeSpan.FromSeconds(11));
            request = scene.AskAsync(null, (shard, _, _) =>
            {
                ended = shard.List().Count(group => group.State == GroupState.Empty);
                return ErrorCode.None;
            });
            return ErrorCode.None;
        });
        Assert.Equal(ErrorCode.None, await request!);
        Assert.InRange(ended, 1, groups / 2);
        // The owner goes on without any request. Each group has a record when its last member is gone.
        await Until.TrueAsync(() => Task.FromResult(scene.Log.EndOffset.Value == groups), "the ends of all sessions");
    }

    [Fact]
    public async Task A_request_waits_for_as_little_upkeep_when_many_others_came_before_it()
    {
        const int groups = 300, others = 100;
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        for (var i = 0; i < groups; i++)
        {
            Assert.Equal(ErrorCode.None, await scene.CommitAsync($"g{i}", 1));
        }

        var (before, after) = (0, 0);
        Task<ErrorCode>? late = null;
        var requests = new List<Task<ErrorCode>>();
        await scene.AskAsync(null, (_, _, _) =>
        {
            scene.Owner.AskForUpkeep();
            requests.AddRange(Enumerable.Range(0, others).Select(_ => scene.AskAsync(null, static (_, _, _) => ErrorCode.None)));
            requests.Add(scene.AskAsync(null, (_, _, _) =>
            {
                before = scene.Lookups;
                late = scene.AskAsync(null, (_, _, _) =>
                {
                    after = scene.Lookups;
                    return ErrorCode.None;
                });
                return ErrorCode.None;
            }));
            return ErrorCode.None;
        });
        await Task.WhenAll(requests);
        Assert.Equal(ErrorCode.None, await late!);
        Assert.InRange(after - before, 1, 10);
    }

    [Fact]
    public async Task Deletions_of_several_topics_bring_each_group_one_upkeep()
    {
        const int groups = 100, deletions = 10;
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        for (var i = 0; i < groups; i++)
        {
            Assert.Equal(ErrorCode.None, await scene.CommitAsync($"g{i}", 1));
        }

        scene.TopicsAreGone = true;
        var requests = new List<Task<ErrorCode>>();
        await scene.AskAsync(null, (_, _, _) =>
        {
            // Between two of these the owner looks at its duties. Each request is followed by the upkeep of a group at least.
            requests.AddRange(Enumerable.Range(0, groups * (deletions + 1)).Select(i => scene.AskAsync(null, (_, _, _) =>
            {
                if (i < deletions)
                {
                    scene.Owner.OnTopicDeleted();
                }

                return ErrorCode.None;
            })));
            return ErrorCode.None;
        });
        await Task.WhenAll(requests);
        // A second upkeep would have found nothing left of them.
        var (orphaned, left) = (-1, -1);
        await scene.AskAsync(null, (shard, _, now) =>
        {
            (orphaned, left) = (shard.Orphaned(now).Count, shard.Entries.Count);
            return ErrorCode.None;
        });
        Assert.Equal((0, groups), (orphaned, left));
    }

    [Fact]
    public async Task An_exception_in_a_decision_fails_its_own_request_and_members_of_other_groups_go_on_waiting()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        var a = await scene.JoinAsync("g", "a", "");
        var b = scene.JoinAsync("g", "b", "");
        Assert.Equal(ErrorCode.UnknownServerError, await scene.AskAsync("h", static (shard, effects, now) =>
        {
            shard.Leave("h", [("nobody", null)], effects, now);
            throw new InvalidOperationException("planted");
        }));
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("h", 5));
        Assert.False(b.IsCompleted);
        Assert.Equal(2, (await scene.JoinAsync("g", "a", a.MemberId)).GenerationId);
        Assert.Equal((ErrorCode.None, 2), ((await b).ErrorCode, (await b).GenerationId));
        Assert.False(scene.Owner.HasFailed);
    }

    [Fact]
    public async Task A_group_whose_decision_failed_halfway_is_what_its_log_says_and_its_waiting_members_are_told()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        var a = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(a, [1]));
        var b = scene.JoinAsync("g", "b", "");
        Assert.Equal(ErrorCode.RebalanceInProgress, await scene.HeartbeatAsync(a));
        Assert.Equal(ErrorCode.UnknownServerError, await scene.AskAsync("g", (shard, effects, now) =>
        {
            shard.Leave("g", [(a.MemberId, null)], effects, now);
            throw new InvalidOperationException("planted");
        }));
        Assert.Equal(ErrorCode.UnknownServerError, (await b).ErrorCode);
        Assert.Equal(ErrorCode.None, await scene.HeartbeatAsync(a));
    }

    [Fact]
    public async Task A_request_that_no_record_can_hold_is_refused_at_once_and_its_neighbours_do_not_notice()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        var a = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(a, [1]));
        Assert.Equal(ErrorCode.InvalidRequest, await scene.AskAsync("h", static (shard, effects, now) => shard.CommitOffsets(
            "h", -1, "", null, [new(new string('t', 40_000), 0, 1, -1, "", Guid.Empty)], new ErrorCode[1], effects, now)));
        // More than the message size of the topic.
        Assert.Equal(ErrorCode.UnknownServerError, await scene.CommitAsync("h", 1, new string('m', 4000), partitions: 400));
        Assert.Equal(ErrorCode.None, await scene.HeartbeatAsync(a));
        Assert.Equal(-1, await scene.CommittedAsync("h"));
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("h", 2));
    }

    [Fact]
    public async Task A_group_with_more_offsets_than_fit_one_batch_is_deleted_in_several()
    {
        var rules = new PartitionRules { MaxMessageBytes = 100_000 };
        await using var scene = new ShardScene(rules: rules);
        scene.Lead();
        await scene.LoadedAsync();
        for (var i = 0; i < 10; i++)
        {
            var first = i * 1000;
            Assert.Equal(ErrorCode.None, await scene.AskAsync("g", (shard, effects, now) => shard.CommitOffsets(
                "g", -1, "", null, [.. Enumerable.Range(first, 1000).Select(p => new Coordination.Offsets.OffsetToCommit("orders", p, 1, -1, "", Guid.Empty))],
                new ErrorCode[1000], effects, now)));
        }

        var before = scene.Log.Batches.Count;
        Assert.Equal(ErrorCode.None, await scene.AskAsync("g", static (shard, effects, now) => shard.DeleteGroup("g", effects, now)));
        var deletions = scene.Log.Batches.Skip(before).ToList();
        Assert.InRange(deletions.Count, 2, 100);
        Assert.All(deletions, batch => Assert.InRange(batch.Length, 1, rules.MaxMessageBytes));
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(-1, await scene.CommittedAsync("g"));
        Assert.Equal(ErrorCode.GroupIdNotFound, await scene.AskAsync("g", static (shard, effects, now) => shard.DeleteGroup("g", effects, now)));
    }

    /// <summary>Old member ids that nobody has used make room for a new one, and the rebalances that waited for them end. Each group that has no members then writes a record.</summary>
    [Fact]
    public async Task Rebalances_that_end_together_do_not_fail_because_their_records_fit_no_single_batch()
    {
        await using var scene = new ShardScene(rules: new PartitionRules { MaxMessageBytes = 20_000 });
        scene.Lead();
        await scene.LoadedAsync();
        // The ids of these groups take nearly all the room that there is for unused ones.
        var (waiting, _) = await RebalanceAsync("waiting");
        for (var i = 0; i < 46; i++)
        {
            var group = $"{i}{new string('g', 5000)}";
            await LoadAsync(group);
            var (rejoined, memberId) = await RebalanceAsync(group);
            Assert.Equal(ErrorCode.None, await scene.AskAsync(group, (shard, effects, now) => shard.Leave(group, [(memberId, null)], effects, now)[0]));
            Assert.Equal(ErrorCode.UnknownMemberId, (await rejoined).ErrorCode);
        }

        Assert.False(waiting.IsCompleted);
        var late = new string('n', 19_500);
        await LoadAsync(late);
        var newcomer = await JoinAsync(late, "", [1], requiresKnownMemberId: true, clientId: late[..9500]);
        var answer = await waiting;
        Assert.Equal((ErrorCode.None, 2), (answer.ErrorCode, answer.GenerationId));
        Assert.Equal(ErrorCode.MemberIdRequired, newcomer.ErrorCode);

        // The log has groups with longer ids than new ones can have.
        async Task LoadAsync(string group) => Assert.Equal(ErrorCode.None, await scene.AskAsync(group, (_, effects, _) =>
        {
            effects.Records.Add(new GroupRecord(group, new GroupMetadataValue { ProtocolType = "consumer" }));
            return ErrorCode.None;
        }));

        // A member joins again while its group waits for a client that was told its id.
        async Task<(Task<JoinGroupResponse> Rejoined, string MemberId)> RebalanceAsync(string group)
        {
            var memberId = (await JoinAsync(group, "", [1], requiresKnownMemberId: false)).MemberId;
            Assert.Equal(ErrorCode.MemberIdRequired, (await JoinAsync(group, "", [1], requiresKnownMemberId: true)).ErrorCode);
            return (JoinAsync(group, memberId, [2], requiresKnownMemberId: true), memberId);
        }

        Task<JoinGroupResponse> JoinAsync(string group, string memberId, byte[] metadata, bool requiresKnownMemberId, string clientId = "a") => scene.AskAsync<JoinGroupResponse>(
            group,
            (shard, effects, now, reply) => shard.Join(
                new JoinRequest(group, memberId, null, clientId, "host", 60_000, 60_000, "consumer", [("range", metadata)], requiresKnownMemberId, KnowsSkipAssignment: true), reply, effects, now),
            static error => new JoinGroupResponse { ErrorCode = error });
    }

    /// <summary>Each of these requests appends half a MiB, as a static member of a large group does with a hundred bytes when it comes back.</summary>
    [Theory]
    [InlineData(false, false, 4 << 20)]
    [InlineData(true, false, 1 << 20)]
    [InlineData(false, true, 1 << 20)]
    public async Task Requests_that_append_wait_while_much_of_the_log_is_in_no_segment_and_heartbeats_go_on(bool tailsAreFull, bool diskIsFull, int maxBytes)
    {
        await using var scene = new ShardScene { Settles = false, TailsAreFull = tailsAreFull, IsFull = diskIsFull };
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1]));
        var commits = Fill(scene);
        // Asked after all of them.
        Assert.Equal(ErrorCode.None, await scene.HeartbeatAsync(member));
        Assert.InRange(scene.Log.SizeInBytes, maxBytes, maxBytes + (1 << 20));
        scene.Settles = true;
        Assert.All(await Task.WhenAll(commits), error => Assert.Equal(ErrorCode.None, error));
    }

    [Fact]
    public async Task Session_does_not_end_while_a_request_of_its_group_waits_for_room_and_others_do()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time) { Settles = false };
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1]));
        Assert.Equal(ErrorCode.None, (await scene.JoinAsync("silent", "b", "")).ErrorCode);
        var commits = Fill(scene);
        var rejoined = scene.JoinAsync("g", "a", member.MemberId);
        Assert.Equal(GroupState.Stable, await scene.StateAsync("g"));
        time.Advance(TimeSpan.FromSeconds(11));
        await Until.TrueAsync(async () => await scene.StateAsync("silent") == GroupState.Empty, "the end of a session");
        Assert.Equal(GroupState.Stable, await scene.StateAsync("g"));
        scene.Settles = true;
        await Until.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(100));
                return Task.FromResult(rejoined.IsCompleted);
            },
            "an answer once there is room");
        Assert.Equal((ErrorCode.None, 2), ((await rejoined).ErrorCode, (await rejoined).GenerationId));
        Assert.All(await Task.WhenAll(commits), error => Assert.Equal(ErrorCode.None, error));
    }

    [Fact]
    public async Task Requests_that_wait_for_room_are_told_when_their_coordinator_ends()
    {
        await using var scene = new ShardScene { Settles = false };
        scene.Lead();
        await scene.LoadedAsync();
        var commits = Fill(scene);
        await scene.StateAsync("h0");
        scene.Resign();
        var errors = await Task.WhenAll(commits);
        Assert.Equal((ErrorCode.None, ErrorCode.NotCoordinator), (errors[0], errors[^1]));
    }

    [Fact]
    public async Task Session_ends_after_a_request_of_its_group_was_dropped()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time) { Settles = false };
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1]));
        var commits = Fill(scene, commits: 10);
        using var gone = new CancellationTokenSource();
        var waiting = scene.AskAsync("g", static (_, _, _) => ErrorCode.None, abandoned: gone.Token);
        await scene.StateAsync("g");
        time.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal(GroupState.Stable, await scene.StateAsync("g"));
        scene.Settles = true;
        await Until.TrueAsync(() => Task.FromResult(scene.Log.SettledOffset == scene.Log.EndOffset), "room");
        await gone.CancelAsync();
        time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, await waiting);
        Assert.All(await Task.WhenAll(commits), error => Assert.Equal(ErrorCode.None, error));
        // Any request would have the owner look at its deadlines, so the log tells.
        var end = scene.Log.EndOffset;
        await Until.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(100));
                return Task.FromResult(scene.Log.EndOffset > end);
            },
            "the end of the session");
        Assert.Equal(GroupState.Empty, await scene.StateAsync("g"));
    }

    /// <summary>Clients that asked again at once kept the backlog from emptying. The owner then set no timer, and dead members stayed in all groups of the shard.</summary>
    [Fact]
    public async Task A_session_ends_while_the_log_has_room_again_and_requests_still_wait()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time) { Settles = false };
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1]));
        var commits = Fill(scene, commits: 10);
        var (decided, stateWhileBusy) = (0, new TaskCompletionSource<GroupState>(TaskCreationOptions.RunContinuationsAsynchronously));
        for (var client = 0; client < 50; client++)
        {
            AskAgainAndAgain();
        }

        await scene.AskAsync("busy", static (_, _, _) => ErrorCode.None, mayAppend: false);
        scene.Settles = true;
        await Until.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(Volatile.Read(ref decided) == 0 ? 100 : 0));
                return Task.FromResult(stateWhileBusy.Task.IsCompleted);
            },
            "the last of the busy requests");
        Assert.Equal(GroupState.Empty, await stateWhileBusy.Task);
        await Task.WhenAll(commits);

        void AskAgainAndAgain() => _ = scene.AskAsync("busy", (shard, _, _) =>
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            if (Interlocked.Increment(ref decided) < 300)
            {
                AskAgainAndAgain();
            }
            else
            {
                stateWhileBusy.TrySetResult(shard.List().Where(group => group.GroupId == "g").Select(group => group.State).SingleOrDefault(GroupState.Empty));
            }

            return ErrorCode.None;
        });
    }

    [Fact]
    public async Task Requests_do_not_wait_for_room_on_a_full_disk()
    {
        await using var scene = new ShardScene { Settles = false, LacksRoom = true };
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1]));
        var errors = await Task.WhenAll(Fill(scene));
        Assert.Equal((ErrorCode.None, ErrorCode.CoordinatorNotAvailable), (errors[0], errors[^1]));
        Assert.Equal(ErrorCode.None, await scene.HeartbeatAsync(member));
        (scene.LacksRoom, scene.Settles) = (false, true);
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("h0", 2));
    }

    [Fact]
    public async Task Groups_take_turns_when_their_requests_have_waited_for_room()
    {
        await using var scene = new ShardScene { Settles = false };
        scene.Lead();
        await scene.LoadedAsync();
        var commits = Fill(scene);
        var decided = new List<string>();
        Task<ErrorCode>[] waited = [Ask("busy", 1), Ask("busy", 2), Ask("busy", 3), Ask("quiet", 1), Ask("quiet", 2)];
        await scene.StateAsync("h0");
        scene.Settles = true;
        await Task.WhenAll([.. waited, .. commits]);
        Assert.Equal(["busy 1", "quiet 1", "busy 2", "quiet 2", "busy 3"], decided);

        Task<ErrorCode> Ask(string group, int request) => scene.AskAsync(group, (_, _, _) =>
        {
            decided.Add($"{group} {request}");
            return ErrorCode.None;
        });
    }

    [Fact]
    public async Task Request_waits_for_one_of_each_other_group_however_many_that_group_has()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        var decided = new List<string>();
        var requests = new List<Task<ErrorCode>>();
        await scene.AskAsync(null, (_, _, _) =>
        {
            requests.AddRange(Enumerable.Range(0, 1000).Select(i => Ask("busy", i)));
            requests.AddRange([Ask("quiet", 0), Ask("quiet", 1)]);
            return ErrorCode.None;
        });
        Assert.All(await Task.WhenAll(requests), error => Assert.Equal(ErrorCode.None, error));
        Assert.Equal(["busy 0", "quiet 0", "busy 1", "quiet 1", .. Enumerable.Range(2, 998).Select(i => $"busy {i}")], decided);

        Task<ErrorCode> Ask(string group, int request) => scene.AskAsync(group, (_, _, _) =>
        {
            decided.Add($"{group} {request}");
            return ErrorCode.None;
        });
    }

    [Fact]
    public async Task Session_does_not_end_while_a_heartbeat_of_its_member_is_in_the_queue()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time);
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1]));
        Task<ErrorCode>? heartbeat = null;
        await scene.AskAsync(null, (_, _, _) =>
        {
            heartbeat = scene.HeartbeatAsync(member);
            time.Advance(TimeSpan.FromSeconds(11));
            return ErrorCode.None;
        });
        Assert.Equal(ErrorCode.None, await heartbeat!);
        Assert.Equal(GroupState.Stable, await scene.StateAsync("g"));
    }

    [Fact]
    public async Task Session_ends_although_its_group_has_requests_all_the_time()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time);
        scene.Lead();
        await scene.LoadedAsync();
        var member = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, [1]));
        var ended = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = AskOnAsync(0);
        Assert.InRange(await ended.Task.WaitAsync(TimeSpan.FromSeconds(30)), 1, 10);

        // Each request asks the next one before it is over.
        Task AskOnAsync(int before) => scene.AskAsync("g", (shard, _, _) =>
        {
            if (before == 0)
            {
                time.Advance(TimeSpan.FromSeconds(11));
            }

            if (before == 1000 || shard.List().Single().State == GroupState.Empty)
            {
                ended.SetResult(before);
            }
            else
            {
                _ = AskOnAsync(before + 1);
            }

            return ErrorCode.None;
        });
    }

    [Fact]
    public async Task An_owner_waits_for_the_one_before_it_which_can_write_nothing_any_more()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("g", 1));
        using var entered = new ManualResetEventSlim();
        using var goOn = new ManualResetEventSlim();
        var late = scene.AskAsync("g", (shard, effects, now) =>
        {
            entered.Set();
            Assert.True(goOn.Wait(TimeSpan.FromSeconds(30)));
            return shard.CommitOffsets("g", -1, "", null, [new("orders", 0, 2, -1, "", Guid.Empty)], new ErrorCode[1], effects, now);
        });
        entered.Wait(TimeSpan.FromSeconds(30));
        scene.Lead();
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await scene.CommitAsync("g", 3));
        goOn.Set();
        Assert.Equal(ErrorCode.NotCoordinator, await late);
        await scene.LoadedAsync();
        Assert.Equal(1, await scene.CommittedAsync("g"));
    }

    [Fact]
    public async Task A_session_ends_also_when_its_moment_comes_while_the_queue_is_full()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time);
        scene.Lead();
        await scene.LoadedAsync();
        var a = await scene.JoinAsync("g", "a", "");
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(a, [1]));
        using var entered = new ManualResetEventSlim();
        using var goOn = new ManualResetEventSlim();
        var holds = scene.AskAsync(null, (_, _, _) =>
        {
            entered.Set();
            Assert.True(goOn.Wait(TimeSpan.FromSeconds(30)));
            return ErrorCode.None;
        });
        Assert.True(entered.Wait(TimeSpan.FromSeconds(30)));
        var queued = Enumerable.Range(0, 10_500).Select(_ => scene.AskAsync(null, static (_, _, _) => ErrorCode.None)).ToList();
        time.Advance(TimeSpan.FromSeconds(11));
        goOn.Set();
        await Task.WhenAll([holds, .. queued]);
        await Until.TrueAsync(async () => await scene.HeartbeatAsync(a) == ErrorCode.UnknownMemberId, "the end of a session");
    }

    [Fact]
    public async Task A_shard_that_cannot_be_loaded_says_so_and_is_loaded_when_it_can_be()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(ErrorCode.None, await scene.CommitAsync("g", 1));
        scene.Log.FenceReason = "a disk that does not answer";
        scene.Lead();
        Assert.True(scene.Owner.HasFailed);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await scene.CommitAsync("g", 2));
        scene.Log.FenceReason = null;
        await scene.LoadedAsync();
        Assert.False(scene.Owner.HasFailed);
        Assert.Equal(1, await scene.CommittedAsync("g"));
    }

    [Fact]
    public async Task Sessions_begin_after_the_assignments_of_a_loaded_shard_are_decoded()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene(time);
        scene.Lead();
        var member = await (await scene.LoadedAsync()).JoinAsync("g", "client", "");
        var assignment = new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = "orders", Partitions = [0] }] };
        Assert.Equal(ErrorCode.None, await scene.SyncAsync(member, Protocol.Messages.VersionPrefixed.Encode(assignment, 1)));

        scene.Decoding = () => time.Advance(TimeSpan.FromMinutes(1));
        scene.Lead();
        await scene.LoadedAsync();
        Assert.Equal(GroupState.Stable, await scene.StateAsync("g"));
        Assert.Equal(ErrorCode.None, await scene.HeartbeatAsync(member));
    }

    /// <summary>The size of a log does not tell how much memory its history takes. Two logs of 23 MiB ended a broker with 512 MiB at its start.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_one_load_goes_on_while_the_memory_of_offsets_is_full(bool isFull)
    {
        await using var scene = new ShardScene();
        scene.Lead();
        Assert.Equal(ErrorCode.None, await (await scene.LoadedAsync()).CommitAsync("g", 7));
        var memory = new GroupMemory(isFull ? 100 : 100_000);
        var places = new ShardLoads(2, new GroupMemory(long.MaxValue), memory);
        var neighbour = new GroupShard(new GroupOptions(), Guid.NewGuid, offsetMemory: memory);
        neighbour.Load(new Coordination.Offsets.OffsetRecord("h", "orders", 0, new OffsetCommitValue()), new ShardContext(0, 0, scene, int.MaxValue));
        var ofNeighbour = memory.Used;
        var first = await places.TakeAsync(0, CancellationToken.None);
        await first.WaitForMemoryAsync(CancellationToken.None);

        scene.Lead(places, () => new GroupShard(new GroupOptions(), Guid.NewGuid, offsetMemory: memory));

        if (isFull)
        {
            await Until.TrueAsync(() => Task.FromResult(memory.Used > ofNeighbour), "the first batch");
            Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await scene.CommitAsync("g", 8));
            first.Dispose();
        }

        Assert.Equal(7, await (await scene.LoadedAsync().WaitAsync(TimeSpan.FromSeconds(30))).CommittedAsync("g"));
        using var next = await places.TakeAsync(0, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        await next.WaitForMemoryAsync(CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
    }

    /// <summary>A client filled another shard at each start, while the full ones still waited for their loads.</summary>
    [Theory]
    [InlineData(1, ErrorCode.None)]
    [InlineData(400, ErrorCode.CoordinatorNotAvailable)]
    public async Task A_loaded_shard_leaves_the_memory_that_others_may_need_for_their_logs(int storedOffsets, ErrorCode meanwhile)
    {
        await using ShardScene late = new(), early = new();
        late.Lead();
        Assert.Equal(ErrorCode.None, await (await late.LoadedAsync()).CommitAsync("g", 7, partitions: storedOffsets));
        var warnings = 0;
        var memory = new GroupMemory(100_000, () => warnings++);
        var loads = new ShardLoads(2, memory);
        early.Lead(loads, NewShard);
        Assert.Equal(ErrorCode.None, await (await early.LoadedAsync()).CommitAsync("known", 1));
        var place = await loads.TakeAsync(0, CancellationToken.None);
        await loads.TakeAsync(0, CancellationToken.None);

        late.Lead(loads, NewShard);

        Assert.Equal((meanwhile, ErrorCode.None, 0), (await CommitAsync("new"), await CommitAsync("known"), warnings));
        place.Dispose();
        Assert.Equal(7, await (await late.LoadedAsync()).CommittedAsync("g"));
        Assert.Equal((ErrorCode.None, 9), (await CommitAsync("new"), await early.CommittedAsync("new")));

        GroupShard NewShard() => new(new GroupOptions(), Guid.NewGuid, offsetMemory: memory);

        Task<ErrorCode> CommitAsync(string group) => early.AskAsync(group, (shard, effects, now) =>
        {
            var problems = new ErrorCode[1];
            var error = shard.CommitOffsets(group, -1, "", null, [new("orders", 0, 9, -1, "", Guid.Empty)], problems, effects, now);
            return error == ErrorCode.None ? problems[0] : error;
        });
    }

    [Fact]
    public async Task A_shard_that_ends_before_its_load_leaves_the_memory_to_others()
    {
        await using ShardScene ended = new(), other = new();
        ended.Lead();
        Assert.Equal(ErrorCode.None, await (await ended.LoadedAsync()).CommitAsync("g", 7, partitions: 400));
        var memory = new GroupMemory(100_000);
        var loads = new ShardLoads(2, memory);
        await loads.TakeAsync(0, CancellationToken.None);
        await loads.TakeAsync(0, CancellationToken.None);
        ended.Lead(loads);

        await ended.Owner.DisposeAsync();

        other.Lead(newShard: () => new GroupShard(new GroupOptions(), Guid.NewGuid, offsetMemory: memory));
        await (await other.LoadedAsync()).CommitAsync("new", 9);
        Assert.Equal(9, await other.CommittedAsync("new"));
    }

    // A load has in memory what the log had in the past, so not all shards may load at once.
    [Fact]
    public async Task A_shard_loads_when_it_has_a_place()
    {
        await using var scene = new ShardScene();
        var partition = new Partition(new MemoryLog { Topic = "__consumer_offsets" }, new PartitionRules(), new ProducerOptions(), TimeProvider.System, NullLogger.Instance);
        Assert.True(partition.Lead(new LeaderEpoch(1)));
        var places = new ShardLoads(2);
        var first = await places.TakeAsync(0, CancellationToken.None);
        await places.TakeAsync(0, CancellationToken.None);
        await using (var owner = scene.OwnerOf(partition, 1, TimeProvider.System, loads: places))
        {
            owner.Start(Task.CompletedTask);
            Assert.Equal(ErrorCode.CoordinatorLoadInProgress, await AskAsync(owner));
            first.Dispose();
            await Until.TrueAsync(async () => await AskAsync(owner) == ErrorCode.None, "the load");
            await places.TakeAsync(0, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
        }

        partition.Close();

        static async Task<ErrorCode> AskAsync(ShardRunner<GroupShard> owner)
        {
            var answer = new TaskCompletionSource<ErrorCode>(TaskCreationOptions.RunContinuationsAsynchronously);
            await owner.PostAsync(new ShardWork<GroupShard>(null, (_, _, _) => answer.SetResult(ErrorCode.None), error => answer.SetResult(error)), CancellationToken.None);
            return await answer.Task;
        }
    }

    [Fact]
    public async Task Requests_that_wait_for_their_turn_have_a_bound_of_memory()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        var answers = new List<ErrorCode>();
        async Task PostAsync(long bytes) =>
            await scene.Owner.PostAsync(new ShardWork<GroupShard>("g", (_, _, _) => answers.Add(ErrorCode.None), answers.Add, Bytes: bytes), CancellationToken.None);

        for (var round = 0; round < 2; round++)
        {
            answers.Clear();
            await scene.AskAsync(null, (_, _, _) =>
            {
                _ = PostAsync(2 * WorkLimits.MaxGroupBacklogBytes);
                _ = PostAsync(WorkLimits.MaxGroupBacklogBytes / 10);
                // A heartbeat.
                _ = PostAsync(0);
                return ErrorCode.None;
            });
            Assert.Equal(ErrorCode.None, await scene.AskAsync("g", (_, _, _) => ErrorCode.None));
            Assert.Equal([ErrorCode.CoordinatorNotAvailable, ErrorCode.None, ErrorCode.None], answers);
        }
    }

    // A load test or a huge group that is killed: nothing is left of the queue when the owner comes back.
    [Fact]
    public async Task A_queue_of_nothing_but_clients_that_have_gone_does_not_end_the_owner()
    {
        await using var scene = new ShardScene();
        scene.Lead();
        await scene.LoadedAsync();
        using var gone = new CancellationTokenSource();
        var (decided, failed) = (0, 0);
        await scene.AskAsync(null, (_, _, _) =>
        {
            for (var i = 0; i < 10_000; i++)
            {
                _ = scene.Owner.PostAsync(new ShardWork<GroupShard>($"g{i % 7}", (_, _, _) => decided++, _ => failed++, Abandoned: gone.Token, IsForAnswer: true), CancellationToken.None);
            }

            gone.Cancel();
            return ErrorCode.None;
        });
        Assert.Equal(ErrorCode.None, await scene.AskAsync("g", (_, _, _) => ErrorCode.None).WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken));
        Assert.Equal((0, 10_000), (decided, failed));
    }

    [Fact]
    public async Task Large_shards_leave_one_place_to_small_ones()
    {
        var places = new ShardLoads(3);
        using var stopped = new CancellationTokenSource();
        var first = await places.TakeAsync(ShardLoads.LargeBytes, CancellationToken.None);
        var second = await places.TakeAsync(ShardLoads.LargeBytes, CancellationToken.None);
        var third = places.TakeAsync(ShardLoads.LargeBytes, CancellationToken.None).AsTask();
        var small = places.TakeAsync(ShardLoads.LargeBytes - 1, CancellationToken.None);
        Assert.True(small.IsCompletedSuccessfully);
        Assert.False(third.IsCompleted);

        // One that stops waiting keeps no place.
        first.Dispose();
        await third.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
        second.Dispose();
        await places.TakeAsync(0, CancellationToken.None);
        var waiting = places.TakeAsync(ShardLoads.LargeBytes, stopped.Token).AsTask();
        await stopped.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        (await small).Dispose();
        await places.TakeAsync(ShardLoads.LargeBytes, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Requests_do_not_wait_for_a_load_that_takes_long()
    {
        var time = new FakeTimeProvider();
        await using var scene = new ShardScene();
        var partition = new Partition(new MemoryLog { Topic = "__consumer_offsets" }, new PartitionRules(), new ProducerOptions(), time, NullLogger.Instance);
        var load = new TaskCompletionSource();
        await using (var owner = scene.OwnerOf(partition, 1, time))
        {
            owner.Start(load.Task);
            try
            {
                var errors = new List<ErrorCode>();
                var work = new ShardWork<GroupShard>(null, static (_, _, _) => { }, errors.Add);
                time.Advance(TimeSpan.FromSeconds(10));
                for (var i = 0; i < 1000; i++)
                {
                    Assert.True(owner.PostAsync(work, CancellationToken.None).IsCompleted);
                }

                Assert.Equal(Enumerable.Repeat(ErrorCode.CoordinatorLoadInProgress, 1000), errors);
            }
            finally
            {
                load.SetResult();
            }
        }

        partition.Close();
    }

    [Fact]
    public async Task A_shard_that_cannot_be_loaded_is_tried_less_and_less_often()
    {
        await using var scene = new ShardScene();
        var partition = new Partition(new MemoryLog { Topic = "__consumer_offsets" }, new PartitionRules(), new ProducerOptions(), TimeProvider.System, NullLogger.Instance);
        partition.Lead(new LeaderEpoch(1));
        var time = new SkippedWaits(8);
        GroupShard? first = new(new GroupOptions(), Guid.NewGuid);
        await using (var owner = scene.OwnerOf(partition, 1, time, () => Interlocked.Exchange(ref first, null) ?? throw new IOException("a disk that does not answer")))
        {
            owner.Start(Task.CompletedTask);
            Assert.Equal([1, 2, 4, 8, 16, 30, 30, 30], await time.Seconds.Task.WaitAsync(TimeSpan.FromSeconds(30)));
        }

        partition.Close();
    }

    /// <summary>Commits ten MiB, in parts that are groups of their own.</summary>
    private static List<Task<ErrorCode>> Fill(ShardScene scene, int commits = 20) => [.. Enumerable.Range(0, commits).Select(i => scene.CommitAsync($"h{i}", 1, new string('m', 4000), partitions: 130))];

    /// <summary>A clock on which every wait is over at once, but the last of those that a test wants to see.</summary>
    private sealed class SkippedWaits(int wanted) : TimeProvider
    {
        private readonly List<double> _seconds = [];

        public TaskCompletionSource<List<double>> Seconds { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
            => new SkippingTimer(this, base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));

        private TimeSpan Skip(TimeSpan wait)
        {
            _seconds.Add(wait.TotalSeconds);
            if (_seconds.Count < wanted)
            {
                return TimeSpan.Zero;
            }

            Seconds.TrySetResult(_seconds);
            return Timeout.InfiniteTimeSpan;
        }

        private sealed class SkippingTimer(SkippedWaits time, ITimer timer) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(time.Skip(dueTime), period);

            public void Dispose() => timer.Dispose();

            public ValueTask DisposeAsync() => timer.DisposeAsync();
        }
    }
}
