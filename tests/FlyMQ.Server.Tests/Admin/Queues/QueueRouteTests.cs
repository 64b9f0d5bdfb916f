using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Queues;

[Collection(nameof(SharedBroker))]
public sealed class QueueRouteTests(SharedBroker shared)
{
    private const string Hour = "3600000";

    private readonly Api _api = shared.Api;

    [Fact]
    public async Task Each_record_is_listed_in_its_state_and_the_diagnosis_names_what_holds_it()
    {
        await using var queue = await NewAsync(
            "q.states",
            ("share.order", "key"),
            ("share.delay.max.ms", Hour),
            ("share.retry.backoff.ms", Hour),
            ("share.retry.backoff.max.ms", Hour),
            ("errors.deadletterqueue.topic.name", "dlq.q.states")
        );
        await queue.ProduceAsync(0, ("a", 0), ("a", 0), ("b", 1800), ("c", 0), ("d", 0), ("e", 0), ("f", 0), ("a", 0));
        Assert.True(await (await queue.TakeAsync()).ReleaseAsync());
        Assert.True(await (await queue.TakeAsync()).RejectAsync());
        Assert.True(await (await queue.TakeAsync()).AcceptAsync());
        await queue.TakeAsync();
        await queue.ProduceAsync(0, ("g", 0));

        var records = await _api.ListAsync<QueueRecord>("groups/q.states/records");
        Assert.Equal(
            [
                "0@0 backoff#1",
                "0@1 blocked#0",
                "0@2 delayed#0",
                "0@3 dying#1",
                "0@5 in_flight#1 anna",
                "0@6 waiting#0",
                "0@7 blocked#0",
            ],
            records.Select(QueueScene.TextOf)
        );
        Assert.InRange((records[0].Due - DateTimeOffset.UtcNow)!.Value.TotalMinutes, 50, 61);
        Assert.InRange((records[2].Due - DateTimeOffset.UtcNow)!.Value.TotalMinutes, 20, 30);
        Assert.Equal([5], records.Where(r => r.LockEnds is not null).Select(r => r.Offset));
        var info = await _api.GetAsync<QueueInfo>("groups/q.states/queue");
        Assert.Equal(
            new QueueCounts(Waiting: 2, Unread: 1, Blocked: 2, Delayed: 1, Backoff: 1, InFlight: 1, Dying: 1),
            info.Records
        );
        Assert.Equal((records[4].Holder, 1L), (Assert.Single(info.Workers).Holder, info.Workers[0].InFlight));
        Assert.Equal(("dlq.q.states", null), (info.DeadLetterTopic, info.DeadLetters));

        Assert.Equal(
            "They go to dlq.q.states. There is no such topic.",
            (await queue.FindingAsync("dead_letters")).Evidence[0]
        );
        Assert.Equal(new RecordPlace("q.states", 0, 0), (await queue.FindingAsync("backoff")).Record);
        Assert.Equal(
            "The record at offset 0 in partition 0 of q.states holds up 2 later records of its key.",
            (await queue.FindingAsync("key_blocked")).Summary
        );

        await _api.AskAsync<CreatedTopic>(
            "POST topics",
            """{"name":"dlq.q.states","configs":{"errors.deadletterqueue.group.enable":"true"}}"""
        );
        await _api.UntilAsync<QueueInfo>(
            "groups/q.states/queue",
            now => now is { DeadLetters: 1, Records.Dying: 0 },
            pauseMs: 20
        );
        await queue.LeaveAsync();
        Assert.StartsWith(
            "5 records wait in partition 0 of q.states",
            (await queue.FindingAsync("no_members")).Evidence[0],
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_reset_shows_at_once_although_the_leader_keeps_its_window()
    {
        await using var queue = await NewAsync("q.reset");
        await queue.ProduceAsync(0, ("a", 0), ("b", 0), ("c", 0));
        await queue.TakeAsync();
        await queue.LeaveAsync();
        Assert.Equal(
            ["0@0 waiting#1"],
            (await _api.ListAsync<QueueRecord>("groups/q.reset/records")).Select(QueueScene.TextOf)
        );

        await _api.AskAsync<ResetResult>("POST groups/q.reset/reset", new ResetOffsets("offset", Offset: 2));

        Assert.Empty(await _api.ListAsync<QueueRecord>("groups/q.reset/records"));
        Assert.Equal(
            new QueueCounts(1, 1, 0, 0, 0, 0, 0),
            (await _api.GetAsync<QueueInfo>("groups/q.reset/queue")).Records
        );
    }

    [Fact]
    public async Task A_window_that_is_full_of_one_keys_records_is_named()
    {
        await using var queue = await NewAsync(
            "q.full",
            ("share.order", "key"),
            ("share.partition.max.waiting.records", "100")
        );
        await queue.ProduceAsync(0, [.. Enumerable.Repeat(("slow", 0), 101), ("urgent", 0)]);
        await queue.TakeAsync();
        var urgent = queue.TakeAsync();

        Assert.Equal(
            "The leader of partition 0 of q.full reads no further, so no worker gets the 1 record from offset 101.",
            (await queue.FindingAsync("window_full")).Summary
        );

        await queue.ConfigureAsync(("share.partition.max.waiting.records", "200"));
        Assert.Equal(101, (await urgent).Offset);
    }

    [Fact]
    public async Task A_group_whose_keys_wait_for_their_times_is_not_late()
    {
        await using var queue = await NewAsync(
            "q.later",
            ("share.order", "key"),
            ("share.partition.max.waiting.records", "100")
        );
        await queue.ProduceAsync(0, [.. Enumerable.Range(0, 100).Select(n => ($"{n}", 1800)), ("urgent", 0)]);

        Assert.True(await (await queue.TakeAsync()).AcceptAsync());

        var healthy = await _api.GetAsync<GroupDiagnosis>("groups/q.later/why");
        Assert.Equal(("ok", "The group is not late: it has 100 records delayed."), (healthy.Status, healthy.Summary));
    }

    [Fact]
    public async Task A_worker_that_only_renews_its_lock_is_named_until_it_answers()
    {
        using var folder = new TempFolder();
        await using var broker = await SharedBroker.StartAsync(
            folder.Path,
            ("listeners", "clients=127.0.0.1:0"),
            ("metadata.listen", "127.0.0.1:0"),
            ("offsets.topic_num_partitions", "1"),
            ("groups.share.min_record_lock_duration_ms", "1000")
        );
        using var api = new Api(broker.AdminPort);
        await api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("hung", 1));
        await using var queue = new QueueScene(api, broker.Listeners[0].Advertised.Port, "hung");
        await queue.ConfigureAsync(("share.record.lock.duration.ms", "1000"));
        await queue.ProduceAsync(0, ("a", 0));

        // On a busy machine a renewal can be late, and the record comes again.
        var job = await queue.TakeAsync();
        var finding = queue.FindingAsync("not_answering");
        while (await Task.WhenAny(finding, Task.Delay(Timeout.Infinite, job.LockLost)) != finding)
        {
            job = await queue.TakeAsync();
        }

        Assert.StartsWith(
            "The worker anna on 127.0.0.1 holds 1 record, and has not answered for",
            (await finding).Summary,
            StringComparison.Ordinal
        );
        Assert.Equal(new RecordPlace("hung", 0, 0), (await finding).Record);
        await job.AcceptAsync();
        Assert.DoesNotContain((await api.GetAsync<GroupDiagnosis>("groups/hung/why")).Causes, c =>
            c.Reason == "not_answering"
        );
    }

    [Fact]
    public async Task The_log_tells_of_a_new_group_that_leaves_out_records()
    {
        using var folder = new TempFolder();
        using var log = new LogLines();
        await using var broker = await SharedBroker.StartAsync(
            folder.Path,
            log,
            ("listeners", "clients=127.0.0.1:0"),
            ("metadata.listen", "127.0.0.1:0"),
            ("offsets.topic_num_partitions", "1"),
            ("groups.share.auto_offset_reset", "latest")
        );
        using var api = new Api(broker.AdminPort);
        await api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("late", 2));
        Assert.Contains(await api.ListAsync<ConfigInfo>("groups/late/configs"), config =>
            config is { Name: "share.auto.offset.reset", Value: "latest", Source: "static_broker_config" }
        );
        await using var queue = new QueueScene(api, broker.Listeners[0].Advertised.Port, "late");
        await queue.ProduceAsync(1, ("a", 0), ("b", 0));

        var taking = queue.TakeAsync();
        await api.UntilAsync<Page<GroupInfo>>("groups", groups => groups.Items.Count > 0, pauseMs: 20);
        await api.UntilAsync<QueueInfo>(
            "groups/late/queue",
            now => now.Partitions.Any(p => p.NextOffset == 2),
            pauseMs: 20
        );
        await queue.ProduceAsync(1, ("c", 0));

        Assert.Equal("c", (await taking).KeyText);
        Assert.StartsWith(
            "Share group late begins at offset 2 of late-1,",
            log.All.Where(line => line.Contains("leaves out", StringComparison.Ordinal)).Distinct().Single(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task The_preview_of_a_reset_counts_the_jobs_that_run_again_and_those_that_are_skipped()
    {
        await using var queue = await NewAsync("q.preview");
        async Task<(long?, long?, long?)> PreviewAsync(long offset)
        {
            var request = new ResetOffsets("offset", Offset: offset);
            var result = await _api.AskAsync<ResetResult>("POST groups/q.preview/reset?dry_run=true", request);
            return (result.FinishedJobsAgain, result.DeadJobsAgain, result.SkippedJobs);
        }

        await queue.ProduceAsync(
            0,
            "dead late done done dead done".Split(' ').Select(key => (key, key == "late" ? 1800 : 0))
        );
        for (var answers = 0; answers < 5; answers++)
        {
            var job = await queue.TakeAsync();
            Assert.True(await (job.KeyText == "dead" ? job.RejectAsync() : job.AcceptAsync()));
        }

        await queue.LeaveAsync();
        await queue.ProduceAsync(0, ("unread", 0), ("unread", 0));

        Assert.Equal((3, 2, 0), await PreviewAsync(0));
        Assert.Equal((3, 1, 0), await PreviewAsync(1));
        Assert.Equal((0, 0, 2), await PreviewAsync(7));
        Assert.Equal((3, 1, 1), await PreviewAsync(2));

        await _api.AskAsync<ResetResult>("POST groups/q.preview/reset", new ResetOffsets("offset", Offset: 2));
        Assert.Equal([0], (await _api.ListAsync<DeadJob>("groups/q.preview/dead")).Select(job => job.Offset));
        // The leader's window is from before the reset, so the coordinator counts.
        Assert.Equal((1, 1, 0), await PreviewAsync(0));
        foreach (var key in "done done dead done unread unread".Split(' '))
        {
            Assert.Equal(key, (await queue.TakeAsync()).KeyText);
        }
    }

    [Theory]
    [InlineData("soon", "is no time")]
    [InlineData("2999-01-01T00:00:00Z", "retention.ms of 604800000")]
    public async Task A_delay_that_cannot_be_honoured_is_refused_in_a_dry_run_too(string time, string reason)
    {
        var topic = $"q.refused.{time.Length}";
        await shared.CreateAsync(topic, 1);
        var body = $$"""{"records":[{"value":"a","headers":[{"key":"flymq-deliver-at","value":"{{time}}"}]}]}""";

        await _api.RefusesAsync($"POST topics/{topic}/records?dry_run=true", body, 400, reason);
        await _api.RefusesAsync($"POST topics/{topic}/records", body, 400, reason);
    }

    [Fact]
    public async Task Bad_requests_are_refused_and_a_user_learns_nothing_of_hidden_topics()
    {
        await using var queue = await NewAsync("q.rights", ("errors.deadletterqueue.topic.name", "dlq.hidden"));
        await queue.ProduceAsync(0, ("a", 0));
        await queue.TakeAsync();
        await queue.LeaveAsync();
        await shared.Kafka.CommitAsync("q.classic", "q.rights", 0);
        await _api.ChangeAsync("PUT users/quinn", new SetPassword(Api.Password));
        using var quinn = new Api(shared.Broker.AdminPort, "quinn");
        foreach (var route in (string[])["queue", "records"])
        {
            await _api.RefusesAsync($"GET groups/q.none/{route}", null, 404, "GROUP_ID_NOT_FOUND");
            await _api.RefusesAsync($"GET groups/q.classic/{route}", null, 400, "is no share group");
            await quinn.RefusesAsync($"GET groups/q.rights/{route}", null, 403, "GROUP_AUTHORIZATION_FAILED");
        }

        foreach (
            var query in (string[])
                ["state=dead", "limit=10001", "partition=-1", "cursor=x", $"cursor=a:0:{long.MaxValue}"]
        )
        {
            await _api.RefusesAsync($"GET groups/q.rights/records?{query}", null, 400, $"{query} is not accepted");
        }

        await _api.RefusesAsync(
            "PATCH groups/q.rights/configs",
            """{"configs":{"share.oder":null}}""",
            400,
            "no key share.oder"
        );
        await _api.RefusesAsync(
            "PATCH groups/q.rights/configs",
            """{"configs":{"share.order":"time"}}""",
            400,
            "share.order"
        );
        await _api.AskAsync<AclChange>(
            "POST acls",
            new CreateAcls([new("User:quinn", "Group", "q.rights", "Describe")])
        );
        await quinn.RefusesAsync("GET groups/q.rights/configs", null, 403, "DescribeConfigs");
        await quinn.RefusesAsync(
            "PATCH groups/q.rights/configs",
            """{"configs":{"share.order":"key"}}""",
            403,
            "AlterConfigs"
        );

        var hers = await quinn.GetAsync<QueueInfo>("groups/q.rights/queue");
        Assert.Equal(
            (new QueueCounts(0, 0, 0, 0, 0, 0, 0), 0, null),
            (hers.Records, hers.Partitions.Count, hers.DeadLetterTopic)
        );
        Assert.Empty(await quinn.ListAsync<QueueRecord>("groups/q.rights/records"));
        var why = await quinn.GetAsync<GroupDiagnosis>("groups/q.rights/why");
        Assert.Equal(("unclear", "hidden_topics"), (why.Status, Assert.Single(why.Warnings).Reason));

        await _api.AskAsync<AclChange>(
            "POST acls",
            new CreateAcls([new("User:quinn", "Group", "q.rights", "AlterConfigs")])
        );
        var expiry = new ChangeConfigs(new Dictionary<string, string?> { ["share.record.ttl.ms"] = "1" });
        await quinn.RefusesAsync(
            "PATCH groups/q.rights/configs",
            expiry,
            403,
            "write to the group's dead-letter topic"
        );
    }

    private async Task<QueueScene> NewAsync(string name, params (string Key, string? Value)[] configs)
    {
        await shared.CreateAsync(name, 1);
        var queue = new QueueScene(_api, shared.Broker.Listeners[0].Advertised.Port, name);
        await (configs.Length == 0 ? Task.CompletedTask : queue.ConfigureAsync(configs));
        return queue;
    }
}
