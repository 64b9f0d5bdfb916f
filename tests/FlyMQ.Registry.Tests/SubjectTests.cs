using System.Security.Cryptography;
using System.Text;
using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RegistryClient;

namespace FlyMQ.Registry.Tests;

/// <summary>Subjects, versions and ids over the REST API.</summary>
public sealed class SubjectTests(SharedRegistry shared)
{
    private readonly RegistryClient _registry = shared.Client;
    private readonly string _name = SharedRegistry.NewName();

    [Theory]
    [InlineData("{'type':'object'}")]
    [InlineData("message M {}")]
    public async Task A_schema_without_its_type_is_refused_as_Avro_and_told_so(string schema)
    {
        const string hint = "Without \"schemaType\"";

        var (unnamed, named) = (
            await _registry.RegisterAsync(_name, schema),
            await _registry.RegisterAsync(_name, schema, "'schemaType':'AVRO'")
        );

        Assert.Equal((42201, 42201), (unnamed.Code, named.Code));
        Assert.Contains(hint, unnamed.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(hint, named.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_schema_has_one_id_in_all_subjects_and_a_version_in_each()
    {
        var first = await _registry.RegisterAsync($"{_name}-a", RecordOf(_name));
        var second = await _registry.RegisterAsync($"{_name}-a", RecordOf(_name, "x"));
        var elsewhere = await _registry.RegisterAsync(
            $"{_name}-b",
            RecordOf(_name, "x").Replace(",", " ,\n", StringComparison.Ordinal)
        );
        var again = await _registry.RegisterAsync($"{_name}-a", RecordOf(_name));

        Assert.Equal(
            [(first.Id, 1), (second.Id, 2), (second.Id, 1), (first.Id, 1)],
            new[] { first, second, elsewhere, again }.Select(one => (one.Id, one.Version))
        );
        Assert.True(second.Id > first.Id);
        Assert.Equal(
            $"['{_name}-a','{_name}-b']",
            await _registry.AskAsync($"GET /subjects?subjectPrefix={_name}&unknown=1")
        );
        Assert.Equal(
            $"['{_name}-b']",
            await _registry.AskAsync($"GET /schemas/ids/{second.Id}/subjects?offset=1&limit=-1")
        );
        Assert.Equal(
            $"[{{'subject':'{_name}-a','version':2}}]",
            await _registry.AskAsync($"GET /schemas/ids/{second.Id}/versions?limit=1")
        );
        Assert.Equal("[1,2]", await _registry.AskAsync($"GET /contexts/./subjects/:.:{_name}-a/versions/"));
        Assert.Equal(RecordOf(_name), await _registry.AskAsync($"GET /subjects/{_name}-a/versions/1/schema"));
        Assert.Equal(RecordOf(_name), await _registry.AskAsync($"GET /schemas/ids/{first.Id}/schema"));
        Assert.Equal(second.Text, (await _registry.SendAsync($"GET /subjects/{_name}-a/versions/latest")).Text);
        Assert.Equal(second.Text, (await _registry.SendAsync($"GET /subjects/{_name}-a/versions/-1")).Text);
        Assert.Equal(
            first.Text,
            (await _registry.SendAsync($"POST /subjects/{_name}-a?deleted=False", BodyOf(RecordOf(_name)))).Text
        );
        Assert.Equal(40403, (await _registry.SendAsync($"POST /subjects/{_name}-b", BodyOf(RecordOf(_name)))).Code);
        Assert.Equal(
            $"[{second.Text},{elsewhere.Text}]",
            (await _registry.SendAsync($"GET /schemas?subjectPrefix={_name}&latestOnly=true")).Text
        );
    }

    [Fact]
    public async Task The_guid_is_the_MD5_of_text_and_references_and_finds_the_schema()
    {
        await _registry.RegisterAsync(_name, RecordOf(_name));
        var schema = await _registry.RegisterAsync(
            $"{_name}-user",
            $"['{_name}']",
            $"'references':[{{'name':'n','subject':'{_name}','version':-1}}]"
        );

        var guid = new Guid(
            MD5.HashData([.. Encoding.UTF8.GetBytes($"[\"{_name}\"]n{_name}"), 0, 0, 0, 1]),
            bigEndian: true
        );
        Assert.Equal(
            $"{{'id':{schema.Id},'guid':'{guid}','schemaType':'AVRO','references':[{{'name':'n','subject':'{_name}','version':1}}],'schema':'[\\'{_name}\\']'}}",
            await _registry.AskAsync($"GET /schemas/guids/{guid}")
        );
    }

    [Fact]
    public async Task One_text_in_two_formats_has_two_ids_and_two_guids()
    {
        var text = $"{{'type':'string','x':'{_name}'}}";
        RegistryReply[] both =
        [
            await _registry.RegisterAsync($"{_name}-a", text),
            await _registry.RegisterAsync($"{_name}-j", text, "'schemaType':'JSON'"),
        ];

        foreach (var (schema, type) in both.Zip(["AVRO", "JSON"]))
        {
            Assert.Equal(
                type,
                (string?)(await _registry.SendAsync($"GET /schemas/guids/{schema.Json["guid"]}")).Json["schemaType"]
            );
        }
    }

    [Fact]
    public async Task Metadata_and_rules_are_kept_and_make_another_schema()
    {
        var plain = await _registry.RegisterAsync(_name, RecordOf(_name), "'metadata':{'tags':{}},'ruleSet':null");
        var marked = await _registry.RegisterAsync(
            _name,
            RecordOf(_name),
            "'metadata':{'properties':{'v':'1','owner':'a'}},'ruleSet':{'domainRules':[{'name':'r'}]}"
        );
        await _registry.RegisterAsync(_name, RecordOf(_name), "'metadata':{'properties':{'v':'2','owner':'a'}}");

        Assert.Equal(plain.Id, (await _registry.RegisterAsync(_name, RecordOf(_name))).Id);
        Assert.Contains(
            "'metadata':{'properties':{'owner':'a','v':'1'}},'ruleSet':{'domainRules':[{'kind':'TRANSFORM','mode':'WRITEREAD','name':'r'}]}",
            marked.Short,
            StringComparison.Ordinal
        );
        Assert.Equal(
            marked.Text,
            (await _registry.SendAsync($"GET /subjects/{_name}/metadata?key=v&value=1&key=owner&value=a")).Text
        );
        Assert.Equal("40403", await _registry.AskAsync($"GET /subjects/{_name}/metadata?key=v&value=3"));
    }

    [Fact]
    public async Task Normalising_finds_a_schema_whose_keys_have_another_order_and_stores_a_new_one_sorted()
    {
        var (one, other) = ($"{{'type':'string','title':'{_name}'}}", $"{{'title':'{_name}','type':'string'}}");
        var first = await _registry.RegisterAsync(_name, one, "'schemaType':'JSON'");

        Assert.Equal(
            first.Id,
            (
                await _registry.SendAsync(
                    $"POST /subjects/{_name}/versions?normalize=True",
                    BodyOf(other, "'schemaType':'JSON'")
                )
            ).Id
        );
        Assert.Equal("{'normalize':true}", await _registry.AskAsync($"PUT /config/{_name}-n", "{'normalize':true}"));
        Assert.Equal(Quoted(other), (await _registry.RegisterAsync($"{_name}-n", one, "'schemaType':'JSON'")).Schema);
    }

    [Fact]
    public async Task A_level_decides_what_may_follow_and_a_check_tells_why_not()
    {
        var required = $"{{'type':'record','name':'{_name}','fields':[{{'name':'a','type':'int'}}]}}";
        Assert.Equal(
            "{'is_compatible':true}",
            (await _registry.SendAsync($"POST /compatibility/subjects/{_name}/versions/latest", BodyOf(required))).Short
        );
        await _registry.RegisterAsync(_name, RecordOf(_name));
        await _registry.RegisterAsync(_name, RecordOf(_name, "a"));

        Assert.Equal("40408", await _registry.AskAsync($"GET /config/{_name}"));
        Assert.Equal(
            "{'compatibilityLevel':'BACKWARD'}",
            await _registry.AskAsync($"GET /config/{_name}?defaultToGlobal=true")
        );
        Assert.Equal(
            "{'is_compatible':true}",
            (await _registry.SendAsync($"POST /compatibility/subjects/{_name}/versions", BodyOf(required))).Short
        );
        Assert.Equal(
            "{'is_compatible':false,'messages':['The new schema cannot read version 1: READER_FIELD_MISSING_DEFAULT_VALUE at /a: the writer lacks the field 'a', and the reader has no default for it']}",
            (
                await _registry.SendAsync(
                    $"POST /compatibility/subjects/{_name}/versions/1?verbose=true",
                    BodyOf(required)
                )
            ).Short
        );
        Assert.Equal(
            "{'compatibility':'BACKWARD_TRANSITIVE'}",
            await _registry.AskAsync($"PUT /config/{_name}", "{'compatibility':'backward_transitive'}")
        );
        var refusal = await _registry.RegisterAsync(_name, required);
        Assert.Equal(40901, refusal.Code);
        Assert.Contains(
            "cannot read version 1: READER_FIELD_MISSING_DEFAULT_VALUE at /a",
            refusal.Message,
            StringComparison.Ordinal
        );
        Assert.Equal(
            "{'compatibilityLevel':'BACKWARD_TRANSITIVE'}",
            await _registry.AskAsync($"DELETE /config/{_name}")
        );
        Assert.Equal(3, (await _registry.RegisterAsync(_name, required)).Version);
    }

    [Fact]
    public async Task A_lenient_subject_lets_an_open_object_gain_a_property()
    {
        var gained =
            $"{{'title':'{_name}','patternProperties':{{'^x':{{'type':'null'}}}},'properties':{{'a':{{'type':'string'}}}}}}";
        await _registry.RegisterAsync(
            _name,
            $"{{'title':'{_name}','patternProperties':{{'^x':{{'type':'null'}}}}}}",
            "'schemaType':'JSON'"
        );

        Assert.Contains(
            "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL at /a",
            (await _registry.RegisterAsync(_name, gained, "'schemaType':'JSON'")).Message,
            StringComparison.Ordinal
        );
        await _registry.AskAsync($"PUT /config/{_name}", "{'compatibilityPolicy':'LENIENT'}");
        Assert.Equal(2, (await _registry.RegisterAsync(_name, gained, "'schemaType':'JSON'")).Version);
    }

    [Fact]
    public async Task A_version_is_deleted_in_two_steps_and_its_id_is_never_given_again()
    {
        var path = $"/subjects/{_name}/versions";
        await _registry.RegisterAsync(_name, RecordOf(_name));
        var id = (await _registry.RegisterAsync(_name, RecordOf(_name, "a"))).Id;

        Assert.Equal("40407", await _registry.AskAsync($"DELETE {path}/2?permanent=true"));
        Assert.Equal("2", await _registry.AskAsync($"DELETE {path}/latest"));
        Assert.Equal("40406", await _registry.AskAsync($"DELETE {path}/2"));
        Assert.Equal(
            "[1] [1,2] 40402",
            $"{await _registry.AskAsync($"GET {path}")} {await _registry.AskAsync($"GET {path}?deleted=true")} {await _registry.AskAsync($"GET {path}/2")}"
        );
        Assert.True((bool?)(await _registry.SendAsync($"GET {path}/2?deleted=true")).Json["deleted"]);
        Assert.Equal(RecordOf(_name, "a"), await _registry.AskAsync($"GET /schemas/ids/{id}/schema"));
        Assert.Equal(
            (id, 3),
            await _registry.RegisterAsync(_name, RecordOf(_name, "a")) is var back ? (back.Id, back.Version) : default
        );

        Assert.Equal("40405", await _registry.AskAsync($"DELETE /subjects/{_name}?permanent=true"));
        Assert.Equal("[1,3]", await _registry.AskAsync($"DELETE /subjects/{_name}"));
        Assert.Equal(
            "40404 40401",
            $"{await _registry.AskAsync($"DELETE /subjects/{_name}")} {await _registry.AskAsync($"GET {path}")}"
        );
        Assert.Equal(
            $"[] ['{_name}']",
            $"{await _registry.AskAsync($"GET /subjects?subjectPrefix={_name}")} {await _registry.AskAsync($"GET /subjects?subjectPrefix={_name}&deleted=true")}"
        );
        Assert.Equal("[1,2,3]", await _registry.AskAsync($"DELETE /subjects/{_name}?permanent=true"));
        Assert.Equal("40403", await _registry.AskAsync($"GET /schemas/ids/{id}"));
        var anew = await _registry.RegisterAsync(_name, RecordOf(_name, "a"));
        Assert.True(anew.Id > id && anew.Version == 1, anew.Text);
    }

    [Fact]
    public async Task A_version_stays_while_a_schema_refers_to_it()
    {
        var (target, reference) = (
            $"/subjects/{_name}%2Fa.avsc",
            $"'references':[{{'name':'n','subject':'{_name}/a.avsc','version':1}}]"
        );
        Assert.Contains(
            "which does not exist",
            (await _registry.RegisterAsync(_name, $"['{_name}']", reference)).Message,
            StringComparison.Ordinal
        );
        await _registry.SendAsync($"POST {target}/versions", BodyOf(RecordOf(_name)));
        var id = (await _registry.RegisterAsync(_name, $"['{_name}']", reference)).Id;

        Assert.Equal($"[{id}]", await _registry.AskAsync($"GET {target}/versions/1/referencedby"));
        Assert.Equal(
            "42206 42206",
            $"{await _registry.AskAsync($"DELETE {target}")} {await _registry.AskAsync($"DELETE {target}/versions/1")}"
        );
        await _registry.AskAsync($"DELETE /subjects/{_name}");
        Assert.Equal(
            "[1] 42206",
            $"{await _registry.AskAsync($"DELETE {target}")} {await _registry.AskAsync($"DELETE {target}?permanent=true")}"
        );
        Assert.Equal(42201, (await _registry.RegisterAsync($"{_name}-late", $"['null','{_name}']", reference)).Code);
        await _registry.AskAsync($"DELETE /subjects/{_name}?permanent=true");
        Assert.Equal("[1]", await _registry.AskAsync($"DELETE {target}?permanent=true"));
    }

    [Fact]
    public async Task A_read_only_subject_answers_producers_and_takes_no_change()
    {
        var id = (await _registry.RegisterAsync(_name, RecordOf(_name))).Id;
        Assert.Equal("40409", await _registry.AskAsync($"GET /mode/{_name}"));
        Assert.Equal("{'mode':'READONLY'}", await _registry.AskAsync($"PUT /mode/{_name}", "{'mode':'READONLY'}"));

        Assert.Equal(id, (await _registry.RegisterAsync(_name, RecordOf(_name))).Id);
        Assert.Equal(42205, (await _registry.RegisterAsync(_name, RecordOf(_name, "a"))).Code);
        Assert.Equal("42205", await _registry.AskAsync($"DELETE /subjects/{_name}"));
        Assert.Equal("42205", await _registry.AskAsync($"PUT /config/{_name}", "{'compatibility':'NONE'}"));
        Assert.Equal("{'mode':'READONLY'}", await _registry.AskAsync($"DELETE /mode/{_name}"));
        Assert.Equal(2, (await _registry.RegisterAsync(_name, RecordOf(_name, "a"))).Version);
    }

    [Fact]
    public async Task Writers_that_race_get_one_id_for_each_schema_and_one_version_each()
    {
        var replies = await Task.WhenAll(
            Enumerable.Range(0, 40).Select(i => _registry.RegisterAsync(_name, RecordOf(_name, $"f{i % 10}")))
        );

        var distinct = replies.Select(reply => (reply.Schema, reply.Id, reply.Version)).Distinct().ToList();
        Assert.Equal(Enumerable.Range(1, 10), distinct.Select(one => one.Version).Order());
        Assert.Equal(10, distinct.DistinctBy(one => one.Id).Count());
    }

    [Fact]
    public async Task Large_schemas_come_back_whole_alone_and_in_a_list()
    {
        string[] texts =
        [
            .. Enumerable.Range(0, 6).Select(i => $"{{'type':'int','doc':'{new string('é', 100_000)}{i}'}}"),
        ];

        var replies = await Task.WhenAll(texts.Select((text, i) => _registry.RegisterAsync($"{_name}-{i}", text)));

        Assert.Equal(texts.Select(Quoted), replies.Select(reply => reply.Schema));
        Assert.Equal(
            texts.Select(Quoted),
            (await _registry.SendAsync($"GET /schemas?subjectPrefix={_name}"))
                .Json.AsArray()
                .Select(one => (string?)one!["schema"])
        );
    }

    [Theory]
    [InlineData("GET /", null, "{}")]
    [InlineData("GET /schemas/types", null, "['JSON','PROTOBUF','AVRO']")]
    [InlineData("GET /contexts", null, "['.']")]
    [InlineData("GET /associations/resources/-/orders", null, "404")]
    [InlineData("PUT /subjects", "{}", "405")]
    [InlineData("GET /schemas/ids/99999999999", null, "40403")]
    [InlineData("GET /schemas/guids/x", null, "40403")]
    [InlineData("GET /subjects?limit=many", null, "400")]
    [InlineData("GET /subjects/none/versions/1", null, "40401")]
    [InlineData("GET /subjects/none/versions/0", null, "42202")]
    [InlineData("DELETE /subjects/none", null, "40401")]
    [InlineData("DELETE /config/none", null, "40401")]
    [InlineData("POST /subjects/none", "{'schema':'{}'}", "40401")]
    [InlineData("POST /compatibility/subjects/none/versions/3", "{'schema':'{}'}", "40402")]
    [InlineData("GET /subjects/:.other:a/versions", null, "42208")]
    [InlineData("GET /contexts/.other/subjects", null, "42208")]
    [InlineData("GET /subjects/a%0Ab/versions", null, "42208")]
    [InlineData("POST /subjects/none/versions", "[]", "400")]
    [InlineData("POST /subjects/none/versions", "{}", "42201")]
    [InlineData("POST /subjects/none/versions", "{'schema':{'type':'int'}}", "42201")]
    [InlineData("POST /subjects/none/versions", "{'schema':'{'}", "42201")]
    [InlineData("POST /subjects/none/versions", "{'schema':'{}','schemaType':'XML'}", "42201")]
    [InlineData("POST /subjects/none/versions", "{'schema':'{}','schemaType':'JSON','references':[{}]}", "42201")]
    [InlineData("POST /subjects/none/versions", "{'schema':'{}','schemaType':'JSON','version':2}", "42201")]
    [InlineData("POST /subjects/none/versions", "{'schema':'{}','schemaType':'JSON','id':7}", "42205")]
    [InlineData("PUT /config/none", "{'compatibility':'SIDEWAYS'}", "42203")]
    [InlineData("PUT /config/none", "{'alias':'other'}", "42205")]
    [InlineData("PUT /mode/none", "{'mode':'WRITEONLY'}", "42204")]
    public async Task A_request_gets_the_answer_that_clients_know(string line, string? body, string answer) =>
        Assert.Equal(answer, await _registry.AskAsync(line, body));

    [Theory]
    [InlineData(1 << 20)]
    [InlineData(3 << 20)]
    public async Task A_schema_that_is_too_large_is_refused_with_the_limit(int bytes)
    {
        var refusal = await _registry.RegisterAsync(_name, $"{{'type':'int','doc':'{new string('x', bytes)}'}}");

        Assert.Equal(42209, refusal.Code);
        Assert.Contains("1048576", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Origin", "https://example.org", "application/json", 40301)]
    [InlineData("Host", "rebound.example.org", "application/json", 40301)]
    [InlineData("Host", "localhost:1", "text/plain", 415)]
    [InlineData("Host", "localhost:1", "application/json", 0)]
    public async Task A_web_page_cannot_write(string header, string value, string mediaType, int code)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/subjects/{_name}/versions");
        request.Headers.Add(header, value);
        request.Content = new StringContent(BodyOf("'int'").ToJsonString(), Encoding.UTF8, mediaType);

        Assert.Equal(code, (await _registry.SendAsync(request)).Code);
        Assert.Equal(code == 0 ? "[1]" : "40401", await _registry.AskAsync($"GET /subjects/{_name}/versions"));
    }
}
