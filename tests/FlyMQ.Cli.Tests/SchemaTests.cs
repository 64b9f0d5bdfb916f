using System.Text;
using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RegistryClient;

namespace FlyMQ.Cli.Tests;

/// <summary><c>flymq-cli schemas</c>. The registry's own port shows what each command has done.</summary>
[Collection(nameof(SharedBroker))]
public sealed class SchemaTests(SharedBroker broker) : IDisposable
{
    private const string Note =
        "{'type':'record','name':'R','fields':[{'name':'a','type':'int','default':0},{'name':'note','type':'string'}]}";

    private readonly RegistryClient _registry = new(broker.RegistryUrl);

    public void Dispose() => _registry.Dispose();

    [Fact]
    public async Task A_schema_is_checked_registered_shown_and_compared()
    {
        await broker.RunAsync("schemas register evolving - --dry-run", Quoted(RecordOf("R", "a")));
        Assert.Equal("40401", await _registry.AskAsync("GET /subjects/evolving/versions"));
        await broker.RunAsync("schemas register evolving -", Quoted(RecordOf("R", "a")));

        const string reason = "cannot read version 1: READER_FIELD_MISSING_DEFAULT_VALUE at /note";
        var check = await broker.TryAsync("schemas check evolving -", Quoted(Note));
        Assert.Equal(1, check.Code);
        Assert.Equal([Quoted("+ {'name': 'note', 'type': 'string'}")], check.Rows.Where(row => row[0] is '+' or '-'));
        Assert.Contains(reason, check.Rows[^1], StringComparison.Ordinal);
        (await broker.TryAsync("schemas register evolving -", Quoted(Note))).FailedWith(reason);

        await broker.RunAsync("schemas check evolving -", Quoted(RecordOf("R", "b")));
        var id = (await broker.RunAsync("schemas register evolving - -o json", Quoted(RecordOf("R", "b"))))
            .Json.GetProperty("id")
            .GetInt32();
        Assert.Equal(RecordOf("R", "b"), await _registry.AskAsync($"GET /schemas/ids/{id}/schema"));
        Assert.Equal(
            $"evolving AVRO 2 {id} 2 0 BACKWARD READWRITE",
            (await broker.RunAsync("schemas list --filter evolving")).Rows[1]
        );

        var shown = (await broker.RunAsync($"schemas show --id {id}")).Output;
        Assert.Equal(
            [$"The schema is already version 2 of evolving, with the id {id}."],
            (await broker.RunAsync("schemas register evolving -", shown)).Lines
        );
        Assert.Contains(
            "\"name\": \"a\"",
            (await broker.RunAsync("schemas show evolving --version 1")).Output,
            StringComparison.Ordinal
        );

        await broker.RunAsync("schemas alter evolving --compatibility none");
        await broker.RunAsync("schemas register evolving -", Quoted(Note));
        var diff = (await broker.RunAsync("schemas diff evolving --from 1")).Rows;
        Assert.Equal(
            ["Version 3 cannot read what version 1 has written.", "Version 1 can read what version 3 has written."],
            [diff[^3], diff[^1]]
        );
        Assert.StartsWith("READER_FIELD_MISSING_DEFAULT_VALUE at /note", diff[^2], StringComparison.Ordinal);
        Assert.Equal(2, (await broker.RunAsync("schemas diff evolving -o json")).Json.GetProperty("from").GetInt32());
    }

