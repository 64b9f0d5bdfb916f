using FlyMQ.TestKit.Clients;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using static FlyMQ.TestKit.Clients.RegistryClient;

namespace FlyMQ.Cli.Tests;

/// <summary><c>flymq-cli schemas import</c>, into a broker of each test's own.</summary>
public sealed class SchemaImportTests : IAsyncLifetime
{
    private const string All = "GET /schemas?deleted=true";

    private readonly SharedBroker _target = new();
    private RegistryClient _here = null!;

    public async ValueTask InitializeAsync()
    {
        await _target.InitializeAsync();
        _here = new RegistryClient(_target.RegistryUrl);
    }

    public async ValueTask DisposeAsync()
    {
        _here?.Dispose();
        await _target.DisposeAsync();
    }

    [Fact]
    public async Task An_import_that_is_interrupted_at_each_step_ends_with_a_copy_and_follows_later_changes()
    {
        await using var source = new SharedBroker();
        await source.InitializeAsync();
        using var there = new RegistryClient(source.RegistryUrl);
        // The ids are against the order of the references, and a live version refers to a soft-deleted one.
        await there.AskAsync("PUT /mode", "{'mode':'IMPORT'}");
        await ImportAsync("z/base", RecordOf("Base"), "'id':50,'version':3");
        await there.AskAsync("DELETE /subjects/z%2Fbase");
        await ImportAsync(
            "middle",
            Holding("Middle", "Base"),
            "'id':20,'references':[{'name':'Base','subject':'z/base','version':3}]"
        );
        await ImportAsync(
            "a top",
            Holding("Top", "Middle"),
            "'id':7,'references':[{'name':'Middle','subject':'middle','version':1}]"
        );
        await ImportAsync(
            "orders",
            "{ 'type': 'object' }",
            "'id':90,'version':2,'schemaType':'JSON','metadata':{'properties':{'owner':'shop'}}"
        );
        await ImportAsync("orders", "message M {}", "'id':8,'version':5,'schemaType':'PROTOBUF'");
        await ImportAsync("same", RecordOf("Base"), "'id':50");
        await there.AskAsync("DELETE /subjects/orders/versions/2");
        await there.AskAsync("PUT /config/orders", "{'compatibility':'NONE','normalize':true}");
        await there.AskAsync("PUT /config", "{'compatibility':'FULL'}");
        var import = $"schemas import --from {source.RegistryUrl}";

        Assert.Equal(
            ["Would add 6 versions, and soft-delete 2. Here already: 0. Refused: 0."],
            (await _target.RunAsync($"{import} --dry-run")).Lines
        );
        Assert.Equal("[]", await _here.AskAsync(All));
        await using var proxy = await BrokerProxy.StartAsync(_target);
        for (
            proxy.RequestsLeft = 1;
            proxy.RequestsLeft is var allowed && await proxy.TryAsync(import) is { Code: not 0 } run;
            proxy.RequestsLeft = allowed + 1
        )
        {
            run.FailedWith("It can be repeated.");
            Assert.InRange(allowed, 1, 20);
        }

        Assert.Equal(await there.AskAsync(All), await _here.AskAsync(All));
        Assert.Equal("{'compatibilityLevel':'NONE','normalize':true}", await _here.AskAsync("GET /config/orders"));
        Assert.Equal("compatibility FULL", (await _target.RunAsync("schemas describe")).Rows[0]);
        Assert.Equal("{'mode':'READWRITE'}", await _here.AskAsync("GET /mode"));

        await there.AskAsync("DELETE /subjects/a%20top");
        await there.AskAsync("DELETE /subjects/middle");
        await ImportAsync("late", "'int'", "'id':60");
        Assert.Equal(
            ["Added 1 version, and soft-deleted 2. Here already: 6. Refused: 0."],
            (await _target.RunAsync(import)).Lines
        );
        Assert.Equal(await there.AskAsync(All), await _here.AskAsync(All));
        Assert.Equal(91, (await _here.RegisterAsync("new", "'long'")).Id);

        async Task ImportAsync(string subject, string schema, string more) =>
            Assert.Equal(0, (await there.RegisterAsync(Uri.EscapeDataString(subject), schema, more)).Code);
    }

