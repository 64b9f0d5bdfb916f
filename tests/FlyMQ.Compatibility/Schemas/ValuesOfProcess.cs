using System.Text.Json.Nodes;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Browser;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Cluster;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.SchemaSamples;
using static FlyMQ.TestKit.Clients.RecordsClient;

namespace FlyMQ.Compatibility.Schemas;

/// <summary>The decoders, checks and encoders of a broker that is a process of its own. With FLYMQ_BINARY that is the native one.</summary>
[Trait("long", "schemas")]
public sealed class ValuesOfProcess
{
    /// <summary>Each record of a request has a partition, and so a batch, of its own.</summary>
    private const int Partitions = 100;

    public static string Login => $"admin:{ConsoleTab.Flags["security.admin_password"]}";

    [Fact]
    public async Task No_hard_or_changed_value_ends_the_process()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = ConsoleTab.Flags });
        using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
        using var api = new RecordsClient($"127.0.0.1:{broker.AdminPort}", Login);

        foreach (var (index, (name, (type, schema, value, refusal))) in HardValues.All.Index())
        {
            var bytes = Framed(await CreateAsync($"hard-{index}", type, schema), value());
            await api.WriteAsync($"hard-{index}-open", bytes);

            var answer = await api.PostAsync($"hard-{index}", "records", RecordOf(bytes));
            var read = Assert.Single(await api.ReadAsync($"hard-{index}-open"));

            Assert.True($"{answer["detail"]}".Contains(refusal, StringComparison.Ordinal), $"{name}: {answer}");
            Assert.True(type == "JSON" || $"{read["value_error"]}".Contains(refusal, StringComparison.Ordinal), name);
        }

        foreach (var (type, (schema, json)) in ValueMutations.Samples)
        {
            var id = await CreateAsync(type, type, schema);
            var sample = (await EncodeAsync(type, json))!;
            List<byte[]> values =
            [
                sample,
                .. Enumerable
                    .Range(0, TestSize.Of(1000, 20_000))
                    .Select(seed => Framed(id, ValueMutations.OfBytes(sample[5..], new Random(seed)))),
            ];
            var changed = values.Count;
            // A user may send 3,000 requests in a minute.
            for (var seed = 0; seed < 600; seed++)
            {
                values.AddRange(
                    await EncodeAsync(type, ValueMutations.OfJson(json, new Random(seed))) is { } bytes ? [bytes] : []
                );
            }

            List<bool> passed = [];
            foreach (var some in values.Chunk(Partitions))
            {
                var answer = await api.PostAsync(type, "records", some.Select(RecordOf));
                Assert.True((int?)answer["status"] is null or 400, $"{answer}");
                passed.AddRange(
                    answer["records"]?.AsArray().Select(record => record!["error"] is null) ?? some.Select(_ => false)
                );
            }

            await api.WriteAsync($"{type}-open", values);
            var read = await api.ReadAsync($"{type}-open");

            Assert.Equal(json, (string?)read[0]["value_json"]);
            Assert.Equal(values.Count, read.Count);
            Assert.All(read, record => Assert.NotEqual(record["value_json"] is null, record["value_error"] is null));
            Assert.All(Enumerable.Range(changed, values.Count - changed), i =>
                Assert.True(passed[i] && read[i]["value_json"] is not null)
            );
            Assert.InRange(values.Count - changed, 20, 580);
            Assert.InRange(passed.Count(isTaken => !isTaken), changed / 2, changed - 10);
        }

        Assert.Equal(0, await broker.StopAsync());

        async Task<int> CreateAsync(string topic, string type, string schema)
        {
            await api.CreateAsync(topic, topic == type ? Partitions : 1, ChecksPayloads);
            await api.CreateAsync($"{topic}-open");
            var body = new JsonObject { ["schemaType"] = type, ["schema"] = schema };
            return (await registry.SendAsync($"POST /subjects/{topic}-value/versions", body)).Id;
        }

        // Null if the JSON is refused.
        async Task<byte[]?> EncodeAsync(string topic, string json)
        {
            var answer = await api.PostAsync(
                topic,
                $"encode?value_subject={topic}-value",
                new JsonObject { ["value"] = json }
            );
            Assert.True(answer["records"] is not null, $"{answer}\n{json}");
            return answer["error"] is null ? Convert.FromBase64String((string)answer["records"]![0]!["value"]!) : null;
        }
    }

    [Fact]
    public async Task The_producer_of_Java_shows_why_a_record_is_refused_and_goes_on()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = ConsoleTab.Flags });
        using var registry = new RegistryClient($"http://127.0.0.1:{broker.SchemaPort}");
        using var api = new RecordsClient($"127.0.0.1:{broker.AdminPort}", Login);
        var id = (await registry.RegisterAsync("orders-value", RegistryClient.RecordOf("Order", "n"))).Id;
        await api.CreateAsync("orders", 1, ChecksPayloads);
        await using var java = new HelperClient(broker.Address, JavaHelper.Start);
        await using var producer = await java.OpenProducerAsync(new ProducerSettings { Idempotent = true });

        await producer.SendAsync("orders", [new(null, Framed(id, 2))]);
        var refusal = await Assert.ThrowsAsync<ClientError>(() =>
            producer.SendAsync("orders", [new(null, Framed(id))])
        );
        await producer.SendAsync("orders", [new(null, Framed(id, 4))]);

        Assert.Contains(
            $"The value does not fit the schema {id} at /n: the bytes end too early.",
            refusal.Message,
            StringComparison.Ordinal
        );
        Assert.Equal(
            ["""{"n":1}""", """{"n":2}"""],
            (await api.ReadAsync("orders")).Select(r => (string?)r["value_json"])
        );
    }

    [Fact]
    public async Task Every_leader_takes_and_every_node_decodes_an_id_that_another_node_has_just_given()
    {
        await using var cluster = await ClusterProcesses.StartAsync(ConsoleTab.Flags);
        using var first = new RecordsClient($"127.0.0.1:{cluster[1].AdminPort}", Login);
        await first.CreateAsync("orders", partitions: 3, ChecksValues);

        for (var round = 0; round < 30; round++)
        {
            using var registry = new RegistryClient($"http://127.0.0.1:{cluster[1 + (round % 3)].SchemaPort}");
            using var api = new RecordsClient($"127.0.0.1:{cluster[1 + (round / 10)].AdminPort}", Login);
            await api.ReadAsync("orders", "from=latest");
            var id = (await registry.RegisterAsync("orders-value", RegistryClient.RecordOf("Order", $"f{round}"))).Id;

            var known = await api.PostAsync(
                "orders",
                "records",
                Enumerable.Range(0, 3).Select(p => RecordOf(Framed(id, 2), p))
            );
            var unknown = await api.PostAsync("orders", "records", RecordOf(Framed(id + 1, 2), round % 3));

            Assert.True((int?)known["failed"] == 0, $"{known}");
            Assert.Equal("INVALID_RECORD", (string?)unknown["error"]);
            Assert.All(await api.ReadAsync("orders", $"from={round}"), record =>
                Assert.Equal($$"""{"f{{round}}":1}""", (string?)record["value_json"])
            );
        }
    }
}
