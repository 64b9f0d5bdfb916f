using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace FlyMQ.Server.Tests.Exporters;

/// <summary>An HTTP server on a free loopback port. It plays a collector, an issuer or a proxy, and keeps the requests.</summary>
internal sealed class MockServer(WebApplication server) : IAsyncDisposable
{
    public ConcurrentQueue<(string Path, string UserAgent, byte[] Body)> Requests { get; } = new();

    public string Url => server.Urls.Single();

    public string HostAndPort => new Uri(Url).Authority;

    /// <param name="answer">Gets the request, and the number of those before it.</param>
    /// <param name="listen">Sets the protocol or TLS.</param>
    public static async Task<MockServer> StartAsync(
        Func<HttpContext, int, Task> answer,
        Action<ListenOptions>? listen = null
    )
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen ?? (_ => { })));
        var server = builder.Build();
        var mock = new MockServer(server);
        server.Run(async context =>
        {
            using var body = new MemoryStream();
            await context.Request.Body.CopyToAsync(body);
            mock.Requests.Enqueue((context.Request.Path, context.Request.Headers.UserAgent.ToString(), body.ToArray()));
            await answer(context, mock.Requests.Count - 1);
        });
        await server.StartAsync();
        return mock;
    }

    public ValueTask DisposeAsync() => server.DisposeAsync();
}
