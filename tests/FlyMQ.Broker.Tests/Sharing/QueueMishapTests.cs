using System.Net;
using FlyMQ.Broker.Tests.Authorization;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>Queues with unwise settings, lost records, rights that change and greedy neighbours.</summary>
public sealed class QueueMishapTests(ShareBroker broker) : IClassFixture<ShareBroker>
{
    private const string Rejected = "Offset rejected by client.";
    private static readonly string Never = $"|flymq-deliver-at:{Batches.NowMs() + 86_400_000}";

    [Fact]
    public async Task A_new_leader_writes_the_letters_while_no_worker_runs()
    {
        await using var own = await StartAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.heartbeat.interval.ms=20");
        await scene.SetAsync($"errors.deadletterqueue.topic.name={scene.DeadLetterTopic}");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a");
        await worker.FetchAsync();
        await worker.AcknowledgeAsync(Reject, 0);
        await worker.CloseAsync();

        await ElectAsync(own);
        await scene.UseDeadLettersAsync(copies: true);

        await scene.UntilProgressAsync(1, 0);
        Assert.EndsWith(
            scene.Letter(0, 1, Rejected),
            Assert.Single(await scene.LettersAsync()),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_record_of_the_dead_letter_topic_gets_no_letter()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        await scene.UseDeadLettersAsync(copies: true);
        var letters = scene.Reading(scene.DeadLetterTopic, broker.Metadata.Image.Topics[scene.DeadLetterTopic].Id);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("poison");
        await worker.FetchAsync();
        await worker.AcknowledgeAsync(Reject, 0);
        var reader = new Worker(worker.Connection, letters, "reader");

        Assert.Equal("poison", await reader.FetchAsync());
        await reader.AcknowledgeAsync(Reject, 0);

        Assert.Equal((1, 0), await letters.ProgressAsync());
        Assert.Single(await scene.LettersAsync());
    }

    [Fact]
    public async Task Letters_wait_while_compaction_could_delete_them()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        await scene.UseDeadLettersAsync(copies: true, ("cleanup.policy", "compact"));
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("k=first", "k=second");
        await worker.FetchAsync();

        await worker.AcknowledgeAsync(Reject, 0, 1);
        await worker.GetsNothingAsync();

        Assert.Equal((0, 2), await scene.ProgressAsync());
        await Configs.AlterConfigsTests.AlterAsync(
            scene.Admin,
            2,
            scene.DeadLetterTopic,
            ("cleanup.policy", 0, "delete")
        );
        await scene.UntilProgressAsync(2, 0);
        Assert.Equal(["k=first", "k=second"], (await scene.LettersAsync()).Select(letter => letter.Split('|')[0]));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(0, false)]
    [InlineData(0, true)]
    public async Task A_lower_maximum_shortens_the_delays_of_records_that_were_read(int maxMs, bool hasNewLeader)
    {
        await using var own = await StartAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.delay.max.ms=3600000");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync($"far{Never}", "plain");
        Assert.Equal("plain", await worker.FetchAsync());
        await worker.AcknowledgeAsync(Accept, 1);

        await (hasNewLeader ? ElectAsync(own) : Task.CompletedTask);
        await scene.SetAsync($"share.delay.max.ms={maxMs}");

        Assert.Equal("far", await worker.FetchAsync());
    }

    [Fact]
    public async Task A_delayed_record_that_retention_deletes_is_counted()
    {
        await using var own = await StartAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.delay.max.ms=3600000");
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync($"far{Never}", "plain");
        await worker.FetchAsync();

        await own.Broker.Partitions.Find(scene.Topic, 0)!.DeleteRecordsAsync(new Records.Offset(2));
        await worker.AcknowledgeAsync(Accept, 1);

        // Counts wait in the window until the leader has heard of the group from its coordinator.
        await Until.TrueAsync(() => Task.FromResult(own.Sharing.LabelOf(scene.Group) is not null), "the group's label");
        var counters = own.Sharing.Outcomes.Collect(own.Sharing.Shares.All);
        Assert.Equal(1, Assert.Single(counters).Value[ShareEvent.Deleted]);
    }

    [Fact]
    public async Task Records_at_offsets_that_an_unclean_election_has_freed_are_delivered()
    {
        await using var own = await StartAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a");
        await worker.FetchAsync();
        await worker.AcknowledgeAsync(Accept, 0);

        // This leader finishes the offsets 1 and 2, which the next one does not have.
        own.Sharing.Shares.All.Single().Change(window => window.SkipDeleted(3, default));
        await scene.UntilProgressAsync(3, 0);
        await ElectAsync(own);
        await scene.ProduceAsync("b", "c", "d");

        Assert.Equal("b c d", await worker.FetchAsync());
    }

    [Fact]
    public async Task Without_memory_a_delayed_record_holds_up_no_others()
    {
        await using var own = await StartAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.delay.max.ms=3600000");
        var worker = await scene.JoinAsync();
        TakeMemory(own);
        await scene.ProduceAsync($"far{Never}");
        await Until.TrueAsync(
            async () => await worker.FetchAsync(waitMs: 10) == "" && WaitingRecords(own) == 1,
            "the delayed record is read"
        );

        await scene.ProduceAsync("urgent");

        Assert.Equal("urgent", await worker.FetchAsync());
    }

    [Fact]
    public async Task Without_memory_an_empty_window_stays_small()
    {
        await using var own = await StartAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.order=key");
        var worker = await scene.JoinAsync();
        TakeMemory(own);
        await scene.ProduceAsync([.. Enumerable.Range(0, 5000).Select(n => $"hot={n}")]);

        Assert.Equal("hot=0", await worker.FetchAsync());
        Assert.Equal(256, WaitingRecords(own));
    }

