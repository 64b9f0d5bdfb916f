using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RegistryClient;

namespace FlyMQ.Registry.Tests;

/// <summary>Which version a request finds, and what a new version takes from the latest.</summary>
public sealed class LookUpTests(SharedRegistry shared)
{
    private const string Masking = "'ruleSet':{'domainRules':[{'name':'mask','tags':['PAN','PII']}]}",
        Stored =
            "'ruleSet':{'domainRules':[{'kind':'TRANSFORM','mode':'WRITEREAD','name':'mask','tags':['PAN','PII']}]}",
        Owner = "'metadata':{'properties':{'owner':'shop'}}",
        Json = "'schemaType':'JSON'",
        Protobuf = "'schemaType':'PROTOBUF'";

    private readonly RegistryClient _registry = shared.Client;
    private readonly string _name = SharedRegistry.NewName();

    [Fact]
    public async Task A_producer_that_brings_no_rules_neither_removes_them_nor_adds_a_version()
    {
        var ruled = await RegisterAsync(RecordOf(_name), $"{Owner},{Masking}");

        Assert.Equal(ruled.Text, (await RegisterAsync(RecordOf(_name))).Text);
        Assert.Equal(ruled.Text, (await RegisterAsync(RecordOf(_name), "'metadata':null,'ruleSet':null")).Text);
        Assert.Equal(ruled.Text, (await LookUpAsync(RecordOf(_name))).Text);
        Assert.Equal(ruled.Text, (await LookUpAsync(RecordOf(_name), Owner)).Text);
        Assert.Equal("[1]", await _registry.AskAsync($"GET /subjects/{_name}/versions"));
    }

    [Fact]
    public async Task A_new_version_gets_what_it_does_not_bring_and_an_empty_object_removes_it()
    {
        await RegisterAsync(RecordOf(_name), $"{Owner},{Masking}");

        var second = await RegisterAsync(RecordOf(_name, "a"));
        var third = await RegisterAsync(RecordOf(_name, "a"), "'ruleSet':{}");

        Assert.Contains($"{Owner},{Stored},'schema'", second.Short, StringComparison.Ordinal);
        Assert.Contains($"{Owner},'schema'", third.Short, StringComparison.Ordinal);
        Assert.Equal((2, 3), (second.Version, third.Version));
    }

    [Fact]
    public async Task An_import_gets_nothing_from_the_latest()
    {
        await RegisterAsync(RecordOf(_name), Masking);
        var id = (await _registry.RegisterAsync($"{_name}-other", RecordOf(_name, "a"))).Id;
        await _registry.AskAsync($"PUT /mode/{_name}?force=true", "{'mode':'IMPORT'}");

        Assert.Null((await RegisterAsync(RecordOf(_name, "a"), $"'id':{id}")).Json["ruleSet"]);
    }

    [Fact]
    public async Task The_number_in_inherited_metadata_is_that_of_the_new_version()
    {
        await RegisterAsync(RecordOf(_name), "'metadata':{'properties':{'confluent:version':'1'}}");

        var second = await RegisterAsync(RecordOf(_name, "a"));

        Assert.Equal("2", (string?)second.Json["metadata"]!["properties"]!["confluent:version"]);
        Assert.Equal(1, (await RegisterAsync(RecordOf(_name))).Version);
        Assert.Equal(2, (await RegisterAsync(RecordOf(_name, "a"))).Version);
        Assert.Equal(
            3,
            (await RegisterAsync(RecordOf(_name, "a"), "'metadata':{'properties':{'confluent:version':'3'}}")).Version
        );
    }

    [Theory]
    [InlineData("'tags':['PII','PAN'],'doc':null,'params':{},'disabled':false,'name':'mask'", 1)]
    [InlineData("'name':'mask','tags':['PAN','PII'],'kind':'TRANSFORM','mode':'WRITEREAD'", 1)]
    [InlineData("'name':'mask','tags':['PAN','PII'],'disabled':true", 2)]
    [InlineData("'name':'mask','tags':['PAN','PII'],'mode':'READ'", 2)]
    [InlineData("'name':'mask','tags':['PAN']", 2)]
    public async Task A_rule_is_known_by_what_it_does(string rule, int version)
    {
        await RegisterAsync(RecordOf(_name), Masking);

        Assert.Equal(
            version,
            (await RegisterAsync(RecordOf(_name), $"'ruleSet':{{'domainRules':[{{{rule}}}]}}")).Version
        );
    }

