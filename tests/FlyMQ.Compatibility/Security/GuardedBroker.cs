using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Brokers;

namespace FlyMQ.Compatibility.Security;

/// <summary>A broker with two listeners: the one of every test, which asks for nothing, and one that asks for a password. The user is <see cref="User"/>.</summary>
public sealed class GuardedBroker : IAsyncLifetime
{
    public const string User = "anna", Password = "an=odd,pass word" + Secrets.Mark;

    internal BrokerProcess Process { get; private set; } = null!;

    /// <summary>The address of the listener with SASL.</summary>
    internal string Guarded => $"127.0.0.1:{Process.Port + 4}";

    public async ValueTask InitializeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Process = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Flags = port => new Dictionary<string, string>
            {
                ["listeners"] = $"clients=127.0.0.1:{port},guarded=127.0.0.1:{port + 4}",
                ["security.protocols"] = "guarded=SASL_PLAINTEXT",
            },
        });
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Process.Address }).Build();
        foreach (var mechanism in new[] { ScramMechanism.ScramSha256, ScramMechanism.ScramSha512 })
        {
            await admin.AlterUserScramCredentialsAsync(
            [
                new UserScramCredentialUpsertion
                {
                    User = User, Password = System.Text.Encoding.UTF8.GetBytes(Password), ScramCredentialInfo = new ScramCredentialInfo { Mechanism = mechanism, Iterations = 4096 },
                },
            ]);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (Process is not null)
        {
            await Process.DisposeAsync();
        }
    }
}