    [Fact]
    public async Task Partitions_that_do_not_all_fit_into_memory_take_turns()
    {
        await using var own = new ShareBroker { LockMs = 50 };
        await own.InitializeAsync();
        await using var first = await ShareScene.OpenAsync(own);
        await using var second = await ShareScene.OpenAsync(own);
        var (idle, late) = (await first.JoinAsync(), await second.JoinAsync());
        await idle.GetsNothingAsync();
        TakeMemory(own);
        TakeMemory(own);

        await second.ProduceAsync("b");

        await Until.TrueAsync(async () => await late.FetchAsync(waitMs: 30) == "b", "the second group's turn");
        Assert.Equal(second.Group, own.Sharing.Shares.All.Single().Key.Group);
    }

    [Fact]
    public async Task A_last_lock_that_ends_while_nothing_can_be_stored_stops_no_fetch_and_keeps_the_limit()
    {
        await using var own = await StartAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.delivery.count.limit=2");
        var (worker, other) = (await scene.JoinAsync(), await scene.JoinAsync());
        await scene.ProduceAsync("a");
        await worker.FetchAsync();
        await other.GetsNothingAsync();
        await worker.AcknowledgeAsync(Release, 0);
        Assert.Equal("a#2", await worker.FetchAsync());
        await scene.SetAsync("share.record.lock.duration.ms=1000");
        await worker.AcknowledgeAsync(Renew, 0);

        var shard = own.Broker.Partitions.Find("__consumer_offsets", 0)!;
        shard.Resign(shard.View.LeaderEpoch);
        var waiting = other.FetchAsync();
        var counters = own.Sharing.Shares.All.Single().Counters;
        await Until.TrueAsync(() => Task.FromResult(counters[ShareEvent.DeliveryLimit] == 1), "the end of the lock");
        await scene.ProduceAsync("b");

        Assert.Equal("b", await waiting);
    }

    [Fact]
    public async Task A_fetch_that_waits_gets_nothing_once_its_right_is_gone()
    {
        await using var guarded = new GuardedBroker();
        await guarded.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(guarded);
        var entitled = await scene.JoinAsync();
        var right = GuardedBroker.Allow(GuardedBroker.Stranger, AclOperation.Read, AclResourceType.Topic);
        await guarded.AddAsync(right, right with { ResourceType = AclResourceType.Group });
        await using var connection = await Client.ConnectAsync(guarded.Address, GuardedBroker.Stranger);
        var waiting = new Worker(connection, scene, "dismissed").FetchAsync();
        await scene.UntilProgressAsync(0, 0);

        await guarded.AddAsync(right with { Permission = AclPermission.Deny });
        await scene.ProduceAsync("secret");

        Assert.Equal(["", "secret"], [await waiting, await entitled.FetchAsync()]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_address_that_has_taken_all_sessions_or_their_partitions_makes_room(bool takesPartitions)
    {
        await using var own = new FewSessionsBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await using var greedy = await Client.ConnectAsync(own.Address, IPAddress.Parse("127.0.0.2"));
        var partitions = takesPartitions ? own.Sharing.Parts.Work.SessionPartitions : 0;
        async Task<ErrorCode> OpenAsync(string member, int count) =>
            (
                await greedy.AskAsync(
                    new ShareFetchRequest
                    {
                        GroupId = "greedy",
                        MemberId = member,
                        Topics =
                        [
                            new()
                            {
                                TopicId = scene.TopicId,
                                Partitions =
                                [
                                    .. Enumerable
                                        .Range(0, count)
                                        .Select(n => new ShareFetchRequest.FetchPartition { PartitionIndex = n }),
                                ],
                            },
                        ],
                    }
                )
            ).ErrorCode;

        Assert.Equal(ErrorCode.None, await OpenAsync("first", partitions));
        await OpenAsync("second", 1);
        Assert.Equal(ErrorCode.ShareSessionLimitReached, await OpenAsync("third", 1));
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a");

        Assert.Equal("a", await worker.FetchAsync());
        Assert.Equal(ErrorCode.ShareSessionLimitReached, await OpenAsync("fourth", partitions));
        await worker.AcknowledgeAsync(Accept, 0);
    }

    private static async Task<ShareBroker> StartAsync()
    {
        var own = new ShareBroker();
        await own.InitializeAsync();
        return own;
    }

    private static async Task ElectAsync(ShareBroker own)
    {
        var before = own.Sharing.Shares.All.Single();
        await own.BeginNewLifeAsync();
        await Until.TrueAsync(
            () => Task.FromResult(before.HasEnded && before.Partition.View.IsLeader),
            "the next leader"
        );
    }

    /// <summary>So much that even a group which holds little gets no more.</summary>
    private static void TakeMemory(ShareBroker own) =>
        own.Sharing.Parts.Memory.Change(own.Sharing.Parts.Memory.Limit * 3 / 2, payer: "");

    private static int WaitingRecords(ShareBroker own) =>
        own.Sharing.Shares.All.Single().Totals is var totals ? totals.Available + totals.Delayed + totals.Acquired : 0;

    private sealed class FewSessionsBroker : TestBroker
    {
        private protected override NodeContext Change(NodeContext node) =>
            node with
            {
                Work = node.Work with { MemoryBytes = 256 << 20 },
            };

        private protected override BrokerSettings Change(BrokerSettings settings) =>
            settings with
            {
                Groups = new() { Groups = new() { Share = new() { MaxSessions = 2 } } },
            };
    }
}
