using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Compatibility.Traces;

/// <summary>The spans of the metadata log follow <c>sample_rate</c>.</summary>
public sealed class SampledCommands
{
    [Fact]
    [Trait("long", "observability")]
    public async Task The_command_of_a_request_is_traced_only_together_with_its_request()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        var port = FreePorts.Take(1);
        await using var receiver = await OtlpReceiver.StartAsync(port);
        await using var broker = await TracedBroker.StartAsync(port, ("sample_rate", "0.5"));
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = broker.Address })
            .SetLogHandler((_, _) => { })
            .Build();

        // If the requests that the rate passes over had a second chance, a third of these spans would have no parent.
        List<ReceivedSpan> Commands() => [.. receiver.Spans.Where(s => s["flymq.raft.command"] is "CreateTopics")];
        for (var i = 0; Commands().Count < 25; i++)
        {
            Assert.InRange(i, 0, 2000);
            await admin.CreateTopicsAsync([
                new TopicSpecification
                {
                    Name = $"orders-{i}",
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ]);
        }

        var commands = Commands();
        Assert.DoesNotContain(commands, command => command.ParentId.Length == 0);
        await receiver.UntilAsync("their requests", spans =>
            commands.All(c => spans.Any(s => s.Name == "flymq.request" && s.SpanId == c.ParentId))
        );
    }
}