    [Fact]
    public async Task An_Avro_schema_is_found_with_its_references_written_out()
    {
        const string address =
            "{'type':'record','name':'Address','namespace':'shop','fields':[{'name':'city','type':'string'}]}";
        static string Parcel(string to) =>
            $"{{'type':'record','name':'Parcel','namespace':'shop','fields':[{{'name':'to','type':{to}}},{{'name':'from','type':'Address'}}]}}";
        string ReferenceTo(string subject) =>
            $"'references':[{{'name':'shop.Address','subject':'{_name}-{subject}','version':1}}]";
        await _registry.RegisterAsync($"{_name}-a", address);
        await _registry.RegisterAsync($"{_name}-b", address);
        var referring = await RegisterAsync(Parcel("'shop.Address'"), $"{ReferenceTo("a")},{Masking}");

        Assert.Equal(referring.Text, (await LookUpAsync(Parcel(address))).Text);
        Assert.Equal(referring.Text, (await RegisterAsync(Parcel(address))).Text);
        Assert.Equal(40403, (await LookUpAsync(Parcel(address.Replace("string", "bytes")))).Code);
        // Whoever moves a reference wants to be rid of its old subject.
        Assert.Equal(2, (await RegisterAsync(Parcel("'shop.Address'"), ReferenceTo("b"))).Version);
    }

    [Theory]
    [InlineData("{'type':'int','a':1,'b':{'c':2,'d':3}}", "{'b':{'d':3,'c':2},'a':1,'type':'int'}", "", true)]
    [InlineData("{'type':'int','a':1}", "{'type':'int','a':2}", "", false)]
    [InlineData(
        "{'type':'bytes','logicalType':'decimal','precision':4}",
        "{'type':'bytes','scale':0,'precision':4,'logicalType':'decimal'}",
        "",
        true
    )]
    [InlineData(
        "{'type':'record','name':'R','doc':'','fields':[{'name':'a','doc':'','type':'double','default':1.0}]}",
        "{'type':'record','name':'R','fields':[{'name':'a','type':'double','default':1}]}",
        "",
        true
    )]
    [InlineData(
        "{'type':'record','name':'R','fields':[{'name':'a','type':'long','default':9007199254740993}]}",
        "{'type':'record','name':'R','fields':[{'name':'a','type':'long','default':9007199254740992}]}",
        "",
        false
    )]
    [InlineData("{'type':'fixed','name':'F','size':1,'doc':'a'}", "{'type':'fixed','name':'F','size':1}", "", false)]
    [InlineData("{'type':'number','minimum':10.0}", "{'minimum':10,'type':'number'}", Json, true)]
    [InlineData("{'type':'number','minimum':10}", "{'type':'number','minimum':1}", Json, false)]
    [InlineData(
        "message M { oneof o { int32 a = 1; } optional int32 b = 2; }",
        "message M { optional int32 b = 2; oneof o { int32 a = 1; } }",
        Protobuf,
        true
    )]
    [InlineData("message A {} message B {}", "message B {} message A {}", Protobuf, false)]
    public async Task Another_spelling_finds_the_version_and_another_meaning_does_not(
        string stored,
        string sent,
        string more,
        bool isFound
    )
    {
        var first = await RegisterAsync(stored, more);

        Assert.Equal(isFound ? first.Short : "40403", (await LookUpAsync(sent, more)).Short);
    }

    [Fact]
    public async Task Versions_that_differ_only_in_spelling_keep_their_own_ids()
    {
        var (one, other) = ($"{{'type':'int','a':1,'{_name}':2}}", $"{{'type':'int','{_name}':2,'a':1}}");
        var first = await RegisterAsync(one);
        var id = (await _registry.RegisterAsync($"{_name}-other", other)).Id;
        await _registry.AskAsync($"PUT /mode/{_name}?force=true", "{'mode':'IMPORT'}");
        await RegisterAsync(other, $"'id':{id}");
        await _registry.AskAsync($"DELETE /mode/{_name}");

        Assert.Equal((first.Id, id), ((await RegisterAsync(one)).Id, (await RegisterAsync(other)).Id));
    }

