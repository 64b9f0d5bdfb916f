using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Compatibility.GameDay;

/// <summary>A way from clients to their broker that can be cut. Prometheus does not use it.</summary>
internal static class NetworkPath
{
    /// <summary>Passes bytes on in both directions. After the cut no connection is left, and no new one is accepted.</summary>
    public static async Task CarryAsync(int port, int brokerPort, CancellationToken cut)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        List<Task> connections = [];
        while (!cut.IsCancellationRequested)
        {
            var accepting = listener.AcceptTcpClientAsync(cut).AsTask();
            await ((Task)accepting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            connections.AddRange(accepting.IsCanceled ? [] : [CarryAsync(await accepting, brokerPort, cut)]);
        }

        await Task.WhenAll(connections);
    }

    private static async Task CarryAsync(TcpClient accepted, int brokerPort, CancellationToken cut)
    {
        using var client = accepted;
        using var broker = new TcpClient("127.0.0.1", brokerPort);
        await Task.WhenAny(client.GetStream().CopyToAsync(broker.GetStream(), cut), broker.GetStream().CopyToAsync(client.GetStream(), cut));
    }
}
