using System.Text.Json.Nodes;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;
using FlyMQ.TestKit.SchemaSamples;

namespace FlyMQ.Compatibility.Schemas;

/// <summary>The registry of a broker that is a process of its own. With FLYMQ_BINARY that is the native one.</summary>
[Trait("long", "schemas")]
public sealed class RegistryProcess
{
    [Fact]
    public async Task No_hard_or_changed_schema_ends_the_process()
    {
        await using var broker = await StartAsync();
        using var registry = ClientOf(broker);

        foreach (var (index, (name, (type, text, refusal))) in HardSchemas.All.Index())
        {
            var reply = await registry.SendAsync($"POST /subjects/hard-{index}/versions", BodyOf(type, text()));
            Assert.True(
                refusal is null
                    ? reply.Status == 200
                    : reply.Status == 422 && reply.Message.Contains(refusal, StringComparison.Ordinal),
                $"{name}: {reply.Status} {reply.Message}"
            );
            var compared = await registry.SendAsync(
                $"POST /compatibility/subjects/hard-{index}/versions",
                BodyOf(type, text())
            );
            Assert.True(compared.Status is 200 or 422, $"{name}: {compared}");
        }

        foreach (var (type, samples) in SchemaMutations.Samples)
        {
            var id = (await registry.SendAsync($"POST /subjects/{type}/versions", BodyOf(type, samples[0]))).Id;
            var serialized = (await registry.SendAsync($"GET /schemas/ids/{id}?format=serialized")).Schema;
            Assert.Equal(id, (await registry.SendAsync($"POST /subjects/{type}", BodyOf(type, serialized))).Id);
            for (var seed = 0; seed < TestSize.Of(1000, 10_000); seed++)
            {
                var text =
                    type == "PROTOBUF" && seed % 2 == 0
                        ? SchemaMutations.OfBase64(serialized, new Random(seed))
                        : SchemaMutations.Of(type, new Random(seed));
                var reply = await registry.SendAsync(
                    $"POST /compatibility/subjects/{type}/versions",
                    BodyOf(type, text)
                );
                Assert.True(reply.Code is 0 or 42201 or 42209, $"Seed {seed}: {reply}\n{text}");
            }
        }

        Assert.Equal(0, await broker.StopAsync());
    }

    [Fact]
    public async Task A_backup_and_a_killed_broker_have_every_schema_and_go_on_with_the_next_id()
    {
        await using var broker = await StartAsync();
        using var registry = ClientOf(broker);
        await registry.RegisterAsync("kept", RegistryClient.RecordOf("Kept"));
        await registry.RegisterAsync("gone", RegistryClient.RecordOf("Gone"));
        await registry.AskAsync("DELETE /subjects/gone");
        await registry.AskAsync("DELETE /subjects/gone?permanent=true");
        await registry.RegisterAsync(
            "soft",
            "{'type':'array','items':'Kept'}",
            "'references':[{'name':'Kept','subject':'kept','version':1}]"
        );
        await registry.AskAsync("DELETE /subjects/soft");
        await registry.AskAsync("PUT /config/kept", "{'compatibility':'FULL'}");
        var all = await registry.AskAsync("GET /schemas?deleted=true");

        await using var restored = BrokerProcess.Create(new BrokerSettings());
        (
            await ProgramRun.OfAsync(
                SuiteEnvironment.FlyMQBinary,
                ["backup", restored.DataFolder, "--data_dir", broker.DataFolder]
            )
        ).Succeeded();
        await broker.KillAsync();

        foreach (var node in (BrokerProcess[])[broker, restored])
        {
            await node.StartAgainAsync();
            using var later = ClientOf(node);
            Assert.Equal(RegistryClient.RecordOf("Kept"), await later.AskAsync("GET /schemas/ids/1/schema"));
            Assert.Equal(all, await later.AskAsync("GET /schemas?deleted=true"));
            Assert.Equal("[1]", await later.AskAsync("GET /subjects/soft/versions?deletedOnly=true"));
            Assert.Equal("{'compatibilityLevel':'FULL'}", await later.AskAsync("GET /config/kept"));
            Assert.Equal(4, (await later.RegisterAsync("new", RegistryClient.RecordOf("New"))).Id);
        }
    }

