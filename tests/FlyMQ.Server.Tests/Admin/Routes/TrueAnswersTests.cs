using System.Text.Json.Nodes;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using static FlyMQ.Server.Tests.Admin.Routes.SharedBroker;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>Answers call nothing fine that is unknown, count records and not offsets, and name no types.</summary>
[Collection(nameof(SharedBroker))]
public sealed class TrueAnswersTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;
    private readonly Kafka _kafka = shared.Kafka;

    [Fact]
    public async Task A_group_that_ends_before_its_first_commit_has_a_lag_and_can_be_reset()
    {
        await FillAsync("unborn", 0, 0, 0, 1);
        using var consumer = _kafka.Consumer("stillborn");
        consumer.Subscribe("unborn");
        Assert.NotNull(consumer.Consume(Kafka.Patience));
        consumer.Close();

        var group = (await _api.GetAsync<GroupDetail>("groups/stillborn")).Group;
        Assert.Equal(("unborn", 4), (string.Join(' ', group.Topics), group.Lag.Records));
        Assert.Equal("no_members", (await _api.GetAsync<GroupDiagnosis>("groups/stillborn/why")).Causes[0].Reason);
        await _api.AskAsync<ResetResult>("POST groups/stillborn/reset", new ResetOffsets("latest"));
        Assert.Equal([3, 1], await _kafka.CommittedAsync("stillborn"));
    }

    [Fact]
    public async Task The_lag_of_a_group_without_any_place_is_unknown()
    {
        await FillAsync("forsaken", 0);
        using var consumer = _kafka.Consumer("forsaken");
        consumer.Subscribe("forsaken");
        Assert.NotNull(consumer.Consume(Kafka.Patience));
        consumer.Close();
        await _api.ChangeAsync("DELETE topics/forsaken");

        var lag = (await JsonAsync(_api, "groups/forsaken"))["group"]!["lag"]!;

        Assert.Equal(("no_offsets", null), ((string?)lag["unknown_reason"], (double?)lag["clears_in_seconds"]));
    }

    [Fact]
    public async Task A_hidden_topic_makes_lag_and_diagnosis_unknown_and_a_reset_says_that_it_stays()
    {
        await FillAsync("seen", 0);
        await FillAsync("unseen", 0, 0);
        await _kafka.CommitAsync("half-seen", "seen", 1, 0);
        await _kafka.CommitAsync("half-seen", "unseen", 0, 0);
        await _api.ChangeAsync("PUT users/hilda", new SetPassword(Api.Password));
        await _api.AskAsync<AclChange>(
            "POST acls",
            new CreateAcls([
                new("User:hilda", "Group", "half-seen", "Read"),
                new("User:hilda", "Topic", "seen", "Read"),
            ])
        );
        using var hilda = new Api(shared.Broker.AdminPort, "hilda");

        var lag = (await JsonAsync(hilda, "groups/half-seen"))["group"]!["lag"]!;
        var diagnosis = await hilda.GetAsync<GroupDiagnosis>("groups/half-seen/why");
        var reset = await hilda.AskAsync<ResetResult>("POST groups/half-seen/reset", new ResetOffsets("earliest"));

        Assert.Multiple(
            () => Assert.Equal(("hidden_topics", null), ((string?)lag["unknown_reason"], (double?)lag["seconds"])),
            () => Assert.Equal("unclear", diagnosis.Status),
            () => Assert.EndsWith("topics that you may not describe. Their offsets stay.", reset.Understood)
        );
    }

    [Fact]
    public async Task A_reset_of_all_topics_includes_the_partitions_without_a_commit()
    {
        await FillAsync("patchy", 0, 0, 1, 1, 1);
        await _kafka.CommitAsync("patchy", "patchy", 1);

        var shift = await _api.AskAsync<ResetResult>("POST groups/patchy/reset", new ResetOffsets("shift", Shift: -1));
        await _api.AskAsync<ResetResult>("POST groups/patchy/reset", new ResetOffsets("latest"));

        Assert.Equal([2, 3], await _kafka.CommittedAsync("patchy"));
        Assert.EndsWith("That leaves out 1 partition without an offset.", shift.Understood);
    }

    [Fact]
    public async Task A_purge_and_a_reset_count_neither_markers_nor_aborted_records()
    {
        await shared.CreateAsync("marked", 1);
        using var producer = _kafka.Producer(new ProducerConfig { TransactionalId = "marker" });
        producer.InitTransactions(Kafka.Patience);
        foreach (var isCommitted in new[] { true, false, true, true })
        {
            producer.BeginTransaction();
            await producer.ProduceAsync("marked", new() { Value = [1] });
            (isCommitted ? producer.CommitTransaction : (Action<TimeSpan>)producer.AbortTransaction)(Kafka.Patience);
        }

        await _api.UntilAsync<Page<PartitionInfo>>("topics/marked/partitions", p => p.Items[0].EndOffset == 8);
        await _kafka.CommitAsync("marked", "marked", 0);
        using var body = new StringContent("""{"to": "latest"}""", null, "application/json");
        using var reset = await _api.Http.PostAsync("groups/marked/reset?dry_run=true", body);

        var some = await _api.AskAsync<PurgeResult>("POST topics/marked/purge", new PurgeTopic(BeforeOffset: 6));
        var rest = await _api.AskAsync<PurgeResult>("POST topics/marked/purge", new PurgeTopic());

        Assert.Equal((2, 1), (some.Records, rest.Records));
        Assert.Equal(3, (int?)JsonNode.Parse(await reset.Content.ReadAsStringAsync())!["skipped_records"]);
    }

    [Theory]
    [InlineData("PATCH topics/idle/configs", """{"configs": {"retention.ms": "7200000"}}""", "topic.modify")]
    [InlineData("PATCH groups/idle/configs", """{"configs": {"share.delivery.count.limit": "3"}}""", "config.change")]
    [InlineData("PATCH nodes/1/log-levels", """{"levels": {"root": "critical"}}""", "config.change")]
    [InlineData(
        "PATCH quotas",
        """{"entity": {"user": "idle"}, "values": {"producer_byte_rate": 5000}}""",
        "user.modify"
    )]
    [InlineData("PATCH subjects/idle/settings", """{"compatibility": "FULL"}""", "schema.config")]
    [InlineData("POST topics/idle/purge", "{}", "topic.modify")]
    [InlineData("POST groups/idle/reset", """{"to": "latest", "topics": [{"topic": "idle"}]}""", "group.reset")]
    [InlineData(
        "POST acls",
        """{"acls": [{"principal": "User:idle", "resource_type": "Topic", "resource_name": "idle", "operation": "Read"}]}""",
        "acl.change"
    )]
    public async Task A_repeated_change_says_that_it_changes_nothing_and_is_not_audited_as_a_change(
        string line,
        string json,
        string type
    )
    {
        using var folder = new TempFolder();
        await using var broker = await StartAsync(folder.Path, ("listeners", "clients=127.0.0.1:0"));
        using var api = new Api(broker.AdminPort);
        await api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("idle", 1));
        await api.AskAsync<ProduceResult>("POST topics/idle/records", """{"records": [{"value": "x"}]}""");

        bool?[] unchanged = [await SendAsync(""), await SendAsync("?dry_run=true"), await SendAsync("")];

        Assert.Equal([null, true, true], unchanged);
        Assert.Single(await api.EventsAsync($"type={type}"));
        // It may repeat a change whose line a crash has lost, so it has a line. The registry writes none.
        Assert.Equal(type == "schema.config" ? 0 : 1, (await api.EventsAsync("type=request.unchanged")).Count);

        async Task<bool?> SendAsync(string query)
        {
            using var request = new HttpRequestMessage(
                HttpMethod.Parse(line.Split(' ')[0]),
                line.Split(' ')[1] + query
            );
            request.Content = new StringContent(json, null, "application/json");
            using var answer = await api.Http.SendAsync(request);
            var text = await answer.Content.ReadAsStringAsync();
            Assert.True(answer.IsSuccessStatusCode, text);
            return (bool?)JsonNode.Parse(text)!["unchanged"];
        }
    }

    [Fact]
    public async Task Keys_take_times_and_sizes_with_units()
    {
        await _api.AskAsync<CreatedTopic>("POST topics", """{"name": "united", "configs": {"retention.ms": "2d"}}""");
        await _api.ChangeAsync("PATCH topics/united/configs", """{"configs": {"max.message.bytes": "5MB"}}""");

        var configs = await _api.ListAsync<ConfigInfo>("topics/united/configs?limit=1000");

        Assert.Equal(
            ["max.message.bytes=5000000", "retention.ms=172800000"],
            configs.Where(c => c.IsSet).Select(c => $"{c.Name}={c.Value}")
        );
    }

    [Theory]
    [InlineData("POST topics", " ", "It is empty.")]
    [InlineData("POST topics", """{"name": "a" """, "It ends too early")]
    [InlineData("POST topics", "{'name': 'a'}", "double quotes")]
    [InlineData("POST topics", """{"name": "a",}""", "comma")]
    [InlineData("POST topics", "[]", "It has to be an object.")]
    [InlineData("POST topics", "{}", "It lacks name.")]
    [InlineData("POST topics", """{"name": null}""", "name has to be a text.")]
    [InlineData("POST topics", """{"name": "a", "partitions": "3"}""", "partitions has to be a whole number")]
    [InlineData("POST topics", """{"name": "a", "partition": 3}""", "There is no field partition.")]
    [InlineData("POST topics", """{"name": "a", "configs": {"a.b": 1}}""", "configs['a.b'] has to be a text.")]
    [InlineData("POST topics", """{"name": "a", "configs": {"retention.ms": "2x"}}""", "or a time such as 2d")]
    [InlineData("POST topics", """{"name": "a", "configs": {"segment.bytes": "5M"}}""", "or a size such as 5MB")]
    [InlineData("POST groups/g/reset", """{"to": "time", "time": 5}""", "time has to be a time in quotes")]
    [InlineData("POST groups/g/reset", """{"to": "time", "time": "soon"}""", "The time soon is refused.")]
    [InlineData(
        "POST groups/g/reset",
        """{"to": "latest", "topics": [{"topic": "t", "partitions": 1}]}""",
        "topics[0].partitions has to be a list."
    )]
    [InlineData("POST subjects/s/versions", """{"schema": "{"}""", "It ends too early")]
    public async Task A_refusal_has_no_type_and_no_word_of_a_parser(string line, string body, string expected)
    {
        var detail = (await _api.AskAsync<ApiProblem>(line, body)).Detail;

        Assert.Contains(expected, detail, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"isFinalBlock|System\.|\.NET|LineNumber|Path:|of type|CreateTopic|token", detail);
    }

    [Fact]
    [Trait("long", "console")]
    public async Task A_new_cluster_has_intact_trails_and_an_export_is_named_after_the_node_that_it_lacks()
    {
        await using var cluster = new LocalNodes();
        await cluster.StartAsync([1, 2, 3]);
        using var api = new Api(cluster[1].AdminPort);

        var verified = await api.GetAsync<AuditVerification>("audit/verify");
        await cluster.StopAsync(3);
        using var export = await api.Http.GetAsync("audit/export?format=csv");
        var listed = await cluster.CliAsync("audit list");

        Assert.Multiple(
            () => Assert.Equal([null, null, null], verified.Trails.Select(trail => trail.Problem)),
            () => Assert.Contains("audit-without-node-3.csv", $"{export.Content.Headers.ContentDisposition}"),
            () => Assert.Contains("because they did not answer: 3", listed.Error)
        );
    }

    private static async Task<JsonNode> JsonAsync(Api api, string path) =>
        JsonNode.Parse(await api.Http.GetStringAsync(path))!;

    /// <summary>Creates a topic of two partitions, and produces a record to each of the named ones.</summary>
    private async Task FillAsync(string topic, params int[] partitions)
    {
        await shared.CreateAsync(topic, 2);
        await _kafka.ProduceAsync(topic, partitions.Select(p => (p, Epoch, (string?)null, "x")));
    }
}
