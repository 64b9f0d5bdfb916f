using System.Globalization;
using Confluent.Kafka;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Clients;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Traces;

/// <summary>The fixed names of tracing: its keys start the broker, and its spans and attributes arrive under real clients.</summary>
public sealed class FixedSpans
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private static readonly string[] Spans =
    [
        "flymq.commit",
        "flymq.consume",
        "flymq.fetch",
        "flymq.produce",
        "flymq.raft.append_entries",
        "flymq.storage.append",
        "flymq.storage.read",
    ];

    // A backend keeps the type that it saw first.
    private static readonly (string Name, Type Type)[] Attributes =
    [
        ("flymq.group_id", typeof(string)),
        ("flymq.message_size", typeof(long)),
        ("flymq.offset", typeof(long)),
        ("flymq.partition", typeof(long)),
        ("flymq.topic", typeof(string)),
    ];

    // Sampled requests of other APIs may add these.
    private static readonly string[] FurtherNames = ["flymq.request", "flymq.api", "flymq.raft.command"];

    [Fact]
    public async Task The_keys_in_a_file_bring_every_span_and_attribute()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        var port = FreePorts.Take(1);
        await using var receiver = await OtlpReceiver.StartAsync(port);
        var folder = Directory.CreateTempSubdirectory("flymq-traces-");
        try
        {
            var file = Path.Combine(folder.FullName, "flymq.json");
            await File.WriteAllTextAsync(
                file,
                $$"""
                { "observability": { "tracing": { "enabled": true, "endpoint": "localhost:{{port}}", "sample_rate": 0.1, "service_name": "flymq" } } }
                """
            );
            await using var broker = await BrokerProcess.StartAsync(
                new BrokerSettings
                {
                    FlyMQ = new Dictionary<string, string>
                    {
                        ["config"] = file,
                        ["observability.tracing.batch_delay_ms"] = "100",
                    },
                }
            );
            await UseAsync(broker, receiver);
            Assert.Equal(Spans, receiver.Spans.Select(s => s.Name).Except(FurtherNames).Order(StringComparer.Ordinal));
            var attributes = receiver
                .Spans.SelectMany(s => s.Attributes)
                .Where(a => a.Key.StartsWith("flymq.", StringComparison.Ordinal) && !FurtherNames.Contains(a.Key));
            Assert.Equal(
                Attributes,
                attributes
                    .Select(a => (a.Key, a.Value.GetType()))
                    .Distinct()
                    .OrderBy(a => a.Key, StringComparer.Ordinal)
            );
            Assert.All(receiver.Spans, s => Assert.Equal("flymq", s.Resource["service.name"]));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    // An endpoint there switches it on; and where ours says so, nothing there switches it off.
    [InlineData("OTEL_PROPAGATORS=none")]
    [InlineData("OTEL_SDK_DISABLED=true", "enabled", "true")]
    [Trait("long", "observability")]
    public async Task The_variables_of_OpenTelemetry_are_enough_and_no_stronger_than_our_keys(
        string variable,
        string? key = null,
        string? value = null
    )
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        var port = FreePorts.Take(1);
        await using var receiver = await OtlpReceiver.StartAsync(port);
        await using var broker = await TracedBroker.StartInAsync(
            [
                variable,
                string.Create(CultureInfo.InvariantCulture, $"OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:{port}"),
                "OTEL_SERVICE_NAME=of-the-environment",
                "OTEL_TRACES_SAMPLER=always_on",
                "OTEL_BSP_SCHEDULE_DELAY=50",
                "OTEL_EXPORTER_OTLP_HEADERS=api-key=a%20b",
            ],
            key is null ? [] : [(key, value!)]
        );
        await broker.CreateTopicAsync("orders");
        using var producer = new TracedClient(broker);
        await producer.SendAsync("orders", 0, traceParent: null);
        Assert.Equal(
            "of-the-environment",
            (await receiver.SpanAsync("the produce", s => s.Name == "flymq.produce")).Resource["service.name"]
        );
        Assert.All(receiver.Requests, r => Assert.Equal("a b", r.Headers["api-key"]));
    }

    // One request in ten is traced, so each is made until it is seen.
    private static async Task UseAsync(BrokerProcess broker, OtlpReceiver receiver)
    {
        using var limit = new CancellationTokenSource(Patience);
        var topics = 0;
        while (!Has(receiver, "flymq.raft.append_entries", underAnother: true))
        {
            limit.Token.ThrowIfCancellationRequested();
            await broker.CreateTopicAsync(string.Create(CultureInfo.InvariantCulture, $"orders-{topics++}"));
        }

        using var producer = new TracedClient(broker);
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(
            new ConsumerConfig
            {
                BootstrapServers = broker.Address,
                GroupId = "readers",
                ClientId = "reader",
                EnableAutoCommit = false,
                AutoOffsetReset = AutoOffsetReset.Earliest,
            }
        ).SetLogHandler((_, _) => { }).Build();
        consumer.Subscribe("orders-0");
        while (
            !new[]
            {
                "flymq.produce",
                "flymq.storage.append",
                "flymq.consume",
                "flymq.storage.read",
                "flymq.commit",
            }.All(name => Has(receiver, name, underAnother: false))
        )
        {
            limit.Token.ThrowIfCancellationRequested();
            await producer.SendAsync("orders-0", 0, traceParent: null);
            Assert.NotNull(consumer.Consume(Patience));
            consumer.Commit();
        }

        consumer.Close();
    }

    private static bool Has(OtlpReceiver receiver, string name, bool underAnother) =>
        receiver.Spans.Any(s => s.Name == name && (!underAnother || s.ParentId.Length > 0));
}
