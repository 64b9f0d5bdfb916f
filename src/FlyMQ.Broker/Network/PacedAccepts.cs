using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Lets a server accept no faster than its connections begin. Kestrel accepts at once and queues each connection for the thread pool, and only there the server counts it. So a flood could take all
/// file handles, and fill the queue in which other clients' answers wait. With pacing, the flood waits in the socket's backlog. Safe to call from any thread.
/// </summary>
internal sealed class PacedAccepts
{
    /// <summary>The most connections that are accepted and have not begun. Each address holds one more.</summary>
    internal const int MaxQueued = 16;

    private readonly SemaphoreSlim _places = new(MaxQueued);

    /// <summary>Makes a transport the server's only one, and paces it. Each connection has to call <see cref="Begin"/> before anything else.</summary>
    /// <param name="services">The server's.</param>
    /// <param name="transport">Null for Kestrel's sockets.</param>
    public void AddTo(IServiceCollection services, IConnectionListenerFactory? transport = null) => services
        .RemoveAll<IConnectionListenerFactory>()
        .AddSingleton<SocketTransportFactory>()
        .AddSingleton(provider => Over(transport ?? provider.GetRequiredService<SocketTransportFactory>()));

    internal IConnectionListenerFactory Over(IConnectionListenerFactory transport) => new Factory(transport, _places);

    public void Begin() => _places.Release();

    private sealed class Factory(IConnectionListenerFactory transport, SemaphoreSlim places) : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
            new Listener(await transport.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), places);
    }

    private sealed class Listener(IConnectionListener listener, SemaphoreSlim places) : IConnectionListener
    {
        public EndPoint EndPoint => listener.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            var connection = await listener.AcceptAsync(cancellationToken).ConfigureAwait(false);
            if (connection is not null)
            {
                // The wait is short, because every queued connection begins, also while the server stops.
                await places.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            }

            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => listener.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => listener.DisposeAsync();
    }
}
