using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using FlyMQ.TestKit.Clients;
using static FlyMQ.TestKit.Clients.RegistryClient;

namespace FlyMQ.Cli.Tests;

/// <summary>A rule of a schema that looks as if it masks either does so, or the user is told.</summary>
[Collection(nameof(SharedBroker))]
public sealed class RuleTests(SharedBroker broker) : IDisposable
{
    private const string Card = "{'type':'record','name':'Card','fields':[{'name':'n','type':'string'}]}",
        Masking = "{'domainRules':[{'kind':'TRANSFORM','mode':'WRITE','name':'mask','type':'CEL_FIELD'}]}",
        Number = """{"n":"4111111111111111"}""";

    private readonly RegistryClient _registry = new(broker.RegistryUrl);
    private readonly string _topic = $"cards-{Guid.NewGuid():N}";

    private string Subject => $"{_topic}-value";

    public void Dispose() => _registry.Dispose();

    [Theory]
    [InlineData(Masking)]
    [InlineData("{'domainRules':[{'name':'show','mode':'READ'}],'encodingRules':[{'name':'mask'}]}")]
    public async Task A_schema_with_a_rule_for_writing_encodes_only_if_that_is_ignored(string rules)
    {
        await broker.CreateAsync(_topic);
        await RegisterAsync($"'ruleSet':{rules}");

        foreach (var options in new[] { "--encode", "--encode --dry-run", $"--key a --key-subject {Subject}" })
        {
            (await broker.TryAsync($"produce {_topic} {options}", Number)).FailedWith("the rule 'mask' of version 1");
        }

        JsonObject body = new() { ["records"] = new JsonArray(new JsonObject { ["value"] = Number }) };
        var refusal = await PostAsync($"topics/{_topic}/records?value_subject={Subject}", body);
        Assert.Contains("ignore_rules=true", (string?)refusal["detail"], StringComparison.Ordinal);
        Assert.Empty(broker.Read(_topic));

        await broker.RunAsync($"produce {_topic} --encode --ignore-rules", Number);
        Assert.Equal([Number], (await broker.RunAsync($"consume {_topic} --decode")).Lines);
    }

    [Theory]
    [InlineData("{'domainRules':[{'name':'a','mode':'READ'},{'name':'b','mode':'WRITE','disabled':true}]}")]
    [InlineData("{'migrationRules':[{'name':'a','mode':'UPGRADE'}]}")]
    [InlineData("{'domainRules':[{'name':'a','mode':'WRITE'}],'enableAt':'NONE'}")]
    public async Task Rules_that_no_writer_runs_do_not_hinder(string rules)
    {
        await broker.CreateAsync(_topic);
        await RegisterAsync($"'ruleSet':{rules}");

        await broker.RunAsync($"produce {_topic} --encode", Number);

        Assert.Equal([Number], (await broker.RunAsync($"consume {_topic} --decode")).Lines);
    }

    [Theory]
    [InlineData($"'ruleset':{Masking}", "'ruleset' is not known")]
    [InlineData($"'rulSet':{Masking}", "'rulSet' is not known")]
    [InlineData("'domainRules':[{'name':'a'}]", "'domainRules' is not known")]
    [InlineData("'metaData':{'tags':{'Card.n':['PII']}}", "Did you mean \"metadata\"?")]
    [InlineData("'metadata':{'tag':{'Card.n':['PII']}}", "'tag' of metadata is not known")]
    [InlineData("'metadata':{'tags':{'Card.n':'PII'}}", "metadata.tags['Card.n'] has to be a list")]
    [InlineData("'ruleSet':{'domainRule':[{'name':'a'}]}", "'domainRule' of ruleSet is not known")]
    [InlineData("'ruleSet':{'domainRules':'x'}", "ruleSet.domainRules has to be a list")]
    [InlineData("'ruleSet':{'domainRules':[null]}", "ruleSet.domainRules[0] has to be an object")]
    [InlineData("'ruleSet':{'domainRules':[{'type':'CEL'}]}", "[0].name has to be a string")]
    [InlineData("'ruleSet':{'domainRules':[{'name':'a','kind':'TRANSFROM'}]}", "[0].kind has to be one of")]
    [InlineData("'ruleSet':{'domainRules':[{'name':'a','mode':'WRTE'}]}", "[0].mode has to be one of")]
    [InlineData("'ruleSet':{'migrationRules':[{'name':'a','mode':'WRITE'}]}", "one of UPGRADE")]
    [InlineData("'ruleSet':{'domainRules':[{'name':'a','tag':['PII']}]}", "'tag' of ruleSet.domainRules[0]")]
    [InlineData("'ruleSet':{'domainRules':[{'name':'a','disabled':'false'}]}", "has to be true or false")]
    [InlineData("'ruleSet':{'enableAt':'client'}", "ruleSet.enableAt has to be one of")]
    public async Task A_mistyped_rule_is_refused_with_its_field(string fields, string reason)
    {
        await RegisterAsync("");

        var reply = await RegisterAsync(fields);

        Assert.Equal(422, reply.Status);
        Assert.Contains(reason, reply.Message, StringComparison.Ordinal);
        Assert.Equal("[1]", await _registry.AskAsync($"GET /subjects/{Subject}/versions"));
    }

