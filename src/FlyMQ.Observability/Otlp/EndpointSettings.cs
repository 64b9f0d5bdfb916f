using System.Collections.Immutable;
using System.Net;

namespace FlyMQ.Observability.Otlp;

/// <summary>How the broker reaches a server over HTTP: a collector, or the issuer of tokens.</summary>
/// <param name="KeyPrefix">The start of the names of the files' keys, for messages.</param>
public sealed record EndpointSettings(string KeyPrefix)
{
    /// <summary>A file of certificates in PEM; null for those that the machine trusts.</summary>
    public string? Authorities { get; init; }

    /// <summary>The broker's certificate and its chain, in PEM.</summary>
    public string? ClientCertificate { get; init; }

    public string? ClientKey { get; init; }

    public IReadOnlyDictionary<string, string> Headers { get; init; } = ImmutableDictionary<string, string>.Empty;

    public bool FollowsRedirects { get; init; }

    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(10);

    public int MaxAnswerBytes { get; init; } = 4 << 20;

    /// <summary>The default follows the variables <c>http_proxy</c>, <c>https_proxy</c>, <c>all_proxy</c> and <c>no_proxy</c>.</summary>
    public IWebProxy Proxy { get; init; } = HttpClient.DefaultProxy;
}
