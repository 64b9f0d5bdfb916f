using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Client.Admin;
using FlyMQ.Client.Brokers;
using FlyMQ.Files.Platforms;

namespace FlyMQ.Broker.Mirroring;

/// <summary>Turns what a user has said of a mirror's source into the settings of a client. No message has a secret.</summary>
internal static class SourceSettings
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <exception cref="FormatException">The mechanism is unknown, or a certificate or the key cannot be used.</exception>
    public static ConnectionSettings ConnectionOf(MirrorSource source, string mirror) =>
        new(
            $"flymq-mirror-{mirror}",
            Timeout,
            source.Tls is { } tls ? TlsOf(tls) : null,
            source.Sasl is { } sasl ? LoginOf(sasl) : null
        );

    /// <summary>For example <c>TLS, SCRAM-SHA-512 as anna</c>.</summary>
    public static string SecurityOf(MirrorSource source)
    {
        var transport = source.Tls switch
        {
            null => "plain text",
            { CertificateChain: null } => "TLS",
            _ => "TLS with a client certificate",
        };
        var check = source.Tls is { CheckHostName: false } ? ", host names not checked" : "";
        return source.Sasl is { } sasl ? $"{transport}{check}, {sasl}" : transport + check;
    }

    private static SaslLogin LoginOf(MirrorSasl sasl) =>
        sasl.Mechanism is not (SaslLogin.Plain or SaslLogin.ScramSha256 or SaslLogin.ScramSha512)
            ? throw new FormatException(
                $"sasl.mechanism is not accepted. Accepted: {SaslLogin.Plain}, {SaslLogin.ScramSha256}, {SaslLogin.ScramSha512}"
            )
        : sasl.User.Length == 0 || sasl.Password.Length == 0
            ? throw new FormatException("sasl needs a user and a password.")
        : new SaslLogin(sasl.Mechanism, sasl.User, sasl.Password);

    private static TlsClient TlsOf(MirrorTls tls)
    {
        var trusted = tls.TrustedCertificates is { } pem ? CertificatesOf(pem, "tls.trusted_certificates") : [];
        var own = (tls.CertificateChain, tls.PrivateKey) switch
        {
            (null, null) => null,
            ({ } chain, { } key) => OwnOf(CertificatesOf(chain, "tls.certificate_chain"), key),
            _ => throw new FormatException("tls.certificate_chain and tls.private_key need each other."),
        };
        return new TlsClient(trusted, own) { ChecksHostName = tls.CheckHostName };
    }

    private static X509Certificate2Collection CertificatesOf(string pem, string field)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(pem);
        }
        catch (CryptographicException error)
        {
            throw new FormatException($"{field} has a damaged certificate.", error);
        }

        return certificates.Count > 0 ? certificates : throw new FormatException($"{field} has no PEM certificate.");
    }

    private static SslStreamCertificateContext OwnOf(X509Certificate2Collection chain, string key)
    {
        try
        {
            var leaf = X509Certificate2.CreateFromPem(chain[0].ExportCertificatePem(), key);
            return SslStreamCertificateContext.Create(Platform.Tls.ForHandshakes(leaf), chain, offline: true);
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException or NotSupportedException)
        {
            throw new FormatException(
                "tls.private_key has to be the key of the chain's first certificate, as PEM and not encrypted.",
                error
            );
        }
    }
}
