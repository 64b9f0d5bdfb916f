using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Http;

/// <summary>Gives Kestrel the sockets that <see cref="AdminListener"/> has accepted.</summary>
internal sealed class AcceptedSockets(ChannelReader<Socket> sockets, ILoggerFactory loggers, int maxConnections = AdminConnections.Max) : IConnectionListenerFactory, IConnectionListener
{
    /// <summary>Closing a connection takes longer than accepting one. So the closed ones count until they have ended, or a flood would pile them up.</summary>
    internal const int MaxUnended = AdminConnections.Max + MaxClosing;

    private const int MaxClosing = 32;

    private readonly SemaphoreSlim _unended = new(maxConnections + Math.Min(MaxClosing, maxConnections));

    // Connections run on the thread pool, without queues of their own.
    private readonly SocketConnectionContextFactory _connections = new(
        new SocketConnectionFactoryOptions { IOQueueCount = 0, MaxReadBufferSize = HttpSockets.ReadAheadBytes, MaxWriteBufferSize = HttpSockets.WriteAheadBytes },
        loggers.CreateLogger("Microsoft.AspNetCore.Server.Kestrel"));
    private readonly CancellationTokenSource _unbound = new();

    public EndPoint EndPoint { get; private set; } = new IPEndPoint(IPAddress.None, 0);

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        EndPoint = endpoint;
        return ValueTask.FromResult<IConnectionListener>(this);
    }

    /// <returns>Null once there are no more.</returns>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            try
            {
                await _unended.WaitAsync(_unbound.Token).ConfigureAwait(false);
                var socket = await sockets.ReadAsync(_unbound.Token).ConfigureAwait(false);
                socket.NoDelay = true;
                return _connections.Create(socket);
            }
            catch (SocketException)
            {
                // The client has disconnected already. Kestrel would accept nobody after an exception.
                Ended();
            }
            catch (Exception e) when (e is OperationCanceledException or ChannelClosedException)
            {
                return null;
            }
        }
    }

    /// <summary>Called once for each accepted connection, when all its work is over.</summary>
    public void Ended() => _unended.Release();

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _unbound.Cancel();
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        _unbound.Cancel();
        _connections.Dispose();
        return ValueTask.CompletedTask;
    }
}
