using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Mirroring.Rules;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>The plan of a mirror, its settings, and what the routes refuse.</summary>
public sealed class MirrorRouteTests
{
    [Fact]
    public async Task The_plan_says_what_is_copied_and_which_rights_are_missing()
    {
        await using var both = await TwoBrokers.StartAsync(mayRead: false);
        var (source, api) = (both.Source, both.Copy.Api);
        await source.CreateAsync("orders", 2, ("retention.ms", "-1"), ("leader.replication.throttled.replicas", "*"));
        await Task.WhenAll(
            new[] { "orders.closed", "orders.hidden", "orders.taken", "other" }.Select(t => source.CreateAsync(t, 1))
        );
        await both.Copy.CreateAsync("orders.taken", 1);
        await source.ProduceAsync("orders", 1, "a", "b", "c");
        await source.Kafka.CommitAsync("billing", "orders", 0, 2);
        await source.AllowAsync(
            new("User:mirror", "Topic", "*", "Describe"),
            new("User:mirror", "Topic", "orders", "Read"),
            new("User:mirror", "Topic", "orders", "DescribeConfigs"),
            new("User:mirror", "Topic", "orders.closed", "DescribeConfigs"),
            new("User:mirror", "Group", "*", "Describe")
        );
        var body = new CreateMirror("old", both.Login, "orders.*", Acls: true);

        var plan = await api.AskAsync<MirrorPlan>("POST mirrors?dry_run=true", body);

        Assert.Equal(
            ["orders 2 3", "orders.closed 1 0"],
            plan.Topics.Select(t => $"{t.Name} {t.Partitions} {t.Records}")
        );
        Assert.Equal([new("retention.ms", "-1")], plan.Topics[0].Configs);
        Assert.Equal(["billing"], plan.Groups);
        Assert.Null(plan.Bytes);
        Assert.Collection(
            plan.Problems.Select(problem => $"{problem.Reason}: {problem.Summary}"),
            text =>
                Assert.Equal(
                    "missing_right: The mirror's user needs DescribeConfigs on the topic orders.hidden.",
                    text
                ),
            text => Assert.StartsWith("topic_exists: The topic orders.taken exists here", text),
            text =>
                Assert.StartsWith(
                    "missing_right: Cannot read the access rules, which needs Describe on the cluster",
                    text
                ),
            text => Assert.Equal("missing_right: The mirror's user needs Read on the topic orders.closed.", text)
        );
        Assert.Contains(plan.Notes, note =>
            note.Summary.StartsWith(
                "leader.replication.throttled.replicas of orders is not copied",
                StringComparison.Ordinal
            )
        );
        await api.RefusesAsync("POST mirrors", body, 409, "TOPIC_ALREADY_EXISTS The topic orders.taken");
        Assert.Empty(await api.ListAsync<MirrorInfo>("mirrors"));
        Assert.Null(both.Copy.Kafka.PartitionsOf("orders"));

        await source.AllowAsync(
            new AclInfo("User:mirror", "Cluster", "kafka-cluster", "Describe"),
            new("User:anna", "Group", "g", "Read")
        );
        plan = await api.AskAsync<MirrorPlan>("POST mirrors?dry_run=true", body with { Topics = "orders" });
        Assert.Empty(plan.Problems);
        Assert.Equal((await source.Api.GetAsync<TopicInfo>("topics/orders")).Bytes, plan.Bytes);
        Assert.Equal(["anna", "mirror"], plan.Users);
    }

