using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using IPNetwork = System.Net.IPNetwork;

namespace FlyMQ.Http;

/// <summary>Finds out whose request a proxy has forwarded. Safe to call from any thread.</summary>
/// <param name="networks">The addresses whose X-Forwarded headers are believed.</param>
public sealed class TrustedProxies(IReadOnlyList<IPNetwork> networks, ILoggerFactory loggers)
{
    private const string ForwardedFor = "X-Forwarded-For";

    private static readonly string[] MarksOfProxies =
    [
        ForwardedFor,
        "X-Forwarded-Host",
        "X-Forwarded-Proto",
        "X-Real-IP",
        "Forwarded",
        "Via",
    ];

    private int _hasWarned;

    private ForwardedHeadersMiddleware Forwarded => field ??= NewMiddleware();

    /// <summary>Gives a request the scheme and host that its client has used, and returns that client.</summary>
    /// <returns>The last proxy in place of a client whom no trusted proxy names.</returns>
    public (IPEndPoint Remote, bool IsProxy) ClientOf(HttpContext context)
    {
        var (connection, headers) = (context.Connection, context.Request.Headers);
        var peer = new IPEndPoint(connection.RemoteIpAddress!, connection.RemotePort);
        if (!MarksOfProxies.Any(headers.ContainsKey))
        {
            return (peer, IsProxy: false);
        }

        if (!IsTrusted(peer.Address))
        {
            if (Interlocked.Exchange(ref _hasWarned, 1) == 0)
            {
                new AdminEvents(loggers.CreateLogger("FlyMQ.Admin")).UntrustedProxy(Plain(peer.Address));
            }

            return (peer, IsProxy: true);
        }

        var namesClient = headers.GetCommaSeparatedValues(ForwardedFor).Length > 0;
        Forwarded.ApplyForwarders(context);
        var client = connection.RemoteIpAddress!;
        // The middleware takes entries off the header until an address is not trusted, or the next entry is no address.
        var isProxy = !namesClient || (IsTrusted(client) && headers.ContainsKey(ForwardedFor));
        return (new IPEndPoint(client, peer.Port), isProxy);
    }

    private static IPAddress Plain(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    private bool IsTrusted(IPAddress address) => networks.Any(network => network.Contains(Plain(address)));

    private ForwardedHeadersMiddleware NewMiddleware()
    {
        var options = new ForwardedHeadersOptions
        {
            ForwardedHeaders =
                ForwardedHeaders.XForwardedFor | ForwardedHeaders.XForwardedHost | ForwardedHeaders.XForwardedProto,
            ForwardLimit = null,
        };
        // The framework would trust loopback.
        options.KnownProxies.Clear();
        options.KnownIPNetworks.Clear();
        foreach (var network in networks)
        {
            options.KnownIPNetworks.Add(network);
        }

        return new ForwardedHeadersMiddleware(_ => Task.CompletedTask, loggers, Options.Create(options));
    }
}
