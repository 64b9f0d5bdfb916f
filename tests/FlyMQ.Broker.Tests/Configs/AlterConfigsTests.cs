using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Configs;

public sealed class AlterConfigsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const sbyte Topic = 2, Broker = 4, ClientMetrics = 16, Group = 32;
    private const sbyte Set = 0, Delete = 1, Append = 2, Subtract = 3;

    [Fact]
    public async Task Keys_are_set_and_deleted_one_by_one_and_what_is_not_named_stays()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("stepwise", 1, ("retention.ms", "1000"));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "stepwise", ("flush.ms", Set, "5")));
        Assert.Equal("flush.ms=5 retention.ms=1000", Overrides("stepwise"));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "stepwise", ("retention.ms", Delete, null), ("flush.ms", Set, "6")));
        Assert.Equal("flush.ms=6", Overrides("stepwise"));
    }

    // It would delete the records of all topics, and an operator may take it for "no limit".
    [Theory]
    [InlineData("")]
    [InlineData("7")]
    public async Task A_retention_of_zero_is_refused_for_a_broker_and_accepted_for_a_topic(string node)
    {
        await using var client = await broker.ConnectAsync();
        var before = broker.Metadata.Image.Configs;
        Assert.Equal(ErrorCode.InvalidRequest, await AlterAsync(client, Broker, node, ("log.retention.ms", Set, "0")));
        Assert.Same(before, broker.Metadata.Image.Configs);

        await client.CreateAsync($"fleeting{node}", 1, ("retention.ms", "0"));
        Assert.Equal("retention.ms=0", Overrides($"fleeting{node}"));
    }

    [Fact]
    public async Task Lists_are_appended_to_and_subtracted_from_beginning_with_their_default()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("listed");
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "listed", ("cleanup.policy", Append, "compact")));
        Assert.Equal("cleanup.policy=delete,compact", Overrides("listed"));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "listed", ("cleanup.policy", Append, "compact")));
        Assert.Equal("cleanup.policy=delete,compact", Overrides("listed"));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "listed", ("cleanup.policy", Subtract, "delete")));
        Assert.Equal("cleanup.policy=compact", Overrides("listed"));
    }

    /// <summary>The list began with the built-in "delete". So a tool that made sure that a topic is compacted had its old records deleted.</summary>
    [Theory]
    [InlineData(Append, "compact", "compact")]
    [InlineData(Append, "delete", "compact,delete")]
    [InlineData(Subtract, "", "compact")]
    [InlineData(Subtract, "delete", "compact")]
    public async Task A_list_that_is_not_set_begins_with_the_value_that_it_inherits(sbyte operation, string value, string expected)
    {
        const string key = "log.cleanup.policy";
        var topic = $"inheriting-{operation}-{value}";
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync(topic);
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Broker, "", (key, Set, "compact")));
        try
        {
            Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, topic, ("cleanup.policy", operation, value)));
            Assert.Equal(ErrorCode.None, await AlterAsync(client, Broker, "7", (key, operation, value)));

            Assert.Equal($"cleanup.policy={expected}", Overrides(topic));
            Assert.Equal(expected, broker.Metadata.Image.ConfigsOf(ConfigResource.Broker(TestBroker.NodeId))[key]);
        }
        finally
        {
            await AlterAsync(client, Broker, "7", (key, Delete, null));
            await AlterAsync(client, Broker, "", (key, Delete, null));
        }
    }

    [Fact]
    public async Task Values_are_kept_without_the_spaces_zeros_and_repetitions_that_mean_nothing()
    {
        await using var client = await broker.ConnectAsync();
        (string Name, string Value)[] padded =
        [
            ("cleanup.policy", " compact , delete,compact "), ("compression.type", " zstd "), ("min.cleanable.dirty.ratio", " 0.2500 "), ("preallocate", " TRUE "), ("retention.ms", " 0001000 "),
        ];
        const string kept = "cleanup.policy=compact,delete compression.type=zstd min.cleanable.dirty.ratio=0.25 preallocate=true retention.ms=1000";
        await client.CreateAsync("padded-first", 1, padded);
        await client.CreateAsync("padded-later");
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "padded-later", [.. padded.Select(p => (p.Name, Set, (string?)p.Value))]));
        Assert.Equal((kept, kept), (Overrides("padded-first"), Overrides("padded-later")));
    }

    [Fact]
    public async Task Patterns_that_select_clients_are_bounded_over_all_subscriptions_of_a_request()
    {
        await using var client = await broker.ConnectAsync();
        async Task<IEnumerable<ErrorCode>> MatchAsync(int count, bool validateOnly) => (await client.AskAsync(new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                .. Enumerable.Range(0, 5).Select(i => new IncrementalAlterConfigsRequest.AlterConfigsResource
                {
                    ResourceType = ClientMetrics, ResourceName = $"matching-{i}",
                    Configs = [new() { Name = "match", Value = string.Join(',', Enumerable.Range(0, count).Select(i => $"client_id=a{i}")) }],
                }),
            ],
            ValidateOnly = validateOnly,
        })).Responses.Select(r => r.ErrorCode);

        Assert.Equal([ErrorCode.None, ErrorCode.None, ErrorCode.None, ErrorCode.PolicyViolation, ErrorCode.PolicyViolation], await MatchAsync(20, validateOnly: true));
        Assert.Equal(Enumerable.Repeat(ErrorCode.None, 5), await MatchAsync(10, validateOnly: false));
        // Those that are there count, and a subscription may always have fewer.
        Assert.Equal(ErrorCode.PolicyViolation, await AlterAsync(client, ClientMetrics, "matching-5", ("match", Set, string.Join(',', Enumerable.Range(0, 20).Select(i => $"client_id=a{i}")))));
        Assert.Equal(Enumerable.Repeat(ErrorCode.None, 5), await MatchAsync(1, validateOnly: false));
    }

    /// <summary>Deletions that were refused made room all the same. 99 requests stored 100,000 prefixes, and each client kept a copy.</summary>
    [Fact]
    public async Task A_refused_deletion_of_prefixes_makes_no_room_for_others()
    {
        await using var client = await broker.ConnectAsync();
        Assert.Equal(ErrorCode.None, await AlterAsync(client, ClientMetrics, "staying", ("metrics", Set, Prefixes(0, 900))));
        var answer = await client.AskAsync(new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new() { ResourceType = ClientMetrics, ResourceName = "staying", Configs = [new() { Name = "metrics", ConfigOperation = Delete }, new() { Name = "interval.ms", Value = "1" }] },
                new() { ResourceType = ClientMetrics, ResourceName = "further", Configs = [new() { Name = "metrics", Value = Prefixes(0, 900) }] },
            ],
        });
        Assert.Equal(ErrorCode.None, await AlterAsync(client, ClientMetrics, "staying", ("metrics", Set, "")));
        Assert.Equal([ErrorCode.InvalidConfig, ErrorCode.PolicyViolation], answer.Responses.Select(r => r.ErrorCode));
    }

    [Fact]
    public async Task Prefixes_of_metrics_are_bounded_over_clients_that_ask_at_once()
    {
        var clients = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => broker.ConnectAsync()));
        var errors = await Task.WhenAll(clients.Select((client, i) => AlterAsync(client, ClientMetrics, $"racing-{i}", ("metrics", Set, Prefixes(0, 600)))));
        foreach (var (i, client) in clients.Index())
        {
            Assert.Equal(ErrorCode.None, await AlterAsync(client, ClientMetrics, $"racing-{i}", ("metrics", Set, "")));
            await client.DisposeAsync();
        }

        Assert.Equal([ErrorCode.None, .. Enumerable.Repeat(ErrorCode.PolicyViolation, 19)], errors.Order());
    }

    [Theory]
    [InlineData(200, ErrorCode.None)]
    [InlineData(201, ErrorCode.InvalidConfig)]
    public async Task A_prefix_of_metrics_is_short(int length, ErrorCode expected)
    {
        await using var client = await broker.ConnectAsync();
        Assert.Equal(expected, await AlterAsync(client, ClientMetrics, "long", ("metrics", Set, $"org.,{new string('m', length)}")));
        // Other tests count the prefixes of all subscriptions.
        Assert.Equal(ErrorCode.None, await AlterAsync(client, ClientMetrics, "long", ("metrics", Set, "")));
    }

    [Fact]
    public async Task Prefixes_of_metrics_are_bounded_over_all_subscriptions_of_a_request()
    {
        await using var client = await broker.ConnectAsync();
        async Task<List<(ErrorCode Error, string? Message)>> WantAsync(int count, bool validateOnly) => [.. (await client.AskAsync(new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                .. Enumerable.Range(0, 3).Select(i => new IncrementalAlterConfigsRequest.AlterConfigsResource
                {
                    ResourceType = ClientMetrics, ResourceName = $"wanting-{i}", Configs = [new() { Name = "metrics", Value = Prefixes(0, count) }],
                }),
            ],
            ValidateOnly = validateOnly,
        })).Responses.Select(r => (r.ErrorCode, r.ErrorMessage))];

        Assert.Equal(
            [(ErrorCode.None, null), (ErrorCode.None, null), (ErrorCode.PolicyViolation, "All client-metrics subscriptions together would have 1200 prefixes of metrics; accepted: at most 1000.")],
            await WantAsync(400, validateOnly: true));
        Assert.Equal(Enumerable.Repeat((ErrorCode.None, (string?)null), 3), await WantAsync(300, validateOnly: false));
        // Those that are there count, also when a list is appended to, and a subscription may always have fewer.
        Assert.Equal(ErrorCode.PolicyViolation, await AlterAsync(client, ClientMetrics, "wanting-0", ("metrics", Append, Prefixes(1000, 101))));
        Assert.Equal(Enumerable.Repeat((ErrorCode.None, (string?)null), 3), await WantAsync(1, validateOnly: false));
    }

    [Fact]
    public async Task Lists_do_not_become_longer_than_an_answer_can_say()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("growing");
        const string list = "leader.replication.throttled.replicas";
        string Replicas(int first) => string.Join(',', Enumerable.Range(first, 3000).Select(i => $"{i}:1"));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "growing", (list, Append, Replicas(10_000))));
        Assert.Equal(ErrorCode.InvalidConfig, await AlterAsync(client, Topic, "growing", (list, Append, Replicas(20_000))));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "growing", (list, Append, Replicas(10_000))));
    }

    [Fact]
    public async Task A_change_holds_from_the_next_request_on()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("limited");
        await client.AppendAsync("limited", Batches.OfSize(5000));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "limited", ("max.message.bytes", Set, "1000")));
        Assert.Equal(ErrorCode.MessageTooLarge, (await client.ProduceAsync("limited", Batches.OfSize(5000))).ErrorCode);
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "limited", ("max.message.bytes", Delete, null)));
        await client.AppendAsync("limited", Batches.OfSize(5000));
    }

    [Fact]
    public async Task A_setting_of_all_brokers_holds_for_topics_that_do_not_set_it()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("silent");
        await client.CreateAsync("outspoken", 1, ("message.timestamp.type", "CreateTime"));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Broker, "", ("log.message.timestamp.type", Set, "LogAppendTime")));
        Assert.NotEqual(-1, (await client.ProduceAsync("silent", Batches.Of("a"))).LogAppendTimeMs);
        Assert.Equal(-1, (await client.ProduceAsync("outspoken", Batches.Of("a"))).LogAppendTimeMs);
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Broker, "", ("log.message.timestamp.type", Delete, null)));
        Assert.Equal(-1, (await client.ProduceAsync("silent", Batches.Of("a"))).LogAppendTimeMs);
    }

    [Theory]
    [InlineData("no.such.key", Set, "1", ErrorCode.InvalidConfig)]
    [InlineData("retention.ms", Set, "soon", ErrorCode.InvalidConfig)]
    [InlineData("retention.ms", Set, "-2", ErrorCode.InvalidConfig)]
    [InlineData("retention.ms", Append, "5", ErrorCode.InvalidConfig)]
    [InlineData("retention.ms", Subtract, "5", ErrorCode.InvalidConfig)]
    [InlineData("cleanup.policy", Append, "shred", ErrorCode.InvalidConfig)]
    [InlineData("cleanup.policy", Append, "", ErrorCode.InvalidConfig)]
    [InlineData("retention.ms", Set, null, ErrorCode.InvalidRequest)]
    [InlineData("cleanup.policy", Append, null, ErrorCode.InvalidRequest)]
    [InlineData("retention.ms", 9, "5", ErrorCode.InvalidRequest)]
    public async Task A_wrong_key_or_value_is_refused_with_a_reason_and_nothing_of_the_resource_changes(string key, sbyte operation, string? value, ErrorCode expected)
    {
        await using var client = await broker.ConnectAsync();
        var topic = $"refusing-{key}-{operation}-{value ?? "null"}";
        await client.CreateAsync(topic, 1, ("flush.ms", "5"));
        Assert.Equal(expected, await AlterAsync(client, Topic, topic, ("flush.ms", Set, "6"), (key, operation, value)));
        Assert.Equal("flush.ms=5", Overrides(topic));
    }

    [Fact]
    public async Task A_key_or_a_resource_that_is_named_twice_is_refused()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("doubled");
        await client.CreateAsync("single");
        Assert.Equal(ErrorCode.InvalidRequest, await AlterAsync(client, Topic, "doubled", ("flush.ms", Set, "5"), ("flush.ms", Set, "6")));
        IncrementalAlterConfigsRequest.AlterConfigsResource Of(string topic) => new() { ResourceType = Topic, ResourceName = topic, Configs = [new() { Name = "flush.ms", Value = "5" }] };
        var response = await client.AskAsync(new IncrementalAlterConfigsRequest { Resources = [Of("doubled"), Of("single"), Of("doubled")] });
        Assert.Equal([ErrorCode.InvalidRequest, ErrorCode.None, ErrorCode.InvalidRequest], response.Responses.Select(r => r.ErrorCode));
        Assert.Equal(("", "flush.ms=5"), (Overrides("doubled"), Overrides("single")));
    }

    [Fact]
    public async Task A_change_that_is_only_validated_is_not_made()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("validated");
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Topic, "validated", validateOnly: true, ("flush.ms", Set, "5")));
        Assert.Equal(ErrorCode.InvalidConfig, await AlterAsync(client, Topic, "validated", validateOnly: true, ("flush.ms", Set, "later")));
        Assert.Equal("", Overrides("validated"));
    }

    [Theory]
    [InlineData(Topic, "missing", "flush.ms", "5", ErrorCode.UnknownTopicOrPartition)]
    [InlineData(Topic, "missing", "retention.ms", "x", ErrorCode.InvalidConfig)]
    [InlineData(Topic, "missing", "no.such.key", "5", ErrorCode.InvalidConfig)]
    [InlineData(Broker, "8", "max.connections", "5", ErrorCode.InvalidRequest)]
    [InlineData(Broker, "7", "node.id", "5", ErrorCode.InvalidRequest)]
    [InlineData(Broker, "", "listeners", "PLAINTEXT://:1", ErrorCode.InvalidRequest)]
    [InlineData(Broker, "7", "max.connections", "-5", ErrorCode.InvalidRequest)]
    // Nobody could connect to change it back.
    [InlineData(Broker, "7", "max.connections", "0", ErrorCode.InvalidRequest)]
    [InlineData(Broker, "", "max.connections.per.ip", "0", ErrorCode.InvalidRequest)]
    [InlineData(Broker, "7", "num.io.threads", "0", ErrorCode.InvalidRequest)]
    [InlineData(Broker, "7", "ssl.keystore.location", "/keys", ErrorCode.InvalidConfig)]
    [InlineData(Topic, "", "flush.ms", "5", ErrorCode.InvalidRequest)]
    [InlineData(99, "x", "x", "x", ErrorCode.InvalidRequest)]
    [InlineData(Group, "", "consumer.session.timeout.ms", "50000", ErrorCode.InvalidRequest)]
    [InlineData(Group, "any", "consumer.session.timeout.ms", "50000", ErrorCode.None)]
    [InlineData(Group, "any", "consumer.session.timeout.ms", "44999", ErrorCode.InvalidConfig)]
    [InlineData(Group, "any", "consumer.session.timeout.ms", "60001", ErrorCode.InvalidConfig)]
    [InlineData(Group, "any", "share.delivery.count.limit", "11", ErrorCode.InvalidConfig)]
    [InlineData(Group, "any", "streams.num.standby.replicas", "3", ErrorCode.InvalidConfig)]
    public async Task Resources_and_keys_that_cannot_be_changed_while_the_broker_runs_are_refused(sbyte type, string name, string key, string value, ErrorCode expected)
    {
        await using var client = await broker.ConnectAsync();
        Assert.Equal(expected, await AlterAsync(client, type, name, (key, Set, value)));
    }

    [Theory]
    [InlineData(Topic, "cleaned")]
    [InlineData(Broker, "")]
    [InlineData(Broker, "7")]
    [InlineData(Group, "cleaned")]
    [InlineData(16, "cleaned")]
    public async Task Deleting_a_key_that_is_not_set_succeeds_whether_the_broker_knows_it_or_not(sbyte type, string name)
    {
        await using var client = await broker.ConnectAsync();
        if (type == Topic)
        {
            await client.CreateAsync(name);
        }

        Assert.Equal(ErrorCode.None, await AlterAsync(client, type, name, ("no.such.key", Delete, null), ("node.id", Delete, null)));
    }

    [Theory]
    [InlineData("num.io.threads", "9", "No effect in FlyMQ.")]
    [InlineData("sasl.kerberos.service.name", "kafka", "No effect in FlyMQ.")]
    [InlineData("sasl.kerberos.ticket.renew.jitter", "0.1", "No effect in FlyMQ.")]
    [InlineData("sasl.login.refresh.buffer.seconds", "100", "No effect in FlyMQ.")]
    [InlineData("metric.reporters", "org.example.Reporter", "No effect in FlyMQ.")]
    [InlineData("log.cleaner.threads", "2", "No effect yet.")]
    public async Task A_key_for_a_part_that_only_Kafka_has_is_kept_and_shown_as_without_effect(string key, string value, string effect)
    {
        await using var client = await broker.ConnectAsync();
        Assert.Equal(ErrorCode.None, await AlterAsync(client, Broker, "7", (key, Set, value)));
        var request = new DescribeConfigsRequest { Resources = [new() { ResourceType = Broker, ResourceName = "7", ConfigurationKeys = [key] }], IncludeDocumentation = true };
        var shown = Assert.Single(Assert.Single((await client.AskAsync(request)).Results).Configs);
        Assert.Equal((value, false), (shown.Value, shown.ReadOnly));
        Assert.EndsWith(effect, shown.Documentation, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AlterConfigs_replaces_all_there_is()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("replaced", 1, ("retention.ms", "1000"), ("flush.ms", "5"));
        async Task<ErrorCode> ReplaceAsync(params (string Name, string? Value)[] configs) => Assert.Single((await client.AskAsync(new AlterConfigsRequest
        {
            Resources = [new() { ResourceType = Topic, ResourceName = "replaced", Configs = [.. configs.Select(c => new AlterConfigsRequest.AlterableConfig { Name = c.Name, Value = c.Value })] }],
        })).Responses).ErrorCode;

        Assert.Equal(ErrorCode.InvalidConfig, await ReplaceAsync(("no.such.key", "1")));
        Assert.Equal(ErrorCode.InvalidRequest, await ReplaceAsync(("flush.ms", null)));
        Assert.Equal("flush.ms=5 retention.ms=1000", Overrides("replaced"));
        Assert.Equal(ErrorCode.None, await ReplaceAsync(("flush.ms", "6")));
        Assert.Equal("flush.ms=6", Overrides("replaced"));
        Assert.Equal(ErrorCode.None, await ReplaceAsync());
        Assert.Equal("", Overrides("replaced"));
    }

    internal static Task<ErrorCode> AlterAsync(Client client, sbyte type, string name, params (string Key, sbyte Operation, string? Value)[] changes)
        => AlterAsync(client, type, name, validateOnly: false, changes);

    private static async Task<ErrorCode> AlterAsync(Client client, sbyte type, string name, bool validateOnly, params (string Key, sbyte Operation, string? Value)[] changes)
    {
        var response = await client.AskAsync(new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = name,
                    Configs = [.. changes.Select(c => new IncrementalAlterConfigsRequest.AlterableConfig { Name = c.Key, ConfigOperation = c.Operation, Value = c.Value })],
                },
            ],
            ValidateOnly = validateOnly,
        });
        var answer = Assert.Single(response.Responses);
        Assert.Equal((type, name, answer.ErrorCode == ErrorCode.None), (answer.ResourceType, answer.ResourceName, answer.ErrorMessage is null));
        return answer.ErrorCode;
    }

    private static string Prefixes(int first, int count) => string.Join(',', Enumerable.Range(first, count).Select(i => $"m.{i}"));

    private string Overrides(string topic) => string.Join(' ', broker.Metadata.Image.TopicOrNull(topic)!.Configs.Select(c => $"{c.Key}={c.Value}"));
}
