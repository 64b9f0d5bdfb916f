using System.Text.Json;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The audit trail of a real broker process, with a real client's administrative calls.</summary>
public sealed class RecordedChanges
{
    private const int Kills = 20;

    [Fact]
    [Trait("long", "observability")]
    public async Task Administrative_calls_of_a_client_are_in_the_trail()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync();
        using (var admin = Admin(broker))
        {
            await admin.CreateTopicsAsync([new TopicSpecification { Name = "orders", NumPartitions = 2, ReplicationFactor = 1 }]);
            var resource = new ConfigResource { Type = ResourceType.Topic, Name = "orders" };
            await admin.IncrementalAlterConfigsAsync(new() { [resource] = [new ConfigEntry { Name = "retention.ms", Value = "5000", IncrementalOperation = AlterConfigOpType.Set }] });
            await admin.DeleteTopicsAsync(["orders"]);
            // Each line is there as soon as the client has its answer.
            Assert.Equal(["cluster.join", "topic.create", "topic.modify", "topic.delete"], Changes(Events(broker)));
        }

        Assert.Equal(0, await broker.StopAsync());
        var events = Events(broker);
        Assert.Equal(["cluster.join", "topic.create", "topic.modify", "topic.delete", "cluster.leave"], Changes(events));
        var modified = events.Single(e => Text(e, "type") == "topic.modify");
        Assert.Equal(("ANONYMOUS", "127.0.0.1", "auditor", "success"), (Text(modified, "user"), Text(modified, "client_ip"), Text(modified.GetProperty("details"), "client_id"), Text(modified, "result")));
        Assert.Equal("""[{"key":"retention.ms","old":null,"new":"5000"}]""", modified.GetProperty("details").GetProperty("changes").GetRawText());
        // The stopped broker has signed all of it.
        var verified = await FlyMQCli.RunAsync(broker, "audit verify");
        Assert.Contains("The trail is as it was written", verified.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("unproven", verified.Output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("long", "observability")]
    public async Task A_thousand_produces_after_the_first_add_no_line_and_no_byte()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync();
        using var admin = Admin(broker);
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "orders", NumPartitions = 1, ReplicationFactor = 1 }]);
        using var producer = await RawConnection.OpenAsync(broker.Port, CancellationToken.None);
        for (var i = 0; i <= 1000; i++)
        {
            await producer.SendAsync(Frames.ProduceTo(i, "orders", 0, acks: 1, Frames.Batch([1])), CancellationToken.None);
            await producer.ReceiveAsync(CancellationToken.None);
        }

        // The trail keeps the order of events, so all lines of the producer are on disk before this change is acknowledged.
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "later", NumPartitions = 1, ReplicationFactor = 1 }]);
        var (page, lines) = (await Scrape.OfAsync(broker.MetricsPort), TrailEvents.LinesOf(broker.DataFolder));
        Assert.Equal(1001, page["flymq_messages_produced_total", ("topic", "orders")]);
        Assert.Single(lines, line => line.Contains("\"api\":\"Produce\"", StringComparison.Ordinal));
        Assert.InRange(lines.Count, 1, 20);
        await Until.TrueAsync("the counters have the file's lines and bytes", async () =>
        {
            (page, lines) = (await Scrape.OfAsync(broker.MetricsPort), TrailEvents.LinesOf(broker.DataFolder));
            return page["flymq_audit_lines_total"] == lines.Count && page["flymq_audit_bytes_total"] == lines.Sum(line => line.Length + 1);
        });
    }

    [Fact]
    [Trait("long", "kills")]
    public async Task Every_acknowledged_change_is_in_the_trail_after_each_kill()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync();
        var random = new Random(1);
        var acknowledged = new List<string>();
        for (var kill = 0; kill < Kills; kill++)
        {
            using (var admin = Admin(broker))
            {
                var (last, killed) = (acknowledged.Count + random.Next(2, 8), (Task?)null);
                for (var i = 0; killed is not { IsCompleted: true }; i++)
                {
                    // The kill meets one of the next creations, at any point of it.
                    killed ??= acknowledged.Count < last ? null : Task.Run(async () =>
                    {
                        await Task.Delay(random.Next(20));
                        await broker.KillAsync();
                    });
                    try
                    {
                        var name = $"t-{kill}-{i}";
                        await admin.CreateTopicsAsync([new TopicSpecification { Name = name, NumPartitions = 1, ReplicationFactor = 1 }], new() { RequestTimeout = TimeSpan.FromSeconds(1) });
                        acknowledged.Add(name);
                    }
                    catch (KafkaException)
                    {
                        // Killed in the middle: it may be there, or not.
                    }
                }

                await killed;
            }

            await broker.StartAgainAsync();
        }

        var recorded = Events(broker).Where(e => Text(e, "type") == "topic.create").Select(e => Text(e, "resource")["Topic:".Length..]).ToList();
        Assert.True(acknowledged.Count >= 2 * Kills, $"Only {acknowledged.Count} topics were created.");
        Assert.Empty(acknowledged.Except(recorded));
        Assert.Equal(recorded.Distinct().Count(), recorded.Count);
        await FlyMQCli.RunAsync(broker, "audit verify");
    }

    private static IAdminClient Admin(BrokerProcess broker) =>
        new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address, ClientId = "auditor" }).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();

    private static IEnumerable<string> Changes(IEnumerable<JsonElement> events) =>
        events.Select(e => Text(e, "type")).Where(t => t.StartsWith("topic.", StringComparison.Ordinal) || t.StartsWith("cluster.", StringComparison.Ordinal));

    private static string Text(JsonElement element, string name) => element.GetProperty(name).GetString()!;

    private static IReadOnlyList<JsonElement> Events(BrokerProcess broker) =>
        [.. File.ReadAllLines(Path.Combine(broker.DataFolder, "audit", "audit.log")).Select(l => JsonDocument.Parse(l).RootElement)];
}
