using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Http;

/// <summary>The HTTP server of the admin API or the schema registry, with the limits of its clients.</summary>
internal sealed class AdminServer : IAsyncDisposable
{
    private const int MaxHeaderBytes = 16 * 1024, MaxHeaders = 50;

    /// <summary>A route may allow more.</summary>
    internal const int MaxBodyBytes = 1 << 20;

    private static readonly TimeSpan HeaderTime = TimeSpan.FromSeconds(10), IdleTime = TimeSpan.FromMinutes(1), StopLimit = TimeSpan.FromSeconds(1);

    private readonly KestrelHost _host;

    private AdminServer(KestrelHost host) => _host = host;

    /// <param name="address">The address that clients connect to.</param>
    /// <param name="sockets">Clients that have connected.</param>
    /// <param name="api">Answers the requests.</param>
    /// <param name="tls">Adds TLS to the listener; null without TLS.</param>
    public static async Task<AdminServer> StartAsync(
        IPEndPoint address, ChannelReader<Socket> sockets, IHttpApi api, Action<ListenOptions>? tls, ILoggerFactory loggers)
    {
        var connections = new AdminConnections(api.Counts, api.MaxConnections);
        var accepted = new AcceptedSockets(sockets, loggers, api.MaxConnections);
        var host = new KestrelHost(loggers, Listen, transport: accepted);
        new RejectedRequests(api.Counts).Observe(host.Events);
        await host.StartAsync(api.AnswerAsync, CancellationToken.None).ConfigureAwait(false);
        return new AdminServer(host);

        void Listen(KestrelServerOptions kestrel)
        {
            // Answers are written by threads that may wait for their client.
            kestrel.AllowSynchronousIO = true;
            kestrel.Limits.MaxRequestBodySize = MaxBodyBytes;
            kestrel.Limits.MaxRequestHeadersTotalSize = MaxHeaderBytes;
            kestrel.Limits.MaxRequestLineSize = api.MaxRequestLineBytes;
            kestrel.Limits.MaxRequestHeaderCount = MaxHeaders;
            kestrel.Limits.RequestHeadersTimeout = HeaderTime;
            kestrel.Limits.KeepAliveTimeout = IdleTime;
            kestrel.Listen(address, listen =>
            {
                // With HTTP/2 a connection could have many requests at once.
                listen.Protocols = HttpProtocols.Http1;
                listen.Use(next => async connection =>
                {
                    try
                    {
                        await ServeAsync(connection, next, connections, api).ConfigureAwait(false);
                    }
                    finally
                    {
                        accepted.Ended();
                    }
                });
                tls?.Invoke(listen);
            });
        }
    }

    public async ValueTask DisposeAsync()
    {
        using var limit = new CancellationTokenSource(StopLimit);
        await _host.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _host.DisposeAsync().ConfigureAwait(false);
    }

    private static async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next, AdminConnections connections, IHttpApi api)
    {
        var client = api.NewClient((IPEndPoint)connection.RemoteEndPoint!);
        var place = connections.Add(client, connection);
        // The requests of the connection find it there.
        connection.Features.Set(place);
        try
        {
            await HttpSockets.ServeAsync(connection, next).ConfigureAwait(false);
        }
        finally
        {
            connections.Remove(place);
            client.LogOut();
        }
    }
}