    [Fact]
    public async Task The_plan_names_the_rights_without_which_the_source_hides_topics_and_groups()
    {
        await using var both = await TwoBrokers.StartAsync(mayRead: false);
        var source = both.Source;
        await source.CreateAsync("orders", 1);
        await source.Kafka.CommitAsync("audit", "orders", 0);
        await source.Kafka.CommitAsync("billing", "orders", 0);
        var body = new CreateMirror("old", both.Login);
        Task<MirrorPlan> PlanAsync(CreateMirror of) =>
            both.Copy.Api.AskAsync<MirrorPlan>("POST mirrors?dry_run=true", of);

        Assert.Contains((await PlanAsync(body with { Acls = true })).Problems, p => p.Reason == "no_topics");

        await source.AllowAsync(
            new("User:mirror", "Topic", "*", "Read"),
            new("User:mirror", "Topic", "*", "DescribeConfigs")
        );
        Assert.Contains("Describe on the groups", Assert.Single((await PlanAsync(body)).Problems).Summary);
        Assert.Empty((await PlanAsync(body with { Groups = "" })).Problems);

        await source.AllowAsync(
            new("User:mirror", "Cluster", "kafka-cluster", "Describe"),
            new("User:mirror", "Group", "billing", "Describe")
        );
        var plan = await PlanAsync(body with { Topics = "orders*" });
        Assert.Contains("Describe on the group audit", Assert.Single(plan.Problems).Summary);
        Assert.Equal(["billing"], plan.Groups);
        Assert.EndsWith("Did you mean orders.*?", plan.Notes.Single(note => note.Reason == "pattern_unlikely").Summary);
    }

    [Theory]
    [InlineData("orders-*", "orders-.*")]
    [InlineData("orders, pay*,", "orders|pay.*")]
    [InlineData("orders.*|payments", "orders.*|payments")]
    [InlineData("o[0-9]*a{1,2}", "o[0-9]*a{1,2}")]
    [InlineData("", "")]
    public void A_glob_or_a_list_is_told_from_a_regular_expression(string pattern, string meant) =>
        Assert.Equal(meant, PatternHints.MeantBy(pattern));

    [Fact]
    public async Task An_advertised_address_that_does_not_answer_is_named_as_such()
    {
        await using var both = new TwoBrokers();
        var advertised = $"127.0.0.1:{FreePorts.Take(1)}";
        await Task.WhenAll(
            both.Source.StartAsync(("advertised_listeners", $"guarded={advertised}")),
            both.Copy.StartAsync()
        );
        await both.Source.Api.ChangeAsync("PUT users/mirror", new SetPassword(TwoBrokers.Password));
        await both.Source.AllowAsync(new AclInfo("User:mirror", "Topic", "*", "Read"));
        await both.Source.CreateAsync("orders", 1);

        var body = new CreateMirror("old", both.Login);
        await both.Copy.Api.RefusesAsync("POST mirrors", body, 503, $"The source advertises {advertised}");
    }

    [Fact]
    public async Task Bad_input_is_refused_and_changes_nothing()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (api, login) = (both.Copy.Api, both.Login);
        var body = new CreateMirror("old", login);
        (CreateMirror Body, int Status, string Expected)[] rows =
        [
            (body with { Name = "a b" }, 400, "A mirror's name"),
            (body with { Topics = "*" }, 400, "topics is not accepted"),
            (body with { Groups = "(" }, 400, "groups is not accepted"),
            (body with { ThrottleBytesPerSecond = -1 }, 400, "throttle_bytes_per_second"),
            (body with { Source = new("no-port") }, 400, "is no address"),
            (body with { Source = login with { Sasl = new("GSSAPI", "a", "b") } }, 400, "Accepted: PLAIN"),
            (
                body with
                {
                    Source = login with { Sasl = login.Sasl! with { Password = "x" } },
                },
                400,
                "SASL_AUTHENTICATION_FAILED"
            ),
            (body with { Source = login with { Tls = new("ca.pem") } }, 400, "has no PEM certificate"),
            (body with { Source = login with { Tls = new(PrivateKey: "key") } }, 400, "need each other"),
            (body with { Source = new($"127.0.0.1:{FreePorts.Take(1)}") }, 503, "Cannot connect"),
            (body with { Source = new($"127.0.0.1:{both.Source.Broker.AdminPort}") }, 503, "speaks HTTP"),
            (
                body with
                {
                    Source = new($"127.0.0.1:{both.Copy.Broker.Listeners[0].Advertised.Port}"),
                },
                400,
                "the id of this cluster"
            ),
        ];
        foreach (var (refused, status, expected) in rows)
        {
            await api.RefusesAsync("POST mirrors", refused, status, expected);
        }

