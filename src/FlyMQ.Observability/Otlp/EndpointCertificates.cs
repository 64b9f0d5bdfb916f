using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Security.Certificates;
using FlyMQ.Server.Options;

namespace FlyMQ.Observability.Otlp;

/// <summary>The contents of an endpoint's files for TLS. Two readings are equal unless a file has changed.</summary>
internal sealed record EndpointCertificates(EndpointSettings Settings, string? Authorities, string? Chain, string? Key)
{
    private const string AuthoritiesKey = "certificate_file",
        ChainKey = "client_certificate_file",
        KeyKey = "client_key_file";

    /// <exception cref="InvalidDataException">A file cannot be read. The message names its key and path.</exception>
    public static EndpointCertificates Read(EndpointSettings settings)
    {
        string? Text(string key, string? path) =>
            path is null ? null : Named(settings, key, path, () => File.ReadAllText(path));

        return new(
            settings,
            Text(AuthoritiesKey, settings.Authorities),
            Text(ChainKey, settings.ClientCertificate),
            Text(KeyKey, settings.ClientKey)
        );
    }

    /// <exception cref="InvalidDataException">A file cannot be used. The message names its key and path.</exception>
    public SslClientAuthenticationOptions ToOptions()
    {
        var trusted = Authorities is null
            ? null
            : Named(Settings, AuthoritiesKey, Settings.Authorities, () => Certificates(Authorities));
        var options = new SslClientAuthenticationOptions { CertificateChainPolicy = OfflineChains.Policy(trusted) };
        if (Chain is not null && Key is not null)
        {
            var chain = Named(Settings, ChainKey, Settings.ClientCertificate, () => Certificates(Chain));
            options.ClientCertificateContext = Named(Settings, KeyKey, Settings.ClientKey, () =>
                SslStreamCertificateContext.Create(X509Certificate2.CreateFromPem(Chain, Key), chain, offline: true)
            );
        }

        return options;
    }

    private static X509Certificate2Collection Certificates(string pem)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(pem);
        return certificates.Count > 0
            ? certificates
            : throw new CryptographicException("there is no certificate in it");
    }

    private static T Named<T>(EndpointSettings settings, string key, string? path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or CryptographicException
                        or ArgumentException
                        or NotSupportedException
            )
        {
            throw new InvalidDataException(
                $"{settings.KeyPrefix}{key} = \"{path}\" cannot be used: {e.Message}; accepted: {OtlpConnection.FileForm}, in PEM",
                e
            );
        }
    }
}
