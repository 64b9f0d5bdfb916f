using System.Diagnostics;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Network;

/// <summary>
/// A Kestrel server without ASP.NET's host, which slows the broker's start and is of no use here. Every listener accepts at a pace (<see cref="PacedAccepts"/>), and its connections
/// take turns on their threads (<see cref="YieldingTransport"/>).
/// </summary>
public sealed class KestrelHost : IAsyncDisposable
{
    private readonly ServiceProvider _services;
    private readonly IServer _server;

    /// <param name="loggers">For Kestrel's own lines.</param>
    /// <param name="listen">Adds the listeners, and sets their limits.</param>
    /// <param name="change">Replaces services of Kestrel.</param>
    /// <param name="transport">Null for Kestrel's sockets.</param>
    public KestrelHost(ILoggerFactory loggers, Action<KestrelServerOptions> listen, Action<IServiceCollection>? change = null, IConnectionListenerFactory? transport = null)
    {
        var services = new ServiceCollection().AddOptions().AddMetrics().AddSingleton(loggers).AddSingleton(typeof(ILogger<>), typeof(Logger<>)).AddSingleton<DiagnosticSource>(Events);
        new ServicesOnly(services).UseKestrelCore();
        var accepts = new PacedAccepts();
        accepts.AddTo(services, transport);
        services.Configure<KestrelServerOptions>(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.ConfigureEndpointDefaults(listener => listener.Use(next => connection =>
            {
                accepts.Begin();
                var yielding = new YieldingTransport(connection.Transport, TimeProvider.System);
                connection.Transport = yielding;
                connection.Features.Set(yielding);
                return next(connection);
            }));
            listen(kestrel);
        });
        change?.Invoke(services);
        _services = services.BuildServiceProvider();
        _server = _services.GetRequiredService<IServer>();
    }

    /// <summary>Kestrel's diagnostic events.</summary>
    public DiagnosticListener Events { get; } = new("Microsoft.AspNetCore");

    /// <summary>The addresses that are bound, as URLs.</summary>
    public ICollection<string> Urls => _server.Features.GetRequiredFeature<IServerAddressesFeature>().Addresses;

    /// <summary>Binds and begins to accept.</summary>
    /// <param name="answer">Answers requests of HTTP. Null if the listeners serve their connections themselves.</param>
    /// <param name="cancellation">Ends the start.</param>
    /// <exception cref="IOException">An address cannot be bound.</exception>
    public Task StartAsync(RequestDelegate? answer, CancellationToken cancellation) => _server.StartAsync(new Application(answer), cancellation);

    /// <summary>Stops accepting, and waits for the connections. Cancellation aborts them.</summary>
    public Task StopAsync(CancellationToken cancellation) => _server.StopAsync(cancellation);

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync().ConfigureAwait(false);
        Events.Dispose();
    }

    private sealed class Application(RequestDelegate? answer) : IHttpApplication<HttpContext>
    {
        public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

        public Task ProcessRequestAsync(HttpContext context)
        {
            if (context.RequestAborted.IsCancellationRequested)
            {
                // No answer can reach the client. By itself Kestrel would work through all requests that the connection has left, and keep their bytes meanwhile.
                context.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();
                return Task.CompletedTask;
            }

            return (answer ?? throw new InvalidOperationException("This server speaks no HTTP."))(context);
        }

        public void DisposeContext(HttpContext context, Exception? exception)
        {
        }
    }

    /// <summary>Kestrel's services are internal. It registers them only with the builder of a host.</summary>
    private sealed class ServicesOnly(IServiceCollection services) : IWebHostBuilder
    {
        public IWebHostBuilder ConfigureServices(Action<IServiceCollection> configureServices)
        {
            configureServices(services);
            return this;
        }

        public IWebHostBuilder ConfigureServices(Action<WebHostBuilderContext, IServiceCollection> configureServices) => throw new NotSupportedException();

        public IWebHostBuilder ConfigureAppConfiguration(Action<WebHostBuilderContext, IConfigurationBuilder> configureDelegate) => throw new NotSupportedException();

        public string? GetSetting(string key) => throw new NotSupportedException();

        public IWebHostBuilder UseSetting(string key, string? value) => throw new NotSupportedException();

        [Obsolete("There is no host.")]
        public IWebHost Build() => throw new NotSupportedException();
    }
}
