using System.Net;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Server.Tests.Admin.Mirrors;
using FlyMQ.Server.Tests.Buckets;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using static FlyMQ.Server.Tests.Admin.Routes.SharedBroker;
using Wire = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>The answer to a change says whether anything changes, how much, and what stays.</summary>
[Collection(nameof(SharedBroker))]
public sealed class TrueChangesTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;
    private readonly Kafka _kafka = shared.Kafka;

    [Fact]
    public async Task The_same_value_from_another_user_is_a_change_if_it_hands_the_dead_letters_over()
    {
        const string Route = "PATCH groups/handed/configs",
            Same = """{"configs": {"share.record.ttl.ms": "60000"}}""";
        await shared.CreateAsync("handed-dead", 1);
        await _api.ChangeAsync(Route, """{"configs": {"errors.deadletterqueue.topic.name": "handed-dead"}}""");
        await _api.ChangeAsync(Route, Same);
        await _api.ChangeAsync("PUT users/heir", new SetPassword(Api.Password));
        await _api.AskAsync<AclChange>(
            "POST acls",
            new CreateAcls([
                new("User:heir", "Group", "handed", "AlterConfigs"),
                new("User:heir", "Topic", "handed-dead", "Write"),
            ])
        );
        using var heir = new Api(shared.Broker.AdminPort, "heir");

        var own = await _api.AskAsync<ChangeResult>(Route, Same);
        var first = await heir.AskAsync<ChangeResult>(Route, Same);
        var second = await heir.AskAsync<ChangeResult>(Route, Same);

        Assert.Equal((true, false, true), (own.Unchanged, first.Unchanged, second.Unchanged));
        Assert.Contains("now need the rights of User:heir from 127.0.0.1", first.Summary, StringComparison.Ordinal);
        Assert.Contains(
            "User:heir from 127.0.0.1",
            await _api.Http.GetStringAsync("audit/events?type=config.change&resource=Group:handed"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_reset_keeps_the_metadata_of_the_offsets_that_stay()
    {
        await shared.CreateAsync("noted", 2);
        await _kafka.ProduceAsync("noted", [(0, Epoch, null, "a"), (1, Epoch, null, "b")]);
        await using var client = await Wire.ConnectAsync(
            new(IPAddress.Loopback, shared.Broker.Listeners[0].Advertised.Port)
        );
        await _kafka.CommitAsync("noted", "noted", 0, 0);
        OffsetCommitRequest.OffsetCommitRequestPartition noted = new()
        {
            CommittedOffset = 1,
            CommittedMetadata = "mine",
        };
        await client.AskAsync(
            new OffsetCommitRequest { GroupId = "noted", Topics = [new() { Name = "noted", Partitions = [noted] }] },
            version: 9
        );

        foreach (var isUnchanged in new[] { false, true })
        {
            var reset = await _api.AskAsync<ResetResult>("POST groups/noted/reset", new ResetOffsets("latest"));
            var fetched = await client.AskAsync(
                new OffsetFetchRequest { Groups = [new() { GroupId = "noted" }] },
                version: 9
            );

            Assert.Equal(isUnchanged, reset.Unchanged);
            Assert.Equal(
                ["1 mine", "1 "],
                fetched
                    .Groups[0]
                    .Topics[0]
                    .Partitions.OrderBy(p => p.PartitionIndex)
                    .Select(p => $"{p.CommittedOffset} {p.Metadata}")
            );
        }
    }

    [Fact]
    public async Task Giving_a_logger_the_level_that_it_inherits_is_a_change()
    {
        using var folder = new TempFolder();
        var levels = new LogLevels(LogLevel.None);
        await using var broker = await StartAsync(
            folder.Path,
            NullLoggerFactory.Instance,
            levels,
            ("listeners", "clients=127.0.0.1:0")
        );
        using var api = new Api(broker.AdminPort);
        levels.Of("FlyMQ.Pinned");
        await api.ChangeAsync("PATCH nodes/1/log-levels", """{"levels": {"root": "info"}}""");

        List<bool> unchanged = [];
        foreach (var level in new[] { null, "info", "info", null })
        {
            var body = new ChangeLogLevels(new Dictionary<string, string?> { ["FlyMQ.Pinned"] = level });
            unchanged.Add((await api.AskAsync<ChangeResult>("PATCH nodes/1/log-levels", body)).Unchanged);
        }

        Assert.Equal([true, false, true, false], unchanged);
        Assert.Equal(
            ["config.change", "request.unchanged", "config.change", "request.unchanged", "config.change"],
            (await api.EventsAsync("resource=BrokerLogger:1")).Select(line => line.Split(' ')[0])
        );
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task A_repeated_change_of_a_mirror_changes_nothing()
    {
        await using var both = await TwoBrokers.StartAsync(true);
        await both.Source.CreateAsync("orders", 1);
        await both.MirrorAsync();

        foreach (var change in new ChangeMirror[] { new(Paused: true), new(Paused: false), new(Topics: "o.*") })
        {
            Assert.False((await both.Copy.Api.AskAsync<ChangeResult>("PATCH mirrors/old", change)).Unchanged);
            Assert.True((await both.Copy.Api.AskAsync<ChangeResult>("PATCH mirrors/old", change)).Unchanged);
        }

        Assert.Equal(3, (await both.Copy.Api.EventsAsync("type=request.unchanged&resource=Mirror:old")).Count);
    }

    [Fact]
    public Task A_mistyped_setting_of_a_subject_is_refused_beside_a_right_one() =>
        _api.RefusesAsync(
            "PATCH subjects/mistyped-value/settings",
            """{"compatibility": "NONE", "normalise": "true"}""",
            400,
            "normalise"
        );

    [Fact]
    public async Task An_election_that_nobody_needs_changes_nothing() =>
        Assert.True((await _api.AskAsync<ElectionResult>("POST cluster/elections", "{}")).Unchanged);

    [Fact]
    public async Task A_reset_counts_from_where_the_lag_of_a_group_without_commits_begins()
    {
        await shared.CreateAsync("uncounted", 1);
        await _kafka.ProduceAsync("uncounted", Enumerable.Repeat((0, Epoch, (string?)null, "x"), 5));
        using var consumer = _kafka.Consumer("uncounted");
        consumer.Subscribe("uncounted");
        Assert.NotNull(consumer.Consume(Kafka.Patience));
        consumer.Close();

        var dry = await _api.AskAsync<ResetResult>("POST groups/uncounted/reset?dry_run", new ResetOffsets("latest"));
        var done = await _api.AskAsync<ResetResult>("POST groups/uncounted/reset", new ResetOffsets("latest"));

        Assert.All([dry, done], r => Assert.Equal((5, false, false), (r.SkippedRecords, r.UpperBound, r.CreatesGroup)));
    }

    [Fact]
    public async Task A_reset_says_that_it_creates_the_group_and_that_its_place_is_unknown()
    {
        await shared.CreateAsync("unread", 1);
        await _kafka.ProduceAsync("unread", [(0, Epoch, null, "a"), (0, Epoch, null, "b")]);
        var request = new ResetOffsets("latest", [new("unread")]);

        var dry = await _api.AskAsync<ResetResult>("POST groups/nosuch-yet/reset?dry_run", request);
        var done = await _api.AskAsync<ResetResult>("POST groups/nosuch-yet/reset", request);

        Assert.All([dry, done], r => Assert.Equal((2, true, true), (r.SkippedRecords, r.UpperBound, r.CreatesGroup)));
        Assert.Matches("^The group does not exist, and would be created.* It is unknown where", dry.Understood);
        Assert.StartsWith("The group did not exist, and was created.", done.Understood, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("long", "tiering")]
    public async Task The_counts_of_a_restored_topic_are_upper_bounds()
    {
        using var store = new WatchedStore();
        await using var node = await new TieredNode(store).StartAsync();
        await node.Client.CreateAsync("orders", 1, TieredNode.Tiered);
        await node.WriteAsync("orders", "a", "b");
        await node.UntilSavedAsync("orders", end: 2);
        await node.Api.AskAsync<RestoreResult>("POST topics/orders/restore", new RestoreRequest(As: "back"));
        await node.UntilLedAsync("back");

        var original = (await node.CliAsync("topics purge orders --dry-run")).Succeeded();
        var restored = (await node.CliAsync("topics purge back --dry-run")).Succeeded();
        await node.Kafka.CommitAsync("app", "back", 0);
        var reset = (await node.CliAsync("groups reset app --to latest --dry-run")).Succeeded();

        Assert.StartsWith("Would delete 2 records.", original.Output, StringComparison.Ordinal);
        Assert.StartsWith("Would delete up to 2 records.", restored.Output, StringComparison.Ordinal);
        Assert.Contains("The group then skips up to 2 records.", reset.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_leader_takes_neither_a_marker_nor_an_aborted_record_for_the_last_record()
    {
        await shared.CreateAsync("trailed", 1);
        using var producer = _kafka.Producer(new ProducerConfig { TransactionalId = "trailer" });
        producer.InitTransactions(Kafka.Patience);
        foreach (var end in new Action<TimeSpan>[] { producer.CommitTransaction, producer.AbortTransaction })
        {
            producer.BeginTransaction();
            await producer.ProduceAsync("trailed", new() { Value = [1] });
            end(Kafka.Patience);
        }

        await _api.UntilAsync<Page<PartitionInfo>>("topics/trailed/partitions", p => p.Items[0].EndOffset == 4);

        var partition = ((BrokerHost)shared.Broker).Kafka.Partitions.Find("trailed", 0)!;
        Assert.Equal(0, partition.LastNotSkipped(new(4)));
    }

    [Theory]
    [InlineData("jumbled", new[] { 8, 5, 9, 6 }, 0, "Older records remain, such as offset 1 of partition 0")]
    [InlineData("straggling", new[] { 5, 8, 9, 6 }, 1, "Older records remain, such as offset 3 of partition 0")]
    [InlineData("ordered", new[] { 5, 6, 7, 8 }, 2, null)]
    public async Task A_purge_before_a_time_says_if_older_records_remain(
        string topic,
        int[] times,
        long deleted,
        string? expected
    )
    {
        await shared.CreateAsync(topic, 1);
        await _kafka.ProduceAsync(topic, times.Select(time => (0, Epoch + time, (string?)null, "x")));

        var request = new PurgeTopic(BeforeTime: DateTimeOffset.FromUnixTimeMilliseconds(Epoch + 7));
        var purge = await _api.AskAsync<PurgeResult>($"POST topics/{topic}/purge", request);

        Assert.Equal((deleted, expected), (purge.Records, purge.LeftOut?.Split($" of {topic}")[0]));
    }
}
