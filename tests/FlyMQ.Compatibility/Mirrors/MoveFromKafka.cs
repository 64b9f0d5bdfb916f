using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Logins;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Mirrors;

/// <summary>Applications move from three nodes of Kafka to three of FlyMQ. <c>Move.java</c> has them, and their checks.</summary>
[Trait("long", "mirrors")]
public sealed class MoveFromKafka(ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    [Fact]
    public async Task Every_offset_has_the_same_record_and_the_clients_go_on_although_nodes_of_both_sides_were_killed()
    {
        JavaHelper.Require();
        using var certificates = new TestCertificates();
        await using var kafka = new KafkaNodes(certificates);
        await kafka.StartAsync();
        await using var flymq = await ClusterProcesses.StartAsync(
            new Dictionary<string, string> { ["security.admin_password"] = Secrets.Right }
        );
        await using var move = JavaHelper.Start("flymq.mirror.Move", kafka.Bootstrap, flymq.Bootstrap, Secrets.Right);
        var properties = await WritePropertiesAsync(certificates, flymq[1].Folder);
        await StepAsync("begin");

        // Any registry with Confluent's API will do.
        await using var registry = await BrokerProcess.StartAsync();
        await RegisterAsync(registry, "unrelated", "\"int\"");
        var early = await RegisterAsync(registry, "orders.plain-value", "\"string\"");

        string[] create =
        [
            "create",
            "old",
            "--from",
            kafka.GuardedBootstrap,
            "--properties",
            properties,
            "--topics",
            "orders.*",
            "--schemas-from",
            $"http://127.0.0.1:{registry.SchemaPort}",
        ];
        await MirrorAsync(flymq[2], [.. create, "--dry-run"]);
        await MirrorAsync(flymq[2], create);
        await StepAsync("advance");
        // Each node of either side has led a partition, and one has been the controller.
        foreach (var (there, here) in kafka.Nodes.Zip(flymq.Nodes))
        {
            await Task.WhenAll(there.KillAsync(), here.KillAsync());
            await StepAsync("advance");
            await Task.WhenAll(there.StartAgainAsync(), here.StartAgainAsync());
            await StepAsync("heal");
        }

        var late = await RegisterAsync(registry, "orders.jobs-value", "\"long\"");
        await StepAsync("stop");
        var promotion = await RunAsync(flymq[3], ["promote", "old"]);
        // While a node was dead, compaction may have taken the batch by which its successor compares the logs.
        if (promotion.Error.Contains("could not be compared", StringComparison.Ordinal))
        {
            await MirrorAsync(flymq[3], "retry", "old", "--topic", "orders.compacted");
            promotion = await RunAsync(flymq[3], ["promote", "old"]);
        }

        promotion.Succeeded();
        await StepAsync("compare");
        await StepAsync("go on");
        Assert.Equal("\"string\"", await SchemaAsync(flymq[1], early));
        Assert.Equal("\"long\"", await SchemaAsync(flymq[2], late));
        var status = JsonElement.Parse((await MirrorAsync(flymq[1], "status", "old", "-o", "json")).OutputBytes);
        Assert.Equal("promoted", status.GetProperty("mirror").GetProperty("state").GetString());

        async Task StepAsync(string step)
        {
            try
            {
                await move.CallAsync(new() { ["op"] = step }, Limit);
                output.WriteLine($"{_clock.Elapsed.TotalSeconds:0} s: {step}");
            }
            catch (Clients.ClientError)
            {
                await RunAsync(flymq.Nodes.First(node => node.IsRunning), ["status", "old", "--partitions"]);
                throw;
            }
        }
    }

    private static async Task<int> RegisterAsync(BrokerProcess node, string subject, string schema)
    {
        using var http = new HttpClient();
        using var body = new StringContent(
            new JsonObject { ["schema"] = schema }.ToJsonString(),
            Encoding.UTF8,
            "application/json"
        );
        using var answer = await http.PostAsync(
            $"http://127.0.0.1:{node.SchemaPort}/subjects/{subject}/versions",
            body
        );
        return JsonElement
            .Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync())
            .GetProperty("id")
            .GetInt32();
    }

    private static async Task<string?> SchemaAsync(BrokerProcess node, int id)
    {
        using var http = new HttpClient();
        var answer = await http.GetStringAsync($"http://127.0.0.1:{node.SchemaPort}/schemas/ids/{id}");
        return JsonElement.Parse(answer).GetProperty("schema").GetString();
    }

    /// <summary>The file of a Java client, with a trust store of keytool's.</summary>
    private static async Task<string> WritePropertiesAsync(TestCertificates certificates, string folder)
    {
        var (store, properties) = (Path.Combine(folder, "truststore.jks"), Path.Combine(folder, "client.properties"));
        string[] import = ["-importcert", "-noprompt", "-storetype", "JKS", "-storepass", Secrets.Right];
        (
            await ProgramRun.OfAsync("keytool", [.. import, "-file", certificates.AuthorityFile, "-keystore", store])
        ).Succeeded();
        await File.WriteAllTextAsync(
            properties,
            $"""
            security.protocol=SASL_SSL
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
                username="mirror" \
                password="{Secrets.Right}";
            ssl.truststore.location={store}
            ssl.truststore.password={Secrets.Right}
            """
        );
        return properties;
    }

    private async Task<ProgramRun> MirrorAsync(BrokerProcess node, params string[] arguments) =>
        (await RunAsync(node, arguments)).Succeeded();

    private async Task<ProgramRun> RunAsync(BrokerProcess node, string[] arguments)
    {
        var run = await ProgramRun.OfAsync(
            Path.Combine(FlyMQCli.Folder, "flymq-cli"),
            ["--url", $"http://127.0.0.1:{node.AdminPort}", "--password", Secrets.Right, "mirror", .. arguments],
            limit: Limit
        );
        output.WriteLine($"{_clock.Elapsed.TotalSeconds:0} s: mirror {arguments[0]}\n{run.Error}{run.Output}");
        Assert.DoesNotContain(Secrets.Mark, run.Output + run.Error, StringComparison.Ordinal);
        return run;
    }
}
