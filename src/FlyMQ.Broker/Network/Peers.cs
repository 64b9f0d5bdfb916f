using System.Net;
using System.Net.Sockets;
using FlyMQ.Base.Platforms;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Asks the system about the client at the other end of a socket. It knows that a client has gone while the broker does not read from the socket. That is so when the client has sent more
/// than the receive buffer holds and waits for an answer, which may take days. And only the system knows whether a slow client reads: it takes the answers from the broker in large pieces.
/// </summary>
internal static class Peers
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>A listening socket whose connections ask silent clients whether they are still there. A machine that was switched off does not say that its clients have gone.</summary>
    /// <param name="leavesIPv4">Another listener has this port of IPv4, which a socket on every address of IPv6 would take too.</param>
    public static Socket Listen(EndPoint address, bool leavesIPv4 = false)
    {
        var socket = leavesIPv4 && address is IPEndPoint { Address: var ip } && ip.Equals(IPAddress.IPv6Any) ? BindIPv6Only(address) : SocketTransportOptions.CreateDefaultBoundListenSocket(address);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 60);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 10);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 6);
        return socket;
    }

    private static Socket BindIPv6Only(EndPoint address)
    {
        var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp) { DualMode = false };
        try
        {
            socket.Bind(address);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Whether the client has closed its side, or the connection is broken.</summary>
    public static bool HasGone(Socket socket) => Platform.Sockets.HasEnded(socket, halfCounts: true);

    /// <summary>The same for a connection, which may know of its end already. It has no socket if its client is in this process.</summary>
    public static bool HasGone(Socket? socket, CancellationToken ending) => ending.IsCancellationRequested || (socket is not null && HasGone(socket));

    /// <summary>Whether no byte can reach the client any more.</summary>
    public static bool IsBroken(Socket socket) => Platform.Sockets.HasEnded(socket, halfCounts: false);

    /// <summary>What the client's system has sent and taken since the connection began. Null when nobody knows.</summary>
    public static Traffic? TrafficOf(Socket socket) => Platform.Sockets.TrafficOf(socket) is var (received, taken) ? new Traffic(received, taken) : null;

    /// <summary>How far the system is with the answers. If the socket is closed or nobody knows, the result says that the system keeps nothing.</summary>
    public static Sending SendingOf(Socket socket) => Platform.Sockets.SendingOf(socket) is var (written, taken) ? new Sending(written, taken) : default;

    /// <summary>Completes when the client's system has acknowledged everything, or the socket is closed. After an orderly close the system would keep the rest for minutes, and nobody would count it.</summary>
    public static async Task WhenTakenAsync(Socket socket)
    {
        while (!socket.SafeHandle.IsClosed && SendingOf(socket) is var sending && sending.Taken < sending.Written)
        {
            await Task.Delay(LookInterval).ConfigureAwait(false);
        }
    }

    /// <param name="socket">A client's.</param>
    /// <param name="unsentBytes">The socket takes no more answers while it has so many bytes that are not sent. Bytes on their way do not count, so a distant client is not slowed down.</param>
    /// <param name="receiveBytes">The size of the receive buffer, at most.</param>
    public static void LimitBuffers(Socket socket, int unsentBytes, int receiveBytes)
    {
        try
        {
            // Linux doubles the value.
            socket.ReceiveBufferSize = receiveBytes / 2;
            Platform.Sockets.LimitUnsent(socket, unsentBytes);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The client has gone already, or the system lacks the option (gVisor). Then the system's own limits hold.
        }
    }

    /// <summary>Decides whether closing the socket drops the bytes that the client has not taken, or has the system go on sending them.</summary>
    public static void SetDropsAtClose(Socket socket, bool drops)
    {
        try
        {
            if (!socket.SafeHandle.IsClosed)
            {
                socket.LingerState = new LingerOption(drops, seconds: 0);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended meanwhile.
        }
    }

    /// <param name="Written">The bytes of answers that the broker has given to the socket.</param>
    /// <param name="Taken">Those of them that have arrived at the client.</param>
    internal readonly record struct Sending(long Written, long Taken);

    /// <param name="Received">The bytes that have arrived from the client, whether the broker has read them or not.</param>
    /// <param name="Taken">The bytes of answers that have arrived at the client, whether it has read them or not.</param>
    internal readonly record struct Traffic(long Received, long Taken);
}
