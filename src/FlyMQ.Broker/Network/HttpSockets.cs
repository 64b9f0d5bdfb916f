using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace FlyMQ.Broker.Network;

/// <summary>The limits on the memory of a connection to the metrics port or the admin API. By themselves Kestrel and the system keep several MiB for each.</summary>
public static class HttpSockets
{
    /// <summary>The bytes that Kestrel reads ahead.</summary>
    public const int ReadAheadBytes = 32 << 10;

    /// <summary>A flush waits until the socket has all bytes. So the socket can tell when the last ones are sent.</summary>
    public const int WriteAheadBytes = 1;

    private const int SocketBytes = 128 << 10;

    /// <summary>The time that a client has for the end of its last answer. A new client can evict it sooner.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Serves a connection within these limits. Its socket is closed when this returns, so call it while the connection has its place.</summary>
    public static Task ServeAsync(ConnectionContext connection, ConnectionDelegate serve)
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket })
        {
            Peers.LimitBuffers(socket, unsentBytes: SocketBytes, receiveBytes: SocketBytes);
            // Kestrel closes the socket by itself when the client closes its side. Only the hang-up may close it gracefully.
            Peers.SetDropsAtClose(socket, drops: true);
        }

        return Hangup.AfterAsync(connection, serve, Patience, TimeProvider.System);
    }
}
