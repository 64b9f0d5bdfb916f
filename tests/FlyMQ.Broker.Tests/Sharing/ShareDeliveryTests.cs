using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Records;
using FlyMQ.TestKit.Wire;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>ShareFetch and ShareAcknowledge (KIP-932), over the wire.</summary>
public sealed class ShareDeliveryTests(ShareBroker broker) : IClassFixture<ShareBroker>
{
    [Fact]
    public async Task Members_share_a_batch_and_only_released_records_come_again()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var (first, second) = (await scene.JoinAsync(), await scene.JoinAsync());
        await scene.ProduceAsync("a", "b", "c", "d", "e");
        await scene.ProduceAsync("f", "g");

        Assert.Equal("a b c", await first.FetchAsync(maxRecords: 3));
        Assert.Equal("d e", await second.FetchAsync(maxRecords: 2, isExact: false));
        Assert.Equal(
            ErrorCode.None,
            await first.TryAcknowledgeAsync((0, 2, [(sbyte)Accept, (sbyte)Release, (sbyte)Reject]))
        );
        Assert.Equal((1, 5), await scene.ProgressAsync());
        Assert.Equal("b#2 f g", await second.FetchAsync());
        await first.GetsNothingAsync();
    }

    [Fact]
    public async Task A_wrong_acknowledgement_changes_nothing()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var (first, second) = (await scene.JoinAsync(), await scene.JoinAsync());
        await scene.ProduceAsync("a", "b", "c");
        await first.FetchAsync(maxRecords: 2);
        await second.FetchAsync();

        Assert.Equal(ErrorCode.InvalidRecordState, await first.TryAcknowledgeAsync((0, 0, [1]), (1, 2, [1])));
        Assert.Equal(ErrorCode.InvalidRecordState, await second.TryAcknowledgeAsync((2, long.MaxValue, [1])));
        (long, long, List<sbyte>)[][] malformed =
        [
            [(1, 0, [1])],
            [(-1, 0, [1])],
            [(0, 1, [])],
            [(0, 1, [1, 1, 1])],
            [(0, 1, [5])],
            [(0, 1, [1]), (1, 1, [1])],
        ];
        foreach (var batches in malformed)
        {
            Assert.Equal(ErrorCode.InvalidRequest, await first.TryAcknowledgeAsync(batches));
        }

        first.SessionEpoch++;
        Assert.Equal(ErrorCode.InvalidShareSessionEpoch, await first.TryAcknowledgeAsync((0, 1, [1])));
        first.SessionEpoch -= 2;
        Assert.Equal((0, 3), await scene.ProgressAsync());
        await first.AcknowledgeAsync(Accept, 0, 1);
    }

    [Fact]
    public async Task A_waiting_member_gets_the_records_of_a_session_or_a_connection_that_ends()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.retry.backoff.ms=300000");
        var (first, second, third) = (await scene.JoinAsync(), await scene.JoinAsync(), await scene.JoinAsync());
        var waiting = first.FetchAsync();
        await scene.ProduceAsync("a");
        Assert.Equal("a", await waiting);

        waiting = second.FetchAsync();
        await first.CloseAsync();
        Assert.Equal("a#2", await waiting);

        waiting = third.FetchAsync();
        await second.Connection.DisposeAsync();
        Assert.Equal("a#3", await waiting);
    }

    [Fact]
    public async Task Locks_end_and_the_last_deliveries_come_alone()
    {
        await using var own = new ShareBroker { LockMs = 20 };
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own, "share.delivery.count.limit=2");
        await scene.UseDeadLettersAsync(copies: false);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a", "b");

        Assert.Equal(
            ["a b", "a#2", "b#2"],
            [await worker.FetchAsync(), await worker.FetchAsync(), await worker.FetchAsync()]
        );

        await scene.UntilProgressAsync(2, 0);
        const string Message = "Offset delivery count exceeded the threshold.";
        Assert.Equal([scene.Letter(0, 2, Message), scene.Letter(1, 2, Message)], await scene.LettersAsync());
    }

    [Fact]
    public async Task A_renewal_gives_a_record_a_new_lock_unless_the_group_forbids_it()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a", "b");
        await worker.FetchAsync();

        // The new lock is the shorter one, so its end shows that it has replaced the old one.
        await scene.SetAsync("share.record.lock.duration.ms=1000");
        await worker.AcknowledgeAsync(Renew, 1);
        Assert.Equal("b#2", await worker.FetchAsync());

        await scene.SetAsync("share.renew.acknowledge.enable=false");
        Assert.Equal(ErrorCode.InvalidRecordState, await worker.TryAcknowledgeAsync((0, 0, [(sbyte)Renew])));
        await worker.AcknowledgeAsync(Accept, 0);
    }

    [Fact]
    public async Task A_slow_record_holds_up_no_others_and_locks_are_bounded()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.partition.max.record.locks=100");
        var (slow, quick) = (await scene.JoinAsync(), await scene.JoinAsync());
        await scene.ProduceAsync([.. Enumerable.Range(0, 991).Select(n => $"{n}")]);
        Assert.Equal("0", await slow.FetchAsync(maxRecords: 1));

        for (var first = 1; first < 991; first += 99)
        {
            Assert.Equal(string.Join(' ', Enumerable.Range(first, 99)), await quick.FetchAsync(isExact: false));
            await quick.AcknowledgeAsync(Accept, first, first + 98);
        }

        Assert.Equal((0, 1), await scene.ProgressAsync());
    }

    [Fact]
    public async Task A_new_leader_and_coordinator_repeat_only_what_was_not_acknowledged()
    {
        await using var own = new ShareBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a", "b", "c", "d");
        await worker.FetchAsync();
        await worker.TryAcknowledgeAsync((0, 0, [(sbyte)Accept]), (2, 3, [(sbyte)Accept, (sbyte)Release]));
        await own.SettledAsync(scene.TopicId);
        var before = own.Sharing.Shares.All.Single();

        await own.BeginNewLifeAsync();
        await Until.TrueAsync(
            () => Task.FromResult(before.HasEnded && before.Partition.View.IsLeader),
            "the next leader"
        );

        Assert.Equal(ErrorCode.InvalidRecordState, await worker.TryAcknowledgeAsync((1, 1, [(sbyte)Accept])));
        Assert.Equal(["b", "d#2"], [await worker.FetchAsync(maxRecords: 1), await worker.FetchAsync()]);
    }

    [Fact]
    public async Task Deleted_records_are_finished_and_can_still_be_acknowledged()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a", "b", "c", "d");
        await worker.FetchAsync();
        await worker.AcknowledgeAsync(Release, 0);

        await scene.Admin.AskAsync(
            new DeleteRecordsRequest
            {
                TimeoutMs = 10_000,
                Topics = [new() { Name = scene.Topic, Partitions = [new() { Offset = 3 }] }],
            }
        );

        await worker.AcknowledgeAsync(Accept, 1);
        await worker.AcknowledgeAsync(Release, 2, 3);
        Assert.Equal("d#2", await worker.FetchAsync());
        await scene.UntilProgressAsync(3, 1);
    }

    [Theory]
    [InlineData("read_committed", "plain kept")]
    [InlineData("read_uncommitted", "aborted plain kept")]
    public async Task Markers_are_no_records_and_aborted_ones_depend_on_the_isolation(string isolation, string expected)
    {
        await using var scene = await ShareScene.OpenAsync(broker, $"share.isolation.level={isolation}");
        var worker = await scene.JoinAsync();
        await TransactAsync(scene, "aborted", commits: false, meanwhile: "plain");
        await TransactAsync(scene, "kept", commits: true);
        await Until.TrueAsync(
            () => Task.FromResult(broker.Broker.Partitions.Find(scene.Topic, 0)!.View.LastStableOffset.Value == 5),
            "both markers"
        );

        Assert.Equal(expected, await worker.FetchAsync());

        await worker.CloseAsync();
        await scene.UntilProgressAsync(isolation == "read_committed" ? 1 : 0, expected.Split(' ').Length);
    }

    [Fact]
    public async Task An_answer_that_a_quota_refuses_is_no_delivery()
    {
        await using var own = new ShareBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        var (greedy, limited, other) = (await scene.JoinAsync(), await scene.JoinAsync(), await scene.JoinAsync());
        await scene.ProduceAsync(new string('x', 50_000));
        await scene.ProduceAsync("next");
        Task SetQuotaAsync(bool removes) =>
            scene.Admin.AskAsync(
                new AlterClientQuotasRequest
                {
                    Entries =
                    [
                        new()
                        {
                            Entity = [new() { EntityType = "client-id", EntityName = Client.Id }],
                            Ops =
                            [
                                new()
                                {
                                    Key = "consumer_byte_rate",
                                    Value = 100,
                                    Remove = removes,
                                },
                            ],
                        },
                    ],
                }
            );

        await SetQuotaAsync(removes: false);
        await greedy.FetchAsync();
        var throttled = await limited.Connection.AskAsync(limited.NextFetch());
        await SetQuotaAsync(removes: true);

        Assert.True(throttled.ThrottleTimeMs > 0);
        Assert.Empty(throttled.Responses[0].Partitions[0].AcquiredRecords);
        Assert.Equal("next", await other.FetchAsync());
    }

    [Fact]
    public async Task A_few_records_of_a_large_batch_come_without_the_others()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync([.. Enumerable.Range(0, 100).Select(n => $"{n}|h:v")]);
        await worker.FetchAsync(maxRecords: 50);

        var answer = await worker.Connection.AskAsync(worker.NextFetch(maxRecords: 2));

        Assert.Equal([(50, "50|h:v"), (51, "51|h:v")], ShareScene.RecordsOf(answer.Responses[0].Partitions[0].Records));
    }

    [Fact]
    public async Task An_answer_of_megabytes_arrives_whole_and_gives_its_memory_back()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var worker = await scene.JoinAsync();
        string[] values = [.. "abc".Select(letter => new string(letter, 800_000))];
        foreach (var value in values)
        {
            await scene.ProduceAsync(value);
        }

        Assert.Equal([$"{values[0]} {values[1]}", values[2]], [await worker.FetchAsync(), await worker.FetchAsync()]);
        await Until.TrueAsync(() => Task.FromResult(broker.Sharing.Answers.Held == 0), "the memory is free");
    }

    private static async Task TransactAsync(ShareScene scene, string value, bool commits, string? meanwhile = null)
    {
        var id = $"{scene.Topic}-{value}";
        await scene.Admin.AskAsync(
            new Protocol.Messages.Groups.FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] }
        );
        InitProducerIdResponse producer = new();
        var init = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 };
        await Until.TrueAsync(
            async () => (producer = await scene.Admin.AskAsync(init)).ErrorCode == ErrorCode.None,
            "a producer id"
        );
        using var builder = new RecordBatchBuilder
        {
            IsTransactional = true,
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            BaseSequence = 0,
        };
        var produce = FlyMQ.TestKit.Wire.Words.Produce(
            scene.Topic,
            builder.Append(Batches.NowMs(), null, System.Text.Encoding.UTF8.GetBytes(value)).Build()
        );
        produce.TransactionalId = id;
        Assert.Equal(
            ErrorCode.None,
            (await scene.Admin.AskAsync(produce, 12)).Responses[0].PartitionResponses[0].ErrorCode
        );
        await (meanwhile is null ? Task.CompletedTask : scene.ProduceAsync(meanwhile));
        var end = new EndTxnRequest
        {
            TransactionalId = id,
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            Committed = commits,
        };
        Assert.Equal(ErrorCode.None, (await scene.Admin.AskAsync(end)).ErrorCode);
        await Until.TrueAsync(
            async () => (await scene.Admin.ListOffsetAsync(scene.Topic, -1)).Offset == (commits ? 5 : 3),
            "the marker"
        );
    }
}
