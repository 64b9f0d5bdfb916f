using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Security;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Limits;

/// <summary>
/// A client ends its connection with a last request or by closing its side, and reads nothing. The broker stopped counting the connection, and kept its socket for the last bytes. One address filled
/// the heap that way, and took all file handles. With fewer bytes the broker closed the socket, and the system kept them. The tests ask for both amounts.
/// </summary>
[Trait("long", "hostile")]
public sealed class UnreadLastBytes
{
    private const int Tcp = 6, MaxSegment = 2, SocketLevel = 1, AttachFilter = 26;

    private static readonly TimeSpan BeforeTheSystemGivesUp = TimeSpan.FromSeconds(25);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("admin", 20, false)]
    [InlineData("admin", 200, true)]
    [InlineData("admin", 95, false)]
    [InlineData("metrics", 100, false)]
    [InlineData("metrics", 1000, true)]
    [InlineData("metrics", 750, false)]
    public async Task A_port_of_HTTP_keeps_no_more_sockets_than_it_has_places(string port, int requests, bool closesItsSide)
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync();
        await broker.UntilLoggedAsync("Metrics at");
        var bytes = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("GET /x HTTP/1.1\r\nHost:a\r\n\r\n", requests)) + (closesItsSide ? "" : "GET /x HTTP/1.0\r\n\r\n"));

        await HoldAsync(broker, port == "admin" ? broker.AdminPort : broker.MetricsPort, places: 64, async client =>
        {
            await client.SendAsync(bytes, Cancel);
            await client.ReceiveAsync(new byte[1], SocketFlags.Peek, Cancel);
            // The broker has to get to the last request before another client takes the place.
            await Task.Delay(10, Cancel);
            if (closesItsSide)
            {
                client.Shutdown(SocketShutdown.Send);
            }
        });
    }

    [Fact]
    public async Task A_client_that_acknowledges_nothing_keeps_no_socket_beyond_the_places()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync();
        await broker.UntilLoggedAsync("Metrics at");
        // A filter of one instruction, "return 0", drops every packet.
        var filter = GC.AllocateArray<long>(1, pinned: true);
        filter[0] = 6;
        byte[] program = [.. BitConverter.GetBytes(1L), .. BitConverter.GetBytes(Marshal.UnsafeAddrOfPinnedArrayElement(filter, 0))];

        await HoldAsync(broker, broker.MetricsPort, places: 64, async client =>
        {
            client.SetRawSocketOption(SocketLevel, AttachFilter, program);
            await client.SendAsync("GET /x HTTP/1.0\r\n\r\n"u8.ToArray(), Cancel);
            await Task.Delay(10, Cancel);
        });
        GC.KeepAlive(filter);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(100)]
    public async Task A_client_that_is_sent_away_before_its_login_keeps_no_socket(int requests)
    {
        await using var encrypted = new EncryptedBroker();
        await encrypted.InitializeAsync();
        byte[] bytes = [.. Enumerable.Range(0, requests).SelectMany(Frames.ApiVersions), 0xFF, 0xFF, 0xFF, 0xFB];

        await HoldAsync(encrypted.Process, encrypted.Process.Port + 4, places: 0, async client =>
        {
            await using var tls = await encrypted.Certificates.HandshakeAsync(new NetworkStream(client, ownsSocket: false), Cancel);
            await tls.WriteAsync(bytes, Cancel);
        });
    }

    /// <summary>The system also lists sockets that their process has closed. The second field is the local address, and the fifth begins with the bytes to send.</summary>
    private static int SocketsWithUnsentBytes(int port) => File.ReadLines("/proc/net/tcp")
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        .Count(fields => fields[1].EndsWith($":{port:X4}", StringComparison.Ordinal) && !fields[4].StartsWith("00000000", StringComparison.Ordinal));

    private static async Task HoldAsync(BrokerProcess broker, int port, int places, Func<Socket, Task> ask)
    {
        // The broker opens some files when it first needs them.
        var most = ProcessFacts.OpenHandles(broker.Pid) + places + 40;
        List<Socket> clients = [];
        try
        {
            while (clients.Count < 250)
            {
                var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 1024 };
                clients.Add(client);
                client.SetRawSocketOption(Tcp, MaxSegment, BitConverter.GetBytes(536));
                await client.ConnectAsync(IPAddress.Loopback, port, Cancel);
                await ask(client);
            }

            await Until.TrueAsync($"the broker has at most {most} handles", () => ProcessFacts.OpenHandles(broker.Pid) <= most, describe: () => $"{ProcessFacts.OpenHandles(broker.Pid)} are open");
            await Until.TrueAsync($"at most {places} sockets have bytes to send", () => SocketsWithUnsentBytes(port) <= places, BeforeTheSystemGivesUp, () => $"{SocketsWithUnsentBytes(port)} have");
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }
}
