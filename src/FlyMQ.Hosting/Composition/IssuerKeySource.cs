using FlyMQ.Security.Certificates;

namespace FlyMQ.Hosting.Composition;

/// <summary>Reads the keys of the issuer of OAuth tokens, from a file or from an address.</summary>
internal static class IssuerKeySource
{
    private const int MaxBytes = 1 << 20;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);

    public static Func<CancellationToken, Task<string>> Of(string location)
    {
        if (!IsAddress(location))
        {
            return cancellation => File.ReadAllTextAsync(location, cancellation);
        }

        var handler = new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.FromMinutes(5), SslOptions = { CertificateChainPolicy = OfflineChains.Policy(authorities: null) } };
        // It lives as long as the process.
        var client = new HttpClient(handler) { Timeout = Limit, MaxResponseContentBufferSize = MaxBytes };
        return cancellation => client.GetStringAsync(new Uri(location), cancellation);
    }

    internal static bool IsAddress(string location) => location.StartsWith("https://", StringComparison.OrdinalIgnoreCase) || location.StartsWith("http://", StringComparison.OrdinalIgnoreCase);
}
