using System.Security.Cryptography;
using Confluent.Kafka.Admin;
using FlyMQ.Admin.Contracts;
using static FlyMQ.Server.Tests.Admin.Routes.SharedBroker;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class TopicRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;
    private readonly Kafka _kafka = shared.Kafka;

    [Fact]
    public async Task A_topic_is_created_grown_and_deleted_and_dry_runs_change_nothing()
    {
        var create = new CreateTopic("life", 2);
        Assert.Equal(
            new CreatedTopic(true, "life", 2, 1),
            await _api.AskAsync<CreatedTopic>("POST topics?dry_run=true", create)
        );
        Assert.Null(_kafka.PartitionsOf("life"));
        Assert.Equal(new CreatedTopic(false, "life", 2, 1), await _api.AskAsync<CreatedTopic>("POST topics", create));
        await _api.RefusesAsync("POST topics", create, 409, "TOPIC_ALREADY_EXISTS");

        await _api.ChangeAsync("POST topics/life/partitions?dry_run", new AddPartitions(3));
        Assert.Equal(
            "The topic life would be deleted with all its records.",
            await _api.ChangeAsync("DELETE topics/life?dry_run=true")
        );
        await _api.RefusesAsync(
            "DELETE topics/life?dryrun=true",
            null,
            400,
            "There is no parameter dryrun. Accepted: dry_run"
        );
        Assert.Equal(2, _kafka.PartitionsOf("life"));

        Assert.Equal(
            "The topic life was grown from 2 to 3 partitions.",
            await _api.ChangeAsync("POST topics/life/partitions", new AddPartitions(3))
        );
        Assert.Equal(3, _kafka.PartitionsOf("life"));
        await _api.ChangeAsync("DELETE topics/life");
        Assert.Null(_kafka.PartitionsOf("life"));
        await _api.RefusesAsync(
            "GET topics/life",
            null,
            404,
            "UNKNOWN_TOPIC_OR_PARTITION The topic life does not exist."
        );
        Assert.Equal(
            [
                "topic.create admin Topic:life admin",
                "topic.modify admin Topic:life admin",
                "topic.delete admin Topic:life admin",
            ],
            await _api.EventsAsync("type=topic&resource=Topic:life")
        );
    }

    [Fact]
    public async Task Pages_have_each_topic_once_though_one_is_deleted_between_them()
    {
        await _kafka.Admin.CreateTopicsAsync(
            "abcde".Select(c => new TopicSpecification { Name = $"paged.{c}", NumPartitions = 1 })
        );
        var first = await _api.GetAsync<Page<TopicInfo>>("topics?q=PAGED&limit=3");
        await _kafka.Admin.DeleteTopicsAsync(["paged.a"]);
        var second = await _api.GetAsync<Page<TopicInfo>>($"topics?q=PAGED&limit=3&cursor={first.Next}");

        Assert.Equal("abcde".Select(c => $"paged.{c}"), first.Items.Concat(second.Items).Select(t => t.Name));
        Assert.Equal((5, 4, null), (first.Total, second.Total, second.Next));
    }

    [Fact]
    public async Task A_configuration_is_set_and_taken_back()
    {
        await _api.AskAsync<CreatedTopic>(
            "POST topics",
            """{"name": "tuned", "configs": {"retention.ms": "7200000"}}"""
        );
        var change = """{"configs": {"retention.ms": null, "max.message.bytes": "5000"}}""";
        await _api.ChangeAsync("PATCH topics/tuned/configs?dry_run=true", change);
        Assert.Equal(["retention.ms=7200000"], await SetAsync());
        await _api.ChangeAsync("PATCH topics/tuned/configs", change);
        Assert.Equal(["max.message.bytes=5000"], await SetAsync());

        var shown = Assert.Single(await _api.ListAsync<ConfigInfo>("topics/tuned/configs"), c => c.IsSet);
        Assert.Equal(("max.message.bytes", "5000", "dynamic_topic_config"), (shown.Name, shown.Value, shown.Source));
        await _api.RefusesAsync(
            "PATCH topics/tuned/configs",
            """{"configs": {"retention": "1"}}""",
            400,
            "INVALID_CONFIG"
        );
        await _api.RefusesAsync(
            "POST topics/tuned/records",
            new ProduceRecords([new(Value: "a"), new(Value: RandomNumberGenerator.GetHexString(20_000))]),
            413,
            "Record 2"
        );

        string[] values = ["a", new('x', 20_000), "b"];
        await _api.AskAsync<ProduceResult>(
            "POST topics/tuned/records",
            new ProduceRecords([.. values.Select(v => new NewRecord(Value: v))])
        );
        Assert.Equal(
            values,
            _kafka.Read("tuned", 0, 3).Select(r => System.Text.Encoding.UTF8.GetString(r.Message.Value!))
        );

        async Task<IEnumerable<string>> SetAsync() =>
            from entry in (
                await _kafka.Admin.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = "tuned" }])
            )[0]
                .Entries
                .Values
            where entry.Source == ConfigSource.DynamicTopicConfig
            select $"{entry.Name}={entry.Value}";
    }

    [Fact]
    public async Task A_purge_deletes_what_its_dry_run_has_named()
    {
        await shared.CreateAsync("purged", 2);
        await _kafka.ProduceAsync(
            "purged",
            Enumerable.Range(0, 10).Select(i => (i % 2, Epoch + i, (string?)null, $"{i}"))
        );
        await _api.RefusesAsync(
            "POST topics/purged/purge",
            new PurgeTopic(BeforeOffset: 6),
            400,
            "OFFSET_OUT_OF_RANGE"
        );
        var purge = $$"""{"before_time": "{{TimeAt(Epoch + 5).TrimEnd('Z')}}"}""";
        PurgedPartition[] expected = [new(0, 0, 3), new(1, 0, 2)];

        Assert.Equal(
            expected,
            (await _api.AskAsync<PurgeResult>("POST topics/purged/purge?dry_run=true", purge)).Partitions
        );
        Assert.Equal(0, _kafka.Read("purged", 0, 1)[0].Offset.Value);
        Assert.Equal(expected, (await _api.AskAsync<PurgeResult>("POST topics/purged/purge", purge)).Partitions);
        Assert.Equal(3, _kafka.Read("purged", 0, 1)[0].Offset.Value);

        Assert.Equal(3, (await _api.AskAsync<PurgeResult>("POST topics/purged/purge", new PurgeTopic([1]))).Records);
        Assert.Equal(
            [(3, 5), (5, 5)],
            (await _api.ListAsync<PartitionInfo>("topics/purged/partitions")).Select(p => (p.StartOffset, p.EndOffset))
        );
        Assert.Equal(2, (await _api.GetAsync<TopicInfo>("topics/purged")).Records);
        Assert.Equal(
            ["6", "8"],
            (await _api.GetAsync<RecordPage>("topics/purged/records?from=0")).Records.Select(r => r.Value)
        );
    }
}
