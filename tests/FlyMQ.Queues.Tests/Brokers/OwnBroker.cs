using FlyMQ.Testing;

namespace FlyMQ.Queues.Tests.Brokers;

public sealed class OwnBroker : TestBroker
{
    public FlyMQBroker Broker { get; private set; } = null!;

    public override Task RestartAsync() => Broker.RestartAsync();

    protected override async Task StartAsync()
    {
        var settings = new FlyMQOptions
        {
            Settings =
            {
                ["listeners"] = "plain=127.0.0.1:0,mutual=127.0.0.1:0,guarded=127.0.0.1:0",
                ["security.protocols"] = "mutual=SSL,guarded=SASL_SSL",
                ["security.session_ms"] = $"{LoginMs}",
                ["security.tls.certificate_file"] = Certificates.BrokerFile,
                ["security.tls.key_file"] = Certificates.BrokerKeyFile,
                ["security.tls.client_authorities_file"] = Certificates.AuthorityFile,
                ["security.tls.client_auth"] = "required",
                ["authorization.enabled"] = "true",
                ["authorization.super_users"] = SuperUsers,
            },
        };
        Broker = await FlyMQBroker.StartAsync(settings);
        Plain = Broker.BootstrapServersOf("plain");
        Mutual = Broker.BootstrapServersOf("mutual");
        Guarded = Broker.BootstrapServersOf("guarded");
    }

    protected override Task EndAsync() => Broker?.DisposeAsync().AsTask() ?? Task.CompletedTask;
}