    [Fact]
    public async Task A_version_is_deleted_in_two_steps_after_a_question_and_not_while_it_is_referred_to()
    {
        const string parcel = "syntax = \"proto3\"; import \"a.proto\"; message Parcel { A to = 1; }";
        await broker.RunAsync("schemas register shop/a.proto -", "syntax = \"proto3\"; message A {}");
        (await broker.TryAsync("schemas register parcels -", parcel)).FailedWith(
            "'a.proto' is none of the schema's references"
        );
        await broker.RunAsync("schemas register parcels - --reference a.proto=shop/a.proto", parcel);
        (await broker.TryAsync("schemas check parcels -", parcel)).FailedWith(
            "needs its own --reference. The latest has: a.proto=shop/a.proto:1"
        );
        Assert.Contains(
            "Refers to a.proto=shop/a.proto:1",
            (await broker.RunAsync("schemas show parcels")).Error,
            StringComparison.Ordinal
        );

        (await broker.TryAsync("schemas delete shop/a.proto --yes")).FailedWith("still referenced");
        (await broker.TryAsync("schemas delete parcels")).FailedWith("Add --yes");
        (await broker.TryAsync("schemas delete parcels --permanent --yes")).FailedWith("not deleted first");
        Assert.Equal("[1]", await _registry.AskAsync("GET /subjects/parcels/versions"));

        await broker.RunAsync("schemas delete parcels --version 1", "y\n", atTerminal: true);
        Assert.Equal("[1]", await _registry.AskAsync("GET /subjects/parcels/versions?deletedOnly=true"));
        Assert.Empty((await broker.RunAsync("schemas list --filter parcels")).Rows);
        Assert.Equal(
            "parcels - - - 0 1 BACKWARD READWRITE",
            (await broker.RunAsync("schemas list --filter parcels --deleted")).Rows[1]
        );
        await broker.RunAsync("schemas delete parcels --permanent --yes");
        Assert.Equal("40401", await _registry.AskAsync("GET /subjects/parcels/versions?deleted=true"));
        (await broker.TryAsync("schemas describe parcels")).FailedWith("not found. See: flymq-cli schemas list");
    }

    [Fact]
    public async Task Levels_and_modes_are_set_and_inherited_again()
    {
        await broker.RunAsync("schemas alter tuned --compatibility full-transitive --policy lenient --mode readonly");
        Assert.Equal(
            ["The subject tuned, which has no version yet, would be given mode=READWRITE."],
            (await broker.RunAsync("schemas alter tuned --mode readwrite --dry-run")).Lines
        );
        Assert.Equal(
            "{'compatibilityLevel':'FULL_TRANSITIVE','compatibilityPolicy':'LENIENT'}",
            await _registry.AskAsync("GET /config/tuned")
        );
        Assert.Equal(
            [
                "subject tuned",
                "compatibility FULL_TRANSITIVE",
                "policy LENIENT",
                "normalize false (global)",
                "mode READONLY",
                "validate true (global)",
            ],
            (await broker.RunAsync("schemas describe tuned")).Rows
        );
        (await broker.TryAsync("schemas register tuned -", "\"int\"")).FailedWith("read-only");
        (await broker.TryAsync("schemas alter tuned --compatibility none")).FailedWith("read-only");
        (await broker.TryAsync("schemas alter tuned --compatibility sideways")).FailedWith("Accepted: NONE, BACKWARD");
        (await broker.TryAsync("schemas alter --mode readonly")).FailedWith("either a subject or --global");

        await broker.RunAsync("schemas alter tuned --compatibility default --policy default --mode default");
        Assert.Equal("40408", await _registry.AskAsync("GET /config/tuned"));
        await broker.RunAsync("schemas register tuned -", "\"int\"");
        (await broker.TryAsync("schemas alter tuned --mode import")).FailedWith("force");
        await broker.RunAsync("schemas alter tuned --mode import --force");
        Assert.Equal("{'mode':'IMPORT'}", await _registry.AskAsync("GET /mode/tuned"));
    }

    [Theory]
    [InlineData("utf-8", "\r\n", "Order.AVSC")]
    [InlineData("utf-16", "\r\n", "order.json")]
    [InlineData("utf-16BE", "\r", "order.txt")]
    [InlineData("utf-32", "\n", "order")]
    public async Task A_file_is_read_as_editors_save_it(string encoding, string lineEnd, string name)
    {
        var path = Path.Combine(broker.Folder, name);
        await File.WriteAllTextAsync(
            path,
            Quoted(
                $"{lineEnd}// saved{lineEnd}{{'type': 'enum',{lineEnd}\t'name': 'E', 'doc': 'Größe', 'symbols': ['A']}}{lineEnd}"
            ),
            Encoding.GetEncoding(encoding)
        );

        await broker.RunAsync($"schemas register saved '{path}'");

        Assert.Equal(
            "{'type':'enum','name':'E','doc':'Größe','symbols':['A']}",
            await _registry.AskAsync("GET /subjects/saved/versions/latest/schema")
        );
    }