        await api.RefusesAsync("GET mirrors/old", null, 404, "The mirror old does not exist");
        Assert.Equal("no_topics", Assert.Single((await both.MirrorAsync()).Problems).Reason);
        await api.RefusesAsync("POST mirrors", body, 409, "exists already");
        await api.RefusesAsync("PATCH mirrors/old", new ChangeMirror(), 400, "names no change");
        await api.RefusesAsync("PATCH mirrors/old", new ChangeMirror(Retry: ["x"]), 404, "has no topic x");
        await api.RefusesAsync("POST mirrors/old/promotion", new PromoteMirror(["x"]), 404, "has no topic x");
        await api.RefusesAsync("POST mirrors/old/promotion", new PromoteMirror([]), 400, "one or more names");
        await api.RefusesAsync("POST mirrors/old/promotion", new PromoteMirror(QuietSeconds: 21), 400, "0 to 20");
        Assert.Equal(["mirror.change admin Mirror:old admin"], await api.EventsAsync("type=mirror.change"));
    }

    [Fact]
    public async Task A_mirror_is_changed_and_deleted_and_its_password_is_nowhere()
    {
        await using var both = await TwoBrokers.StartAsync();
        await using var other = new Site();
        await other.StartAsync();
        var api = both.Copy.Api;
        await both.Source.CreateAsync("orders", 1);
        await both.MirrorAsync();
        await both.UntilAsync(status => status.Topics.Count == 1);

        // A new address comes without the stored login, which the source then asks for.
        await api.RefusesAsync("PATCH mirrors/old", new ChangeMirror(new(both.Source.Guarded)), 503, "require a login");
        var elsewhere = new MirrorSource($"127.0.0.1:{other.Broker.Listeners[0].Advertised.Port}");
        await api.RefusesAsync(
            "PATCH mirrors/old",
            new ChangeMirror(elsewhere),
            400,
            "Another cluster needs a mirror of its own"
        );
        var plain = both.Login with { Sasl = both.Login.Sasl! with { Mechanism = "SCRAM-SHA-512" } };
        await api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(plain, Groups: "", ThrottleBytesPerSecond: 5000));
        await api.ChangeAsync("PATCH mirrors/old?dry_run=true", new ChangeMirror(Topics: "x"));
        Assert.Equal(
            "The mirror old was paused.",
            await api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Paused: true))
        );

        var info = Assert.Single(await api.ListAsync<MirrorInfo>("mirrors"));
        Assert.Equal(
            ("paused", "plain text, SCRAM-SHA-512 as mirror", ".*", "", 5000),
            (info.State, info.Security, info.Topics, info.Groups, info.ThrottleBytesPerSecond)
        );
        await api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Topics: "x"));
        var notes = (await api.GetAsync<MirrorStatus>("mirrors/old")).Notes.Select(note => note.Reason);
        Assert.Equal(["paused", "outside_pattern"], notes);
        await api.RefusesAsync("POST mirrors/old/promotion", new PromoteMirror(), 409, "is paused");
        await api.RefusesAsync("DELETE mirrors/old?dry_run=true", null, 409, "still has topics");
        var shown = await api.Http.GetStringAsync("mirrors/old", TestContext.Current.CancellationToken);
        Assert.DoesNotContain(TwoBrokers.Password, shown);
        await api.ChangeAsync("DELETE topics/orders");
        await api.ChangeAsync("DELETE mirrors/old");
        Assert.Empty(await api.ListAsync<MirrorInfo>("mirrors"));
        Assert.Equal(
            Enumerable.Repeat("mirror.change admin Mirror:old admin", 5),
            await api.EventsAsync("type=mirror.change")
        );

        await both.Copy.StopAsync();
        var secret = Encoding.UTF8.GetBytes(TwoBrokers.Password);
        Assert.DoesNotContain(Directory.EnumerateFiles(both.Copy.Folder, "*", SearchOption.AllDirectories), file =>
            File.ReadAllBytes(file).AsSpan().IndexOf(secret) >= 0
        );
    }
}