    [Fact]
    public async Task A_single_node_of_a_release_takes_schemas_at_its_first_start()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = BrokerProcess.Create(new BrokerSettings());
        var archive = Path.Combine(Repository.Root, "tests/releases/6035b765/clean.tar.xz");
        (await ProgramRun.OfAsync("tar", ["xJf", archive, "-C", broker.Folder])).Succeeded();
        Assert.True(File.Exists(Path.Combine(broker.DataFolder, "meta.properties")));
        await broker.StartAgainAsync();
        using var registry = ClientOf(broker);

        Assert.Equal(1, (await registry.RegisterAsync("first", "'int'")).Id);
    }

    [Theory]
    [InlineData("confluent", "avro")]
    [InlineData("confluent", "json")]
    [InlineData("confluent", "protobuf")]
    [InlineData("kafkajs", "avro")]
    [InlineData("kafkajs", "json")]
    [InlineData("kafkajs", "protobuf")]
    public async Task A_serializer_for_Node_writes_two_versions_reads_them_and_is_refused_a_third(
        string library,
        string format
    )
    {
        var folder = await InstallSerializersAsync();
        await using var broker = await StartAsync();
        using var registry = ClientOf(broker);

        var run = await ProgramRun.OfAsync(
            "node",
            [
                "evolve.js",
                library,
                format,
                broker.Address,
                $"http://127.0.0.1:{broker.SchemaPort}",
                $"http://127.0.0.1:{broker.AdminPort}/api/v1",
                ValuesOfProcess.Login,
            ],
            folder: folder,
            limit: TimeSpan.FromMinutes(5)
        );

        Assert.Equal(
            [
                "refused 409",
                """{"id":1,"to":{"city":"Oslo"}}""",
                """{"id":2,"to":{"city":"Rome"},"note":"gift"}""",
                """{"id":-4,"to":{"city":"Köln"},"note":"ours"}""",
                "read 1 Oslo -",
                "read 2 Rome gift",
                "read -4 Köln ours",
            ],
            run.Succeeded().Lines
        );
        Assert.Equal("[1,2]", await registry.AskAsync("GET /subjects/orders-value/versions"));
    }

    [Theory]
    [InlineData("avro")]
    [InlineData("json")]
    [InlineData("protobuf")]
    public async Task Confluents_serializer_for_Node_masks_by_a_rule_with_a_reference_and_the_id_in_a_header(
        string format
    )
    {
        var folder = await InstallSerializersAsync();
        await using var broker = await StartAsync();
        using var registry = ClientOf(broker);

        var run = await ProgramRun.OfAsync(
            "node",
            ["rules.js", format, broker.Address, $"http://127.0.0.1:{broker.SchemaPort}"],
            folder: folder,
            limit: TimeSpan.FromMinutes(5)
        );

        Assert.Equal(["__value_schema_id **** Ada"], run.Succeeded().Lines);
        Assert.Equal("[1]", await registry.AskAsync("GET /subjects/payments-value/versions"));
    }

    /// <returns>The folder of the scripts.</returns>
    private static async Task<string> InstallSerializersAsync()
    {
        Programs.Require("node");
        Programs.Require("npm");
        var folder = SuiteEnvironment.HelperPath("schemas");
        if (!File.Exists(Path.Combine(folder, "node_modules/.package-lock.json")))
        {
            var install = await ProgramRun.OfAsync(
                "npm",
                ["ci", "--ignore-scripts", "--no-audit", "--no-fund"],
                folder: folder,
                limit: TimeSpan.FromMinutes(10)
            );
            Installed.Require(install.ExitCode == 0, $"npm could not install the serializers: {install.Error}");
        }

        return folder;
    }

    private static Task<BrokerProcess> StartAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        return BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = Browser.ConsoleTab.Flags });
    }

    private static RegistryClient ClientOf(BrokerProcess broker) => new($"http://127.0.0.1:{broker.SchemaPort}");

    private static JsonObject BodyOf(string type, string text) => new() { ["schemaType"] = type, ["schema"] = text };
}
