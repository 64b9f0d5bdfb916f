using System.Net;
using System.Net.Sockets;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Health;

[Trait("long", "faults")]
public sealed class FailedSends
{
    // Otherwise the broker would go on appending the client's records, and never answer.
    [Fact]
    public async Task A_client_sees_the_end_of_its_connection_when_the_system_has_no_memory_to_send_its_answer()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(IPAddress.Loopback, broker.Port, TestContext.Current.CancellationToken);
        await using var failing = await FailingCalls.InjectAsync(broker, files: [], "error=ENOBUFS", calls: "sendto,sendmsg");

        await client.SendAsync(Frames.ApiVersions(1));

        Assert.Equal(0, await client.ReceiveAsync(new byte[1]).WaitAsync(TimeSpan.FromSeconds(20), TestContext.Current.CancellationToken));
    }
}
