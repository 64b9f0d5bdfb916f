using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>The hosts that a server's certificate is for, as clients check them.</summary>
public sealed class CertificateNames(X509Certificate2 certificate)
{
    /// <summary>The host names, wildcards included. A certificate without alternative names has its common name.</summary>
    public IReadOnlyList<string> Hosts =>
        Read(names => names.EnumerateDnsNames()) is [_, ..] hosts
            ? hosts
            : [certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)];

    /// <param name="host">A host name or an IP address.</param>
    public bool Covers(string host)
    {
        try
        {
            return certificate.MatchesHostname(host);
        }
        catch (Exception error) when (error is ArgumentException or CryptographicException)
        {
            // No client accepts a malformed host or extension either.
            return false;
        }
    }

    public override string ToString() =>
        string.Join(", ", Hosts.Concat(Read(names => names.EnumerateIPAddresses().Select(address => $"{address}"))));

    private List<string> Read(Func<X509SubjectAlternativeNameExtension, IEnumerable<string>> select)
    {
        try
        {
            return [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(select)];
        }
        catch (CryptographicException)
        {
            // A malformed extension names nothing.
            return [];
        }
    }
}
