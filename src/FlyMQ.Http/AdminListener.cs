using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Http;

/// <summary>
/// Listens for clients of the admin API, or of the schema registry. The HTTP server starts with the first connection, because most brokers are never asked, and it takes memory. A port that is taken is a line in the log, and the
/// broker serves its clients all the same.
/// </summary>
public sealed class AdminListener : IAsyncDisposable
{
    private static readonly TimeSpan RestAfterError = TimeSpan.FromMilliseconds(100);

    private readonly IHttpApi _api;
    private readonly Action<ListenOptions>? _tls;
    private readonly ILoggerFactory _loggers;
    private readonly IListenerEvents _events;
    private readonly IReadOnlyList<Socket> _listeners = [];
    private readonly Job _job;
    private readonly Channel<Socket> _accepted;
    private readonly SemaphoreSlim _starting = new(1);
    private volatile AdminServer? _server;

    /// <param name="address">The address to bind.</param>
    /// <param name="api">Answers the requests.</param>
    /// <param name="tls">Adds TLS to the listener; null without TLS.</param>
    public AdminListener(ListenAddress address, IHttpApi api, Action<ListenOptions>? tls, JobBoard jobs, ILoggerFactory loggers)
    {
        (_api, _tls, _loggers) = (api, tls, loggers);
        _events = api.Events;
        _job = jobs.New($"HTTP listener on {address}");
        _accepted = Channel.CreateBounded<Socket>(Math.Min(api.MaxConnections, AdminConnections.Max));
        try
        {
            _listeners = ListeningSockets.Open(address);
        }
        catch (SocketException error)
        {
            _events.NotListening(address.ToString(), error.Message);
            return;
        }

        Bound = (IPEndPoint)_listeners[0].LocalEndPoint!;
        var url = $"{(tls is null ? "http" : "https")}://{HostPort.Join(address.Host, Bound.Port)}";
        _events.Listening(url);
        if (tls is null && !address.IsLoopback)
        {
            _events.Readable(url);
        }
    }

    /// <summary>The first address that is bound; null when it could not be.</summary>
    public IPEndPoint? Bound { get; }

    /// <summary>Whether somebody has connected.</summary>
    internal bool HasServer => _server is not null;

    /// <summary>Begins to serve clients. Those that have connected before have waited.</summary>
    public void Open()
    {
        foreach (var listener in _listeners)
        {
            _job.Start(stopping => AcceptAsync(listener, stopping));
        }
    }

    public async ValueTask DisposeAsync()
    {
        var stopped = _job.DisposeAsync();
        foreach (var listener in _listeners)
        {
            listener.Dispose();
        }

        await stopped.ConfigureAwait(false);
        _accepted.Writer.Complete();
        if (_server is { } server)
        {
            await server.DisposeAsync().ConfigureAwait(false);
        }

        while (_accepted.Reader.TryRead(out var left))
        {
            left.Dispose();
        }

        _starting.Dispose();
    }

    private async Task AcceptAsync(Socket listener, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            Socket? socket = null;
            try
            {
                socket = await listener.AcceptAsync(stopping).ConfigureAwait(false);
                if (_server is null)
                {
                    await StartAsync().ConfigureAwait(false);
                }

                await _accepted.Writer.WriteAsync(socket, stopping).ConfigureAwait(false);
                socket = null;
            }
            catch (Exception) when (stopping.IsCancellationRequested)
            {
                // The broker stops.
            }
            catch (SocketException error)
            {
                // Out of file handles, most likely. Clients wait in the backlog.
                _events.CannotAccept(error.Message);
                await Task.Delay(RestAfterError, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception error)
            {
                _events.NotStarted(error);
            }
            finally
            {
                socket?.Dispose();
            }
        }
    }

    private async Task StartAsync()
    {
        // The caller may be the thread that polls all sockets of the process.
        await Task.Yield();
        await _starting.WaitAsync(_job.Stopping).ConfigureAwait(false);
        try
        {
            _server ??= await AdminServer.StartAsync(Bound!, _accepted.Reader, _api, _tls, _loggers).ConfigureAwait(false);
        }
        finally
        {
            _starting.Release();
        }
    }
}