    [Fact]
    public async Task A_built_in_import_need_not_be_named_to_find_a_version_that_names_it()
    {
        const string user = "import 'google/protobuf/empty.proto'; message M { optional google.protobuf.Empty e = 1; }";
        await _registry.RegisterAsync($"{_name}-e", "package google.protobuf; message Empty {}", Protobuf);
        var naming = await RegisterAsync(
            user,
            $"{Protobuf},'references':[{{'name':'google/protobuf/empty.proto','subject':'{_name}-e','version':1}}]"
        );

        Assert.Equal(naming.Text, (await LookUpAsync(user, Protobuf)).Text);
    }

    [Fact]
    public async Task Java_counts_the_blocks_of_the_answer_as_its_writer_has()
    {
        const string nested = "message Refunded {} message Paid {}";
        const string folded = $"syntax = 'proto3'; message E {{ map<string, string> tags = 1; {nested} }}",
            generated =
                "syntax = 'proto3'; message E { repeated TagsEntry tags = 1; "
                + $"message TagsEntry {{ option map_entry = true; string key = 1; string value = 2; }} {nested} }}";
        static string Blocks(RegistryReply reply) =>
            $"{reply.Version}: {string.Join(' ', reply.Schema.Split("message ").Skip(2).Select(block => block.Split(' ')[0]))}";
        Task<RegistryReply> NormalizedAsync(string path) =>
            _registry.SendAsync($"POST /subjects/{_name}{path}?normalize=true", BodyOf(generated, Protobuf));

        Assert.Equal("1: TagsEntry Refunded Paid", Blocks(await RegisterAsync(generated, Protobuf)));
        Assert.Equal("1: TagsEntry Refunded Paid", Blocks(await RegisterAsync(folded, Protobuf)));
        Assert.Equal(40403, (await NormalizedAsync("")).Code);
        Assert.Equal("2: Refunded Paid", Blocks(await NormalizedAsync("/versions")));
        Assert.Equal("1: TagsEntry Refunded Paid", Blocks(await LookUpAsync(generated, Protobuf)));

        await _registry.AskAsync($"DELETE /subjects/{_name}/versions/1");
        Assert.Equal("2: Refunded Paid", Blocks(await LookUpAsync(generated, Protobuf)));
        Assert.Equal("3: TagsEntry Refunded Paid", Blocks(await RegisterAsync(generated, Protobuf)));
    }

    [Fact]
    public async Task Without_the_validation_of_new_schemas_a_name_may_have_a_hyphen()
    {
        var hyphen = RecordOf($"shop.order-service.{_name}");
        Assert.Equal(42201, (await RegisterAsync(hyphen)).Code);

        Assert.Equal(
            "{'validateNewSchemas':false}",
            await _registry.AskAsync($"PUT /config/{_name}", "{'validateNewSchemas':false}")
        );

        Assert.Equal(
            "{'is_compatible':true}",
            (await _registry.SendAsync($"POST /compatibility/subjects/{_name}/versions", BodyOf(hyphen))).Short
        );
        Assert.Equal(1, (await RegisterAsync(hyphen)).Version);
        Assert.Equal(
            "{'compatibilityLevel':'BACKWARD','validateNewSchemas':false}",
            await _registry.AskAsync($"GET /config/{_name}")
        );
    }

    [Theory]
    [InlineData("'validateFields':true", "42205")]
    [InlineData("'aliasForDeks':'other'", "42205")]
    [InlineData("'compatability':'FULL'", "42205")]
    [InlineData("'validateFields':false,'alias':'','defaultRuleSet':null", "{'compatibility':'NONE'}")]
    public async Task A_setting_that_would_not_work_is_refused(string setting, string answer) =>
        Assert.Equal(answer, await _registry.AskAsync($"PUT /config/{_name}", $"{{'compatibility':'NONE',{setting}}}"));

    [Theory]
    [InlineData("'schemaTagsToAdd':[{'tags':['PII']}]", 42205)]
    [InlineData("'propagateSchemaTags':true", 42205)]
    [InlineData("'schemaTagsToRemove':[],'propagateSchemaTags':false", 0)]
    public async Task Tags_that_would_be_lost_are_refused(string more, int code) =>
        Assert.Equal(code, (await RegisterAsync(RecordOf(_name), more)).Code);

    private Task<RegistryReply> RegisterAsync(string schema, string more = "") =>
        _registry.RegisterAsync(_name, schema, more);

    private Task<RegistryReply> LookUpAsync(string schema, string more = "") =>
        _registry.SendAsync($"POST /subjects/{_name}", BodyOf(schema, more));
}
