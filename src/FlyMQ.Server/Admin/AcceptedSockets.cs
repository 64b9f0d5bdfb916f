using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Admin;

/// <summary>Gives Kestrel the sockets that <see cref="AdminListener"/> has accepted.</summary>
internal sealed class AcceptedSockets(ChannelReader<Socket> sockets, ILoggerFactory loggers) : IConnectionListenerFactory, IConnectionListener
{
    // Connections run on the thread pool, without queues of their own. Requests have no body, so a connection need not read much ahead.
    private readonly SocketConnectionContextFactory _connections = new(
        new SocketConnectionFactoryOptions { IOQueueCount = 0, MaxReadBufferSize = 32 << 10 }, loggers.CreateLogger("Microsoft.AspNetCore.Server.Kestrel"));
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
                var socket = await sockets.ReadAsync(_unbound.Token).ConfigureAwait(false);
                socket.NoDelay = true;
                return _connections.Create(socket);
            }
            catch (SocketException)
            {
                // The client has disconnected already. Kestrel would accept nobody after an exception.
            }
            catch (Exception e) when (e is OperationCanceledException or ChannelClosedException)
            {
                return null;
            }
        }
    }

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
