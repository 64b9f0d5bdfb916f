using System.Net;
using System.Net.Sockets;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Client;
using FlyMQ.Protocol.Messages.Quotas;
using GroupInfo = FlyMQ.Admin.Contracts.GroupInfo;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class SecurityRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;
    private readonly Kafka _kafka = shared.Kafka;

    [Fact]
    public async Task A_mistyped_rule_keeps_out_the_others_of_its_request()
    {
        CreateAcls rules = new([
            new("User:tilda", "Topic", "wages", "Read"),
            new("User:tilda", "Topic", "payments ", "Read"),
        ]);

        await _api.RefusesAsync("POST acls", rules, 400, "Did you mean \"payments\"?");

        Assert.DoesNotContain(await _api.ListAsync<AclInfo>("acls?limit=10000"), rule =>
            rule.Principal == "User:tilda"
        );
    }

    [Fact]
    public Task A_dry_run_refuses_a_mistyped_user() =>
        _api.RefusesAsync(
            "PUT users/rita%20?dry_run=true",
            new SetPassword(Api.Password),
            400,
            "Did you mean \"rita\"?"
        );

    [Fact]
    public async Task One_password_logs_in_with_every_mechanism()
    {
        const string Name = "CN=anna/sales";
        var path = $"users/{Uri.EscapeDataString(Name)}";
        await _api.ChangeAsync($"PUT {path}?dry_run=true", new SetPassword("first"));
        Assert.DoesNotContain(Name, await UsersAsync());
        Assert.Equal($"The user {Name} was created.", await _api.ChangeAsync($"PUT {path}", new SetPassword("first")));
        await _api.ChangeAsync($"PUT {path}", new SetPassword("second"));

        foreach (var mechanism in new[] { SaslMechanism.ScramSha256, SaslMechanism.ScramSha512 })
        {
            using var client = new AdminClientBuilder(
                new AdminClientConfig
                {
                    BootstrapServers = $"127.0.0.1:{shared.Broker.Listeners[1].Advertised.Port}",
                    SecurityProtocol = SecurityProtocol.SaslPlaintext,
                    SaslMechanism = mechanism,
                    SaslUsername = Name,
                    SaslPassword = "second",
                }
            ).Build();
            Assert.Single(client.GetMetadata(Kafka.Patience).Brokers);
        }

        Assert.Equal(
            ["SCRAM-SHA-256", "SCRAM-SHA-512"],
            Assert.Single(await _api.ListAsync<UserInfo>("users?q=sales")).Mechanisms.Order()
        );
        await _api.ChangeAsync($"DELETE {path}?dry_run=true");
        Assert.Contains(Name, await UsersAsync());
        await _api.ChangeAsync($"DELETE {path}");
        Assert.DoesNotContain(Name, await UsersAsync());
        await _api.RefusesAsync($"DELETE {path}", null, 404, "does not exist");

        async Task<IEnumerable<string>> UsersAsync() =>
            (await _kafka.Admin.DescribeUserScramCredentialsAsync([])).UserScramCredentialsDescriptions.Select(u =>
                u.User
            );
    }

    [Fact]
    public async Task Rules_are_created_listed_and_deleted()
    {
        AclInfo read = new("User:ben", "Topic", "ben.", "Read", "Prefixed"),
            configs = new("User:ben", "Group", "g", "DescribeConfigs", Permission: "Deny");
        var create = new CreateAcls([read, configs with { Operation = "DESCRIBE_CONFIGS" }]);
        await _api.RefusesAsync(
            "POST acls",
            new CreateAcls([read, read with { Principal = "ben" }]),
            400,
            "INVALID_REQUEST"
        );
        await _api.RefusesAsync(
            "POST acls",
            new CreateAcls([read with { Operation = "Peek" }]),
            400,
            "Accepted: All, Read"
        );
        await _api.AskAsync<AclChange>("POST acls?dry_run=true", create);
        Assert.Empty(await RulesAsync());
        await _api.AskAsync<AclChange>("POST acls", create);
        Assert.Equal([configs, read], await _api.ListAsync<AclInfo>("acls?principal=User:ben"));

        await _api.RefusesAsync("DELETE acls", null, 400, "Name the rules");
        await _api.RefusesAsync("DELETE acls?principal=&resource_type=topic", null, 400, "leave none empty");
        Assert.Equal(
            [read],
            (await _api.AskAsync<AclChange>("DELETE acls?principal=User:ben&resource_type=topic&dry_run=true")).Acls
        );
        Assert.Equal(["Allow Read Prefixed ben.", "Deny DescribeConfigs Literal g"], await RulesAsync());
        Assert.Equal(
            [read],
            (await _api.AskAsync<AclChange>("DELETE acls?principal=User:ben&resource_type=topic")).Acls
        );
        Assert.Equal(["Deny DescribeConfigs Literal g"], await RulesAsync());

        async Task<IEnumerable<string>> RulesAsync()
        {
            var filter = new AclBindingFilter
            {
                PatternFilter = new() { Type = ResourceType.Any, ResourcePatternType = ResourcePatternType.Any },
                EntryFilter = new()
                {
                    Principal = "User:ben",
                    Operation = AclOperation.Any,
                    PermissionType = AclPermissionType.Any,
                },
            };
            var rules = (await _kafka.Admin.DescribeAclsAsync(filter)).AclBindings;
            return rules
                .Select(r =>
                    $"{r.Entry.PermissionType} {r.Entry.Operation} {r.Pattern.ResourcePatternType} {r.Pattern.Name}"
                )
                .Order();
        }
    }

    [Fact]
    public async Task A_quota_is_set_and_removed()
    {
        const string Entity = """ "entity": {"user": "carl", "client-id": null} """;
        var set = $$$"""{ {{{Entity}}}, "values": {"producer_byte_rate": 1000}}""";
        await _api.ChangeAsync("PATCH quotas?dry_run=true", set);
        Assert.Empty(await QuotasAsync());
        Assert.Equal(
            "The user carl with default client-id was given producer_byte_rate=1000.",
            await _api.ChangeAsync("PATCH quotas", set)
        );
        Assert.Equal([("producer_byte_rate", 1000)], await QuotasAsync());
        var shown = Assert.Single(await _api.ListAsync<QuotaInfo>("quotas"));
        Assert.Equal(
            ("carl", null, 1000),
            (shown.Entity["user"], shown.Entity["client-id"], shown.Values["producer_byte_rate"])
        );
        await _api.RefusesAsync(
            "PATCH quotas",
            $$$"""{ {{{Entity}}}, "values": {"speed": 1}}""",
            400,
            "INVALID_REQUEST"
        );
        await _api.ChangeAsync("PATCH quotas", $$$"""{ {{{Entity}}}, "values": {"producer_byte_rate": null}}""");
        Assert.Empty(await QuotasAsync());

        // librdkafka has no call for quotas.
        async Task<IEnumerable<(string, double)>> QuotasAsync()
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(shared.Broker.Listeners[0].Bound[0]);
            var answer = await new KafkaConnection(socket.GetStream(), "checker", 1 << 20).AskAsync(
                new DescribeClientQuotasRequest(),
                CancellationToken.None
            );
            return answer.Entries!.SelectMany(e => e.Values).Select(v => (v.Key, v.Value));
        }
    }

    [Fact]
    public async Task A_user_without_rights_is_refused_on_every_route_that_declares_one_and_sees_nothing()
    {
        await shared.CreateAsync("secret", 1);
        await _kafka.CommitAsync("secret", "secret", 0);
        await _api.ChangeAsync("PUT users/stranger", new SetPassword(Api.Password));
        using var stranger = new Api(shared.Broker.AdminPort, "stranger");

        foreach (var (method, pattern, info) in RouteTableTests.Routes.Where(r => r.Info.Right.Operation is not null))
        {
            var path = string.Join('/', pattern.Split('/').Skip(1).Select(part => part[0] == '{' ? "secret" : part));
            if (method == "GET" && info.Right is { PathName: null, Type: not Metadata.Acls.AclResourceType.Cluster })
            {
                Assert.Contains(
                    "\"items\":[]",
                    await stranger.Http.GetStringAsync(path, TestContext.Current.CancellationToken),
                    StringComparison.Ordinal
                );
                continue;
            }

            foreach (var query in method == "GET" ? [""] : new[] { "", "?dry_run=true" })
            {
                var body = path == "topics" ? new CreateTopic("new") : null;
                await stranger.RefusesAsync(
                    $"{method} {path}{query}",
                    body,
                    403,
                    $"AUTHORIZATION_FAILED The user stranger needs the right to {info.Right.Operation}"
                );
            }
        }

        Assert.Contains(
            "access.denied stranger Topic:secret admin",
            await _api.EventsAsync("type=access.denied&user=stranger")
        );
    }

    [Fact]
    public async Task A_user_is_told_what_the_rules_allow()
    {
        await shared.CreateAsync("dora.open", 1);
        await shared.CreateAsync("closed", 1);
        await _kafka.CommitAsync("doras", "dora.open", 0);
        await _kafka.CommitAsync("doras", "closed", 0);
        await _api.ChangeAsync("PUT users/dora", new SetPassword(Api.Password));
        await _api.AskAsync<AclChange>(
            "POST acls",
            new CreateAcls([
                new("User:dora", "Topic", "dora.", "Write", "Prefixed"),
                new("User:dora", "Topic", "dora.new", "Create"),
                new("User:dora", "Group", "doras", "Read"),
            ])
        );
        using var dora = new Api(shared.Broker.AdminPort, "dora");

        var me = await dora.GetAsync<Me>("me");
        Assert.Equal(("dora", true, 0, true), (me.User, me.Authorization, me.Cluster.Count, me.CanCreateTopics));
        Assert.Equal(["Write", "Describe"], Assert.Single(await dora.ListAsync<TopicInfo>("topics")).Operations);
        Assert.Equal(["dora.open"], Assert.Single(await dora.ListAsync<GroupInfo>("groups")).Topics);
        Assert.Equal("dora.open", Assert.Single(await dora.ListAsync<GroupOffset>("groups/doras/offsets")).Topic);
        Assert.Empty((await dora.GetAsync<LagHistory>("groups/doras/history")).History);
        await _kafka.CommitAsync("not-doras", "closed", 0);
        await _api.AskAsync<AclChange>(
            "POST acls",
            new CreateAcls([new("User:dora", "Cluster", "kafka-cluster", "Describe")])
        );
        Assert.Equal("doras", Assert.Single(await dora.ListAsync<GroupInfo>("groups")).Id);
        await dora.AskAsync<ProduceResult>("POST topics/dora.open/records", new ProduceRecords([new(Value: "hello")]));
        await dora.RefusesAsync(
            "POST groups/doras/reset?dry_run=true",
            new ResetOffsets("latest"),
            403,
            "--operation Read --topic 'dora.open'"
        );
    }

    [Theory]
    [InlineData("Origin", "http://elsewhere.example")]
    [InlineData("Origin", "null")]
    [InlineData("Sec-Fetch-Site", "same-site")]
    public async Task A_page_of_another_origin_changes_nothing(string header, string value)
    {
        using var browser = new Api(shared.Broker.AdminPort);
        browser.Http.DefaultRequestHeaders.Add(header, value);

        await browser.RefusesAsync("POST topics", new CreateTopic("forged"), 403, "another origin");

        Assert.Null(_kafka.PartitionsOf("forged"));
        browser.Http.DefaultRequestHeaders.Remove(header);
        browser.Http.DefaultRequestHeaders.Add("Origin", browser.Http.BaseAddress!.GetLeftPart(UriPartial.Authority));
        await browser.AskAsync<CreatedTopic>("POST topics?dry_run=true", new CreateTopic("forged"));
    }

    [Fact]
    public async Task Each_mistake_in_a_body_is_answered_with_what_to_do()
    {
        await _api.RefusesAsync(
            "POST topics",
            """{"name": "a", "partition": 3}""",
            400,
            "Its fields: name, partitions, replication_factor, configs"
        );
        await _api.RefusesAsync("POST topics", """{"name": null}""", 400, "name has to be a text.");
        await _api.RefusesAsync("POST topics", "{", 400, "The body is not accepted.");
        await _api.RefusesAsync("POST topics", null, 400, "needs a whole JSON object");
        await _api.RefusesAsync("POST topics", new CreateTopic("a b"), 400, "INVALID_TOPIC_EXCEPTION");
        await _api.RefusesAsync("POST topics", new CreateTopic(new string('a', 40_000)), 400, "too long");
        await _api.RefusesAsync("PUT topics", null, 405, "accepts GET, POST");
        await _api.RefusesAsync("GET topics?limit=0", null, 400, $"Accepted: 1 to {Paging.MaxLimit}");
        using var form = await _api.Http.PostAsync(
            "topics",
            new StringContent("""{"name": "a"}"""),
            TestContext.Current.CancellationToken
        );
        Assert.Equal(HttpStatusCode.UnsupportedMediaType, form.StatusCode);
        Assert.Contains(
            "--json",
            await form.Content.ReadAsStringAsync(TestContext.Current.CancellationToken),
            StringComparison.Ordinal
        );
    }
}
