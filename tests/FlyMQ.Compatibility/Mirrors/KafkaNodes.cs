using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Logins;

namespace FlyMQ.Compatibility.Mirrors;

/// <summary>Three nodes of Apache Kafka. One listener may do everything, and one has TLS, SCRAM and access rules.</summary>
internal sealed class KafkaNodes : IAsyncDisposable
{
    public KafkaNodes(TestCertificates certificates)
    {
        var store = Path.ChangeExtension(certificates.BrokerFile, "store");
        File.WriteAllLines(
            store,
            [File.ReadAllText(certificates.BrokerKeyFile), File.ReadAllText(certificates.BrokerFile)]
        );
        Dictionary<string, string>[] configs =
        [
            [],
            [],
            [],
        ];
        Nodes = [.. configs.Select(Create)];
        foreach (var (index, node) in Nodes.Index())
        {
            var listeners = $"PLAINTEXT://{node.Address},SASL_SSL://{GuardedAddressOf(node)}";
            var voters = Nodes.Select((voter, i) => $"{i + 1}@127.0.0.1:{voter.Port + 1}");
            var lines = $"""
                node.id={index + 1}
                controller.quorum.voters={string.Join(',', voters)}
                listeners={listeners},CONTROLLER://127.0.0.1:{node.Port + 1}
                advertised.listeners={listeners}
                listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL
                sasl.enabled.mechanisms=SCRAM-SHA-512
                listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
                ssl.keystore.type=PEM
                ssl.keystore.location={store}
                authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
                super.users=User:ANONYMOUS
                min.insync.replicas=2
                offsets.topic.replication.factor=3
                offsets.topic.num.partitions=3
                transaction.state.log.replication.factor=3
                transaction.state.log.min.isr=2
                transaction.state.log.num.partitions=3
                share.coordinator.state.topic.replication.factor=3
                share.coordinator.state.topic.num.partitions=3
                broker.heartbeat.interval.ms=500
                broker.session.timeout.ms=4000
                log.cleaner.backoff.ms=1000
                log.cleaner.dedupe.buffer.size=4000000
                """;
            foreach (var pair in lines.Split('\n').Select(line => line.Split('=', 2)))
            {
                configs[index][pair[0]] = pair[1];
            }
        }
    }

    public IReadOnlyList<BrokerProcess> Nodes { get; }

    public string Bootstrap => string.Join(',', Nodes.Select(node => node.Address));

    public string GuardedBootstrap => string.Join(',', Nodes.Select(GuardedAddressOf));

    public Task StartAsync() => Task.WhenAll(Nodes.Select(node => node.StartAgainAsync()));

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result is not TestResult.Passed)
        {
            TestContext.Current.TestOutputHelper?.WriteLine(
                string.Join("\n---- Kafka\n", Nodes.Select(n => n.LogTail))
            );
        }

        await Task.WhenAll(Nodes.Select(node => node.DisposeAsync().AsTask()));
    }

    private static string GuardedAddressOf(BrokerProcess node) => $"localhost:{node.Port + 2}";

    private static BrokerProcess Create(Dictionary<string, string> config) =>
        BrokerProcess.Create(
            new BrokerSettings
            {
                Target = BrokerTarget.ApacheKafka,
                Kafka = config,
                // The second compiler would take most of a small machine.
                Wrapper =
                [
                    "env",
                    "KAFKA_CLUSTER_ID=Zmx5bXEtbWlycm9yLXRlcw",
                    "KAFKA_HEAP=-Xmx384m -XX:TieredStopAtLevel=1",
                ],
                StartLimit = TimeSpan.FromMinutes(3),
            }
        );
}