    [Fact]
    public async Task What_conflicts_is_named_with_all_that_refers_to_it_and_the_rest_is_copied()
    {
        await _here.RegisterAsync("taken", RecordOf("Base", "own"));
        // It has no guids and no schemaType, and cuts its list of subjects short.
        await using var source = await StartSourceAsync(
            new()
            {
                ["/subjects?deleted=true"] = "['taken','user']",
                ["/subjects?deleted=true&offset=2"] = "['free',':.eu:x']",
                ["/subjects?deleted=true&offset=4"] = "[]",
                ["/config/free?defaultToGlobal=false"] =
                    "{'compatibilityLevel':'FORWARD','compatibilityGroup':'major','validateFields':true,'validateRules':false,'validateNewSchemas':false}",
            },
            ("taken", 1, RecordOf("Base"), ""),
            ("user", 2, Holding("User", "Base"), ",'references':[{'name':'Base','subject':'taken','version':1}]"),
            ("free", 3, RecordOf("db-1.Row"), ",'references':null"),
            (":.eu:x", 4, "'int'", "")
        );
        var url = $"{source.Urls.Single()}/registry";

        (await _target.TryAsync($"schemas import --from {url}")).FailedWith(
            "401 Unauthorized for subjects?deleted=true. Name a user"
        );
        var run = await _target.TryAsync($"schemas import --from {url} --from-user key", "s@cret\r\n");

        Assert.Equal(1, run.Code);
        Assert.Collection(
            run.Lines,
            line => Assert.StartsWith("Version 1 of :.eu:x: ':.eu:x' names a context.", line, StringComparison.Ordinal),
            line =>
                Assert.StartsWith(
                    "Version 1 of taken: Subject 'taken' cannot get version 1",
                    line,
                    StringComparison.Ordinal
                ),
            line => Assert.Equal("Version 1 of user: It refers to version 1 of taken, which was not copied.", line),
            line =>
                Assert.Equal(
                    "The settings of free: This registry does not have compatibilityGroup, validateFields.",
                    line
                ),
            line => Assert.Equal("Added 1 version, and soft-deleted 0. Here already: 0. Refused: 4.", line)
        );
        Assert.Equal("['free','taken']", await _here.AskAsync("GET /subjects"));
        Assert.Equal(RecordOf("db-1.Row"), await _here.AskAsync("GET /schemas/ids/3/schema"));
        Assert.Equal(
            "{'compatibilityLevel':'FORWARD','validateNewSchemas':false}",
            await _here.AskAsync("GET /config/free")
        );

        var wrongPath = await _target.TryAsync(
            $"schemas import --from {url.Replace("//", "//key:s%40cret@", StringComparison.Ordinal)}/other"
        );
        Assert.DoesNotContain("cret", wrongPath.FailedWith("is no schema registry").Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_import_needs_the_right_to_alter_the_cluster()
    {
        await using var source = await StartSourceAsync(
            new() { ["/subjects?deleted=true"] = "['sams-value']", ["/subjects?deleted=true&offset=1"] = "[]" },
            ("sams-value", 9, "'int'", "")
        );
        await _target.RunAsync("users set sam", "sams-secret");
        await _target.RunAsync("acls add --principal sam --operation All --topic sams");

        var run = await CliRun.OfAsync(
            CliRun.Split(
                $"--url {_target.Url} --user sam --password sams-secret schemas import --from {source.Urls.Single()}/registry --from-user key"
            ),
            new MemoryStream("s@cret"u8.ToArray())
        );

        run.FailedWith("needs the right to Alter the cluster");
        Assert.Equal("[]", await _here.AskAsync(All));
    }

    private static string Holding(string name, string type) =>
        $"{{'type':'record','name':'{name}','fields':[{{'name':'f','type':'{type}'}}]}}";

    /// <summary>A registry under the path /registry that asks for a password, and for the header without which guids are left out. Each subject has one version.</summary>
    private static async Task<WebApplication> StartSourceAsync(
        Dictionary<string, string> answers,
        params (string Subject, int Id, string Schema, string More)[] subjects
    )
    {
        foreach (var (subject, id, schema, more) in subjects)
        {
            answers[$"/subjects/{subject}/versions"] = answers[$"/subjects/{subject}/versions?deleted=true"] = "[1]";
            answers[$"/subjects/{subject}/versions/1?deleted=true"] = BodyOf(schema, $"'version':1,'id':{id}{more}")
                .ToJsonString();
        }

        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var app = builder.Build();
        app.Run(context =>
        {
            var answer = answers.GetValueOrDefault(
                $"{context.Request.Path.Value!["/registry".Length..]}{context.Request.QueryString}"
            );
            context.Response.StatusCode =
                context.Request.Headers.Authorization != $"Basic {Convert.ToBase64String("key:s@cret"u8)}" ? 401
                : context.Request.Headers["Confluent-Accept-Unknown-Properties"] != "true" ? 400
                : answer is null ? 404
                : 200;
            return context.Response.WriteAsync(Quoted(answer ?? "{}"));
        });
        await app.StartAsync();
        return app;
    }
}