    [Theory]
    [InlineData("{'type': 'enum',\n'doc': 'Größe'}", "not UTF-8 in line 2")]
    [InlineData("{'type': 'object',\n}", "no JSON in line 2")]
    [InlineData("{'type': 'string'}", "can be Avro or JSON Schema")]
    [InlineData("{'id': 1, 'schema': '{}'}", "The schema is the string in its field")]
    [InlineData("```json\n{}\n```", "begins with Markdown")]
    [InlineData(" \n", "The schema is empty")]
    public async Task A_file_that_cannot_be_read_for_sure_is_refused_with_the_reason(string text, string reason)
    {
        (await broker.TryAsync("schemas register unread -", Encoding.Latin1.GetBytes(Quoted(text)))).FailedWith(reason);

        Assert.Equal("40401", await _registry.AskAsync("GET /subjects/unread/versions"));
    }

    [Fact]
    public async Task A_new_version_keeps_the_format_and_the_rules_of_the_latest()
    {
        await _registry.RegisterAsync(
            "ruled",
            "{'type':'string','maxLength':5}",
            "'schemaType':'JSON','ruleSet':{'domainRules':[{'name':'encrypt'}]}"
        );

        await broker.RunAsync("schemas register ruled -", Quoted("{'type':'string'}"));

        var second = (await _registry.SendAsync("GET /subjects/ruled/versions/2")).Json;
        Assert.Equal(
            ("JSON", "encrypt"),
            ((string?)second["schemaType"], (string?)second["ruleSet"]!["domainRules"]![0]!["name"])
        );
    }

    [Fact]
    public async Task A_schema_stays_text_on_a_terminal()
    {
        await broker.RunAsync("schemas register odd -", Quoted("{'type':'object','title':'\u009B2J\u202E'}"));

        Assert.Contains(
            @"\u009B2J\u202E",
            (await broker.RunAsync("schemas show odd", atTerminal: true)).Output,
            StringComparison.Ordinal
        );
        Assert.Contains(
            @"\u009B2J\u202E",
            (await broker.RunAsync("schemas check odd -", Quoted("{'type':'object'}"))).Output,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_user_has_the_rights_of_the_subjects_topic()
    {
        await broker.RunAsync("users set sam", "sams-secret");
        await broker.RunAsync("acls add --principal sam --operation Write --topic sams");
        await broker.RunAsync("schemas register hidden-value -", Quoted(RecordOf("Hidden")));
        var hiddenId = (await _registry.SendAsync("GET /subjects/hidden-value/versions/1")).Id;
        Task<CliRun> AsSamAsync(string line) =>
            CliRun.OfAsync(
                ["--url", broker.Url, "--user", "sam", "--password", "sams-secret", .. CliRun.Split(line)],
                new MemoryStream("\"int\""u8.ToArray())
            );

        (await AsSamAsync("schemas register sams-value -")).Succeeded();

        Assert.StartsWith(
            "sams-value ",
            Assert.Single((await AsSamAsync("schemas list")).Rows[1..]),
            StringComparison.Ordinal
        );
        (await AsSamAsync("schemas show hidden-value")).FailedWith("the right to Describe the topic hidden");
        (await AsSamAsync($"schemas show --id {hiddenId}")).FailedWith("No subject that you may see");
        (await AsSamAsync("schemas check sams-value - --reference Hidden=hidden-value:1")).FailedWith(
            "lacks the right Describe"
        );
        (await AsSamAsync("schemas delete sams-value --yes")).FailedWith("the right to Delete");
        (await AsSamAsync("schemas alter sams-value --compatibility none")).FailedWith("the right to AlterConfigs");
        Assert.Contains(
            "sam",
            (await broker.RunAsync("audit list --type schema.register --resource Subject:sams-value"))
                .Rows[^1]
                .Split(' ')
        );
    }
}
