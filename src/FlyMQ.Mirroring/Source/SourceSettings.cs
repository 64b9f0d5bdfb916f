using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Platforms;
using FlyMQ.Client.Brokers;
using FlyMQ.Protocol;

namespace FlyMQ.Mirroring.Source;

/// <summary>Turns what a user has said of a mirror's source into the settings of a client. No message has a secret.</summary>
public static class SourceSettings
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private static readonly Dictionary<ApiKey, short> OldestVersions = new()
    {
        // Tells the start of the log.
        [ApiKey.Fetch] = 5,
        // Answers with one offset.
        [ApiKey.ListOffsets] = 1,
        // Can ask without creating a topic.
        [ApiKey.Metadata] = 4,
        // Can ask for all topics.
        [ApiKey.OffsetFetch] = 2,
        // Tells a topic's own keys from those of its brokers.
        [ApiKey.DescribeConfigs] = 1,
        // Knows prefixes.
        [ApiKey.DescribeAcls] = 1,
        // Is followed by SaslAuthenticate.
        [ApiKey.SaslHandshake] = 1,
    };

    /// <exception cref="FormatException">The mechanism is unknown, or a certificate or the key cannot be used.</exception>
    public static ConnectionSettings ConnectionOf(MirrorSource source, string mirror) =>
        new(
            $"flymq-mirror-{mirror}",
            Timeout,
            source.Tls is { } tls ? TlsOf(tls) : null,
            source.Sasl is { } sasl ? LoginOf(sasl) : null
        )
        {
            OldestVersions = OldestVersions,
        };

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

    private static ILogin LoginOf(MirrorSasl sasl) =>
        sasl switch
        {
            {
                Mechanism: not (
                    SaslLogin.Plain
                    or SaslLogin.ScramSha256
                    or SaslLogin.ScramSha512
                    or MirrorSasl.OAuthBearer
                )
            } => throw new FormatException(
                $"sasl.mechanism is not accepted. Accepted: {SaslLogin.Plain}, {SaslLogin.ScramSha256}, {SaslLogin.ScramSha512}, {MirrorSasl.OAuthBearer}"
            ),
            { User: "" } or { Password: "" } => throw new FormatException("sasl needs a user and a password."),
            { Mechanism: MirrorSasl.OAuthBearer, Tokens: { } tokens } => LoginOf(sasl, tokens),
            { Mechanism: not MirrorSasl.OAuthBearer, Tokens: null } => new SaslLogin(
                sasl.Mechanism,
                sasl.User,
                sasl.Password
            ),
            _ => throw new FormatException($"sasl.tokens and the mechanism {MirrorSasl.OAuthBearer} need each other."),
        };

    private static BearerLogin LoginOf(MirrorSasl sasl, MirrorTokens tokens)
    {
        var address = MirrorTokens.AddressOf(tokens.Endpoint)
            ?? throw new FormatException(
                "sasl.tokens.endpoint is no address with https:// or http://, or has a login in it."
            );
        var extensions = tokens.Extensions ?? new Dictionary<string, string>();
        if (
            extensions.Any(pair =>
                pair.Key is "" or "auth"
                || !pair.Key.All(char.IsAsciiLetter)
                || pair.Value?.All(c => c is >= ' ' and <= '~') != true
            )
        )
        {
            throw new FormatException(
                "sasl.tokens.extensions needs names of letters other than auth, and values of printable ASCII."
            );
        }

        var trusted = tokens.TrustedCertificates is { } pem
            ? CertificatesOf(pem, "sasl.tokens.trusted_certificates")
            : [];
        var tls = new TlsClient(trusted, own: null) { ChecksDatesOfAuthorities = false };
        var endpoint = new TokenEndpoint(address, sasl.User, sasl.Password, tokens.Scope, tls);
        return new BearerLogin(endpoint, sasl.User, extensions, TimeProvider.System);
    }

    private static TlsClient TlsOf(MirrorTls tls)
    {
        var trusted = tls.TrustedCertificates is { } pem ? CertificatesOf(pem, "tls.trusted_certificates") : [];
        var own = (tls.CertificateChain, tls.PrivateKey) switch
        {
            (null, null) => null,
            ({ } chain, { } key) => OwnOf(CertificatesOf(chain, "tls.certificate_chain"), key),
            _ => throw new FormatException("tls.certificate_chain and tls.private_key need each other."),
        };
        return new TlsClient(trusted, own) { ChecksHostName = tls.CheckHostName, ChecksDatesOfAuthorities = false };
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
