using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using FlyMQ.Admin.Contracts;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>The schemas of one broker follow to another, at the Kafka port or from the registry's own.</summary>
public sealed class SchemaFollowingTests
{
    private const int FirstOwnId = 1_000_000_000;

    [Fact]
    public async Task A_schema_is_here_before_its_record_and_no_id_of_the_source_is_given_here()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await source.CreateAsync("orders", 1);
        await both.MirrorAsync();
        await both.CopiedAsync(0);
        var own = await RegisterAsync(copy, "local-value", Record("own"));

        var id = await RegisterAsync(source, "orders-value", Record("amount"));
        await source.ProduceAsync("orders", 0, "a");
        await both.CopiedAsync(1);
        await source.StopAsync();

        Assert.Equal(Record("amount"), await AskAsync(copy, $"GET /schemas/ids/{id}/schema"));
        Assert.Contains("follows the source", await AskAsync(copy, "DELETE /subjects/orders-value"));
        await both.PromoteAsync(new PromoteMirror(Force: true));
        Assert.Equal(id, await RegisterAsync(copy, "orders-value", Record("amount")));
        Assert.Equal(own + 1, await RegisterAsync(copy, "orders-value", Record("account")));
        Assert.True(own > FirstOwnId);
        await copy.StopAsync();
        await copy.StartAsync();
        Assert.Equal(own + 2, await RegisterAsync(copy, "orders-value", Record("note")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("long", "mirrors")]
    public async Task The_whole_registry_follows_and_a_promotion_waits_for_its_last_change(bool isByUrl)
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await source.CreateAsync("orders", 1);
        await RegisterAsync(source, "again", Record("old"));
        await RegisterAsync(source, "gone", Record("gone"));
        await RegisterAsync(source, "shop.Part", Record("part", "Part"));
        await AskAsync(
            source,
            "POST /subjects/orders-value/versions",
            """
            {"schema": "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"p\",\"type\":\"Part\"}]}",
             "references": [{"name": "Part", "subject": "shop.Part", "version": 1}],
             "metadata": {"properties": {"owner": "anna"}}, "ruleSet": {"domainRules": [{"name": "r", "type": "CEL"}]}}
            """
        );
        await RegisterAsync(source, "soft", Record("soft"));
        await AskAsync(source, "PUT /config", """{"compatibility": "FULL"}""");
        var registry = isByUrl ? new MirrorRegistry(UrlOf(source), "mirror", TwoBrokers.Password) : null;
        var plan = await copy.Api.AskAsync<MirrorPlan>(
            "POST mirrors",
            new CreateMirror("old", both.Login, SchemasFrom: registry)
        );
        Assert.Equal(5, plan.Schemas);
        await Until.TrueAsync(async () => await AllOfAsync(copy) == await AllOfAsync(source), "the first schemas");
        Assert.Contains("follows the source", await AskAsync(copy, "PUT /config", """{"compatibility": "NONE"}"""));
        Assert.Contains("follows the source", await AskAsync(copy, "PUT /mode/soft", """{"mode": "READONLY"}"""));

        foreach (var path in new[] { "again", "again?permanent=true", "gone", "gone?permanent=true", "soft" })
        {
            await AskAsync(source, $"DELETE /subjects/{path}");
        }

        await RegisterAsync(source, "again", Record("new"));
        await AskAsync(source, "PUT /config/again", """{"compatibility": "NONE"}""");
        await AskAsync(source, "PUT /mode/shop.Part", """{"mode": "READONLY"}""");
        await AskAsync(source, "PUT /mode", """{"mode": "READONLY"}""");
        await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Equal(await AllOfAsync(source), await AllOfAsync(copy));
        Assert.Contains("CEL", await AskAsync(copy, "GET /subjects/orders-value/versions/1"));
        foreach (var line in new[] { "GET /config", "GET /config/again", "GET /mode/shop.Part", "GET /schemas/ids/2" })
        {
            Assert.Equal(await AskAsync(source, line), await AskAsync(copy, line));
        }

        Assert.True(await RegisterAsync(copy, "again", Record("later")) > FirstOwnId);
        await copy.StopAsync();
        var secret = Encoding.UTF8.GetBytes(TwoBrokers.Password);
        Assert.DoesNotContain(
            Directory
                .EnumerateFiles(copy.Folder, "*", SearchOption.AllDirectories)
                .Where(path => new FileInfo(path).Length > 0),
            path => File.ReadAllBytes(path).AsSpan().IndexOf(secret) >= 0
        );
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task An_id_that_is_taken_is_in_the_way_and_its_records_wait()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await source.CreateAsync("orders", 1);
        await RegisterAsync(copy, "local", Record("account"));
        var plan = await both.MirrorAsync();
        Assert.Contains(plan.Notes, note => note.Reason == "schema_ids_overlap");

        await RegisterAsync(source, "orders-value", Record("amount"));
        await source.ProduceAsync("orders", 0, "a");

        var status = await both.UntilAsync(s => s.Topics is [{ Partitions: [{ Error: not null }] }]);
        Assert.Contains("The id 1 has another schema here, version 1 of local", status.Topics[0].Partitions[0].Error);
        Assert.Equal(0, status.Topics[0].Partitions[0].CopiedOffset);
        var second = new CreateMirror("second", both.Login, "none");
        plan = await copy.Api.AskAsync<MirrorPlan>("POST mirrors?dry_run=true", second);
        Assert.Contains(plan.Problems, problem => problem.Reason == "schema_id_taken");
        await copy.Api.RefusesAsync("POST mirrors", second, 409, "--no-schemas");

        await AskAsync(copy, "DELETE /subjects/local");
        await AskAsync(copy, "DELETE /subjects/local?permanent=true");
        await both.CopiedAsync(1);
        Assert.Equal(Record("amount"), await AskAsync(copy, "GET /schemas/ids/1/schema"));
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task The_first_site_follows_back_and_keeps_the_schema_that_was_never_copied()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (first, second) = (both.Source, both.Copy);
        await first.CreateAsync("orders", 1);
        await RegisterAsync(first, "orders-value", Record("a"));
        await RegisterAsync(first, "same", Record("same"));
        await both.MirrorAsync();
        await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));
        var lost = await RegisterAsync(first, "orders-value", Record("lost"));
        var later = await RegisterAsync(second, "orders-value", Record("later"));
        await second.ProduceAsync("orders", 0, "a");
        await first.Api.ChangeAsync("DELETE topics/orders");

        var back = new MirrorSource(second.Guarded, Sasl: new("SCRAM-SHA-256", "admin", Routes.Api.Password));
        var plan = await first.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", back));
        await first.Api.UntilAsync<MirrorStatus>("mirrors/old", s =>
            s.Topics is [{ Partitions: [{ CopiedOffset: 1 }] }]
        );

        Assert.Contains("orders-value does not follow. Its version 2", Assert.Single(plan.Problems).Summary);
        Assert.Equal(Record("lost"), await AskAsync(first, $"GET /schemas/ids/{lost}/schema"));
        Assert.Equal(Record("later"), await AskAsync(first, $"GET /schemas/ids/{later}/schema"));
        await AskAsync(first, "DELETE /subjects/orders-value/versions/2");
        await AskAsync(first, "DELETE /subjects/orders-value/versions/2?permanent=true");
        await TwoBrokers.PromoteAsync(first.Api, new PromoteMirror(QuietSeconds: 0));
        Assert.Equal(await AllOfAsync(second), await AllOfAsync(first));
        Assert.NotEqual(await RegisterAsync(second, "x", Record("x")), await RegisterAsync(first, "y", Record("y")));
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task The_mirror_gets_only_what_its_user_may_see_and_a_promoted_topic_has_its_subject()
    {
        await using var both = await TwoBrokers.StartAsync(mayRead: false);
        var (source, copy) = (both.Source, both.Copy);
        await Task.WhenAll(source.CreateAsync("orders", 1), source.CreateAsync("other", 1));
        await source.AllowAsync(
            new("User:mirror", "Topic", "orders", "All"),
            new("User:mirror", "Topic", "other", "All")
        );
        await RegisterAsync(source, "orders-value", Record("a"));
        await RegisterAsync(source, "salaries-value", Record("secret"));
        var body = new CreateMirror("old", both.Login, Groups: "");
        await copy.Api.RefusesAsync(
            "POST mirrors",
            body with
            {
                SchemasFrom = new(UrlOf(source), "mirror", "wrong"),
            },
            400,
            "--schemas-user"
        );
        await copy.Api.AskAsync<MirrorPlan>("POST mirrors", body);
        await both.CopiedAsync(0, 0);

        var warnings = await both.PromoteAsync(new PromoteMirror(["orders"], QuietSeconds: 0));
        Assert.Contains(warnings, warning => warning.Reason == "schemas_hidden");
        var own = await RegisterAsync(copy, "orders-value", Record("here"));
        var theirs = await RegisterAsync(source, "orders-value", Record("there"));
        await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0));

        Assert.Equal("""["orders-value"]""", await AskAsync(copy, "GET /subjects?deleted=true"));
        Assert.Equal(
            own,
            (int)JsonNode.Parse(await AskAsync(copy, "GET /subjects/orders-value/versions/latest"))!["id"]!
        );
        Assert.Equal(Record("there"), await AskAsync(copy, $"GET /schemas/ids/{theirs}/schema"));
    }

    [Fact]
    [Trait("long", "mirrors")]
    public async Task A_source_that_tells_no_schemas_is_copied_without_them_until_its_registry_is_named()
    {
        await using var both = await TwoBrokers.StartAsync();
        await using var proxy = new OldKafkaProxy(both.Source.GuardedPort)
        {
            OnMetadata = answer => answer.SchemaAnswer = [],
        };
        var (source, copy) = (both.Source, both.Copy);
        await source.StopAsync();
        await source.StartAsync(("advertised_listeners", $"guarded={proxy.Address}"));
        await source.CreateAsync("orders", 1);
        await RegisterAsync(source, "orders-value", Record("a"));
        var body = new CreateMirror("old", both.Login with { Bootstrap = proxy.Address });

        await copy.Api.RefusesAsync("POST mirrors", body with { Schemas = true }, 400, "--schemas-from");
        Assert.Null((await copy.Api.AskAsync<MirrorPlan>("POST mirrors", body)).Schemas);
        Assert.True(await RegisterAsync(copy, "local", Record("own")) > FirstOwnId);

        var url = UrlOf(source).Replace("//", $"//mirror:{TwoBrokers.Password}@", StringComparison.Ordinal);
        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(SchemasFrom: new(url)));
        for (var n = 1; n <= 2; n++)
        {
            var id = await RegisterAsync(source, "orders-value", Record($"f{n}"));
            await source.ProduceAsync("orders", 0, "a");
            var status = await both.CopiedAsync(n);
            Assert.Equal(Record($"f{n}"), await AskAsync(copy, $"GET /schemas/ids/{id}/schema"));
            Assert.Equal($"{UrlOf(source)}/", status.Mirror.SchemasFrom);
        }
    }

    internal static string Record(string field, string name = "R") =>
        $$"""{"type":"record","name":"{{name}}","fields":[{"name":"{{field}}","type":"long","default":0}]}""";

    private static string UrlOf(Site site) => $"http://127.0.0.1:{site.Broker.SchemaRegistryPort}";

    private static Task<string> AllOfAsync(Site site) => AskAsync(site, "GET /schemas?deleted=true");

    internal static async Task<int> RegisterAsync(Site site, string subject, string schema)
    {
        var answer = await AskAsync(
            site,
            $"POST /subjects/{subject}/versions",
            $"{new JsonObject { ["schema"] = schema }}"
        );
        return (int?)JsonNode.Parse(answer)!["id"] ?? throw new InvalidOperationException(answer);
    }

    internal static async Task<string> AskAsync(Site site, string line, string body = "{}")
    {
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(
            HttpMethod.Parse(line.Split(' ')[0]),
            UrlOf(site) + line.Split(' ')[1]
        );
        request.Headers.Authorization = site.Api.Http.DefaultRequestHeaders.Authorization;
        request.Content = line[0] == 'P' ? JsonContent.Create(JsonNode.Parse(body)) : null;
        using var answer = await http.SendAsync(request);
        return await answer.Content.ReadAsStringAsync();
    }
}
