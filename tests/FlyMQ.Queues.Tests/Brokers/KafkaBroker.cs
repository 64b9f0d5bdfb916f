using FlyMQ.TestKit.Processes;

namespace FlyMQ.Queues.Tests.Brokers;

public sealed class KafkaBroker : TestBroker
{
    private const string Modules = "org.apache.kafka.common.security";

    private KafkaProcess? _node;

    // Kafka reads this one from a file in Latin-1.
    public override string PlainPassword => "open-sesame";

    public override async Task RestartAsync()
    {
        await _node!.KillAsync();
        _node.Start();
    }

    protected override async Task StartAsync()
    {
        Installed.RequireKafka();
        var port = FreePorts.Take(4);
        (Plain, Mutual, Guarded) = ($"127.0.0.1:{port}", $"127.0.0.1:{port + 2}", $"127.0.0.1:{port + 3}");
        var store = $"{Certificates.BrokerFile}.store";
        await File.WriteAllLinesAsync(
            store,
            new[] { Certificates.BrokerKeyFile, Certificates.BrokerFile }.Select(File.ReadAllText)
        );
        var listeners = $"PLAINTEXT://{Plain},MUTUAL://{Mutual},GUARDED://{Guarded}";
        _node = new KafkaProcess(
            port,
            $"listeners={listeners},CONTROLLER://127.0.0.1:{port + 1}",
            $"advertised.listeners={listeners}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MUTUAL:SSL,GUARDED:SASL_SSL",
            "ssl.keystore.type=PEM",
            $"ssl.keystore.location={store}",
            "ssl.truststore.type=PEM",
            $"ssl.truststore.location={Certificates.AuthorityFile}",
            "listener.name.mutual.ssl.client.auth=required",
            "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,PLAIN",
            $"listener.name.guarded.scram-sha-256.sasl.jaas.config={Modules}.scram.ScramLoginModule required;",
            $"listener.name.guarded.scram-sha-512.sasl.jaas.config={Modules}.scram.ScramLoginModule required;",
            $"listener.name.guarded.plain.sasl.jaas.config={Modules}.plain.PlainLoginModule required user_{User}=\"{PlainPassword}\";",
            $"connections.max.reauth.ms={LoginMs}",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            $"super.users={SuperUsers}",
            "group.share.min.record.lock.duration.ms=1000",
            "offsets.topic.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1"
        );
        _node.Start();
    }

    protected override Task EndAsync() => _node?.DisposeAsync().AsTask() ?? Task.CompletedTask;
}