    [Fact]
    public async Task An_imported_version_keeps_unknown_fields_and_is_found_and_inherited_from()
    {
        const string Rules = "'ruleSet':{'domainRules':[{'later':1,'name':'a'}]}";
        await _registry.AskAsync($"PUT /mode/{Subject}", "{'mode':'IMPORT'}");
        var imported = await RegisterAsync($"'id':880088,{Rules}");
        await _registry.AskAsync($"PUT /mode/{Subject}", "{'mode':'READWRITE'}");

        Assert.Contains(Rules, imported.Short, StringComparison.Ordinal);
        Assert.Equal(imported.Text, (await RegisterAsync(Rules)).Text);
        var next = await _registry.RegisterAsync(Subject, RecordOf("Card"));
        Assert.Contains(Rules, next.Short, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_operator_switches_a_rule_off_and_on_again()
    {
        Assert.Equal((1, true), await SetRulesAsync("{}"));
        Assert.Equal((2, true), await SetRulesAsync(Masking));
        Assert.Equal((3, true), await SetRulesAsync("{}"));
        Assert.Null(await LatestRulesAsync());
        Assert.Equal((4, true), await SetRulesAsync(Masking));
        Assert.Equal((4, false), await SetRulesAsync(Masking));
        Assert.Equal(Quoted(Masking), await LatestRulesAsync());

        await _registry.RegisterAsync(Subject, RecordOf("Card"));
        var told = await PostAsync($"subjects/{Subject}/versions", BodyWith("{}"));
        Assert.Contains("The latest, version 5,", (string?)told["summary"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task On_the_registrys_port_only_the_next_number_takes_a_rule_away()
    {
        await RegisterAsync("");
        await RegisterAsync($"'ruleSet':{Masking}");

        foreach (
            var ofProducer in new[] { "", "'ruleSet':{}", "'ruleSet':{},'version':1", "'ruleSet':{},'version':-1" }
        )
        {
            Assert.Equal(1, (await RegisterAsync(ofProducer)).Version);
        }

        Assert.Equal(3, (await RegisterAsync("'ruleSet':{},'version':3")).Version);
        Assert.Equal(3, (await RegisterAsync("'ruleSet':{},'version':3")).Version);
        Assert.Null(await LatestRulesAsync());
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("{'domainRules':[{'name':'mask','disabled':true}]}")]
    [InlineData("{'domainRules':[{'name':'mask'}],'enableAt':'NONE'}")]
    public async Task On_the_registrys_port_a_rule_of_an_earlier_version_is_switched_on_again(string off)
    {
        await SetRulesAsync(Masking);
        await SetRulesAsync(off);

        var (first, second) = (
            await RegisterAsync($"'ruleSet':{Masking}"),
            await RegisterAsync($"'ruleSet':{Masking}")
        );

        Assert.Equal(Quoted(Masking), await LatestRulesAsync());
        Assert.Equal((3, 3), (first.Version, second.Version));
    }

    [Theory]
    [InlineData("Card", "'ruleSet':{'encodingRules':[{'name':'encrypt'}]}")]
    [InlineData("Card", "'ruleSet':{},'metadata':{'tags':{'Card.n':['PII']}}")]
    [InlineData("Other", "'ruleSet':{}")]
    public async Task A_rule_that_would_stay_off_is_refused_and_its_version_can_be_looked_up(string name, string latest)
    {
        const string Earlier = $"'ruleSet':{Masking},'metadata':{{}}";
        await RegisterAsync(Earlier);
        await _registry.RegisterAsync(Subject, name == "Card" ? Card : RecordOf("Card"), latest);

        var reply = await RegisterAsync(Earlier);

        Assert.Equal(409, reply.Status);
        Assert.Contains("its rule 'mask' is off in the latest version", reply.Message, StringComparison.Ordinal);
        Assert.Equal("[1,2]", await _registry.AskAsync($"GET /subjects/{Subject}/versions"));
        Assert.Equal(1, (await _registry.SendAsync($"POST /subjects/{Subject}", BodyOf(Card, Earlier))).Version);
    }

    [Theory]
    [InlineData(Masking, "{'domainRules':[{'name':'mask','tags':['PII']}]}")]
    [InlineData("{'migrationRules':[{'name':'up','mode':'UPGRADE'}]}", "{}")]
    public async Task An_old_producer_keeps_its_version_if_none_of_its_rules_is_off(string own, string latest)
    {
        await SetRulesAsync(own);
        await SetRulesAsync(latest);

        Assert.Equal(1, (await RegisterAsync($"'ruleSet':{own}")).Version);
    }

    [Fact]
    public async Task The_admin_api_refuses_rules_under_another_name()
    {
        JsonObject body = new() { ["schema"] = Quoted(Card), ["ruleSet"] = Quoted(Masking) };

        var refusal = await PostAsync($"subjects/{Subject}/versions", body);

        Assert.Contains("ruleSet", (string?)refusal["detail"], StringComparison.Ordinal);
        Assert.Equal("40401", await _registry.AskAsync($"GET /subjects/{Subject}/versions"));
    }

    private static JsonObject BodyWith(string rules) =>
        new() { ["schema"] = Quoted(Card), ["rule_set"] = Quoted(rules) };

    private Task<RegistryReply> RegisterAsync(string fields) => _registry.RegisterAsync(Subject, Card, fields);

    private async Task<string?> LatestRulesAsync() =>
        (await _registry.SendAsync($"GET /subjects/{Subject}/versions/latest")).Json["ruleSet"]?.ToJsonString();

    private async Task<(int Version, bool IsAdded)> SetRulesAsync(string rules)
    {
        var answer = await PostAsync($"subjects/{Subject}/versions", BodyWith(rules));
        return ((int)answer["version"]!, (bool)answer["added"]!);
    }

    private async Task<JsonNode> PostAsync(string path, JsonObject body)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
            "Basic",
            Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{SharedBroker.Password}"))
        );
        using var response = await http.PostAsJsonAsync($"{broker.Url}/api/v1/{path}", body);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }
}
