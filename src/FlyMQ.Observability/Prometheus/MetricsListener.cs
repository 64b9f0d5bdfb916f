using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Prometheus;

/// <summary>
/// Serves <c>/metrics</c> over HTTP, and nothing else. Binds while the broker starts: a port that is taken is a line in the log, and the broker serves its
/// clients all the same.
/// </summary>
public sealed class MetricsListener : IAsyncDisposable
{
    /// <summary>More connections than scrapers need. With one more, the oldest one has to go.</summary>
    internal const int EffectiveMaxConnections = 64;

    private const long MaxKeptBytes = 64 << 20;

    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(1);

    private readonly ListenAddress _address;
    private readonly SharedPages _pages;
    private readonly ScraperConnections _connections = new(EffectiveMaxConnections, MaxKeptBytes);
    private readonly ILoggerFactory _loggers;
    private readonly MetricsEvents _events;
    private readonly Task _starting;
    private KestrelHost? _host;

    /// <param name="address">The address to bind.</param>
    /// <param name="write">Writes the page.</param>
    /// <param name="loggers">For what there is to tell.</param>
    public MetricsListener(ListenAddress address, Func<ExpositionWriter, CancellationToken, Task> write, ILoggerFactory loggers)
    {
        _address = address;
        _pages = new SharedPages(write);
        _loggers = loggers;
        _events = new MetricsEvents(loggers.CreateLogger("FlyMQ.Metrics"));
        // Making a host takes some milliseconds, which the broker's start should not.
        _starting = Task.Run(StartAsync);
    }

    /// <summary>The address that was bound, once it is; null when it could not be.</summary>
    public async Task<Uri?> BoundAsync()
    {
        await _starting.ConfigureAwait(false);
        return _host?.Urls.FirstOrDefault() is { } url ? new Uri(url) : null;
    }

    /// <summary>The port that was bound, once it is; null when it could not be.</summary>
    public async Task<int?> BoundPortAsync() => (await BoundAsync().ConfigureAwait(false))?.Port;

    public async ValueTask DisposeAsync()
    {
        await _starting.ConfigureAwait(false);
        if (_host is null)
        {
            return;
        }

        using var limit = new CancellationTokenSource(StopLimit);
        await _host.StopAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _host.DisposeAsync().ConfigureAwait(false);
    }

    private void Bind(KestrelServerOptions kestrel)
    {
        kestrel.Limits.MaxRequestBodySize = 0;
        if (_address is { Host: "localhost", Port: > 0 })
        {
            // 127.0.0.1 and, where the machine has it, ::1.
            kestrel.ListenLocalhost(_address.Port, Count);
        }
        else if (_address.IsEveryAddress && _address.Host == "*")
        {
            kestrel.ListenAnyIP(_address.Port, Count);
        }
        else
        {
            kestrel.Listen(_address.Addresses[0], _address.Port, Count);
        }
    }

    private void Count(ListenOptions listener) => listener.Use(next => async connection =>
    {
        var scraper = _connections.Add(connection);
        // The requests of the connection find it there.
        connection.Features.Set(scraper);
        try
        {
            await HttpSockets.ServeAsync(connection, next).ConfigureAwait(false);
        }
        finally
        {
            _connections.Remove(scraper);
        }
    });

    private async Task StartAsync()
    {
        try
        {
            _host = new KestrelHost(_loggers, Bind, services => services.Configure<SocketTransportOptions>(
                sockets => (sockets.MaxReadBufferSize, sockets.MaxWriteBufferSize) = (HttpSockets.ReadAheadBytes, HttpSockets.WriteAheadBytes)));
            await _host.StartAsync(AnswerAsync, CancellationToken.None).ConfigureAwait(false);
            _events.Listening(_address.Port == 0 ? new Uri(_host.Urls.First()).Authority : _address.ToString());
        }
        catch (Exception error)
        {
            // Metrics are not worth a broker, whatever it is.
            _events.NotListening(_address.ToString(), error.Message);
        }
    }

    private async Task AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        if (request.Path != "/metrics")
        {
            response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            response.StatusCode = StatusCodes.Status405MethodNotAllowed;
            response.Headers.Allow = "GET, HEAD";
            return;
        }

        var format = ContentNegotiation.FormatOf(request.Headers.Accept);
        var gzip = ContentNegotiation.TakesGzip(request.Headers.AcceptEncoding);
        response.Headers.ContentType = ContentNegotiation.ContentType(format);
        response.Headers.Vary = "Accept, Accept-Encoding";
        if (gzip)
        {
            response.Headers.ContentEncoding = "gzip";
        }

        if (HttpMethods.IsHead(request.Method))
        {
            return;
        }

        var scraper = context.Features.GetRequiredFeature<ScraperConnection>();
        _connections.Set(scraper, isAsking: true);
        try
        {
            var page = await _pages.NextAsync(format).WaitAsync(context.RequestAborted).ConfigureAwait(false);
            _connections.Read(scraper, page);
            if (gzip)
            {
                response.ContentLength = page.CompressedBytes;
                await page.SendCompressedAsync(response.Body, context.RequestAborted).ConfigureAwait(false);
            }
            else
            {
                await page.SendTextAsync(response.Body, context.RequestAborted).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The scraper has disconnected, or had to.
        }
        catch (Exception error)
        {
            _events.ScrapeFailed(error);
            // Half a page must not look like a whole one.
            context.Abort();
        }
        finally
        {
            _connections.Set(scraper, isAsking: false);
        }
    }
}
