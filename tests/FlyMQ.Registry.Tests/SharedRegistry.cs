using System.Net;
using System.Net.Sockets;
using FlyMQ.Registry.Tests;
using FlyMQ.Testing;
using FlyMQ.TestKit.Clients;

[assembly: AssemblyFixture(typeof(SharedRegistry))]

namespace FlyMQ.Registry.Tests;

/// <summary>One broker for all tests that keep to subjects and topics of their own.</summary>
public sealed class SharedRegistry : IAsyncLifetime
{
    // A socket that is only bound keeps its port from others, and lets the broker listen.
    private readonly Socket _adminPort = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public FlyMQBroker Broker { get; private set; } = null!;

    internal RegistryClient Client { get; private set; } = null!;

    internal RecordsClient Records { get; private set; } = null!;

    /// <summary>A name that no other test has.</summary>
    public static string NewName() => $"s{Guid.NewGuid():N}";

    /// <summary>Options with settings such as <c>audit.enabled=true</c>.</summary>
    public static FlyMQOptions OptionsOf(params string[] settings)
    {
        var options = new FlyMQOptions { Timeout = TimeSpan.FromMinutes(5) };
        foreach (var setting in settings.Select(setting => setting.Split('=', 2)))
        {
            options.Settings[setting[0]] = setting[1];
        }

        return options;
    }

    public async ValueTask InitializeAsync()
    {
        _adminPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Broker = await FlyMQBroker.StartAsync(
            OptionsOf(
                "admin.enabled=true",
                $"admin.listen={_adminPort.LocalEndPoint}",
                "security.admin_password=a-secret"
            )
        );
        Records = new RecordsClient($"{_adminPort.LocalEndPoint}", "admin:a-secret");
        Client = new RegistryClient(Broker.SchemaRegistryUrl);
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        Records.Dispose();
        await Broker.DisposeAsync();
        _adminPort.Dispose();
    }
}
