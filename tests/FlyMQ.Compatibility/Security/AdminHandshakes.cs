using System.Net;
using System.Net.Sockets;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Logins;

namespace FlyMQ.Compatibility.Security;

/// <summary>Handshakes on the admin port counted as memory of Kafka's connections. No Kafka client could take their places, so strangers could keep all of those out.</summary>
[Trait("long", "hostile")]
public sealed class AdminHandshakes
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Silent_clients_of_the_admin_port_keep_no_Kafka_client_out()
    {
        SuiteEnvironment.OnlyFlyMQ();
        using var certificates = new TestCertificates();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Flags = port => new Dictionary<string, string>(certificates.MutualListener(port)) { ["admin.tls"] = "true", ["network.connection_memory_bytes"] = "4000000" },
        });
        await broker.UntilLoggedAsync("Admin API at");
        var silent = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => RawConnection.OpenAsync(broker.AdminPort, Cancel)));
        try
        {
            // The broker accepts in order. After this handshake it has begun those of the silent clients.
            using var last = new TcpClient();
            await last.ConnectAsync(IPAddress.Loopback, broker.AdminPort, Cancel);
            await using var tls = await certificates.HandshakeAsync(last.GetStream(), Cancel);

            using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
            await client.SendAsync(Frames.ApiVersions(7), Cancel);

            Assert.Equal([0, 0, 0, 7, 0, 0], (await client.ReceiveAsync(Cancel))[..6]);
        }
        finally
        {
            Array.ForEach(silent, connection => connection.Dispose());
        }
    }
}
