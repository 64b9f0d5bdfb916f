using System.Net.Security;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Security.Certificates;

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

    /// <exception cref="InvalidDataException">A file cannot be used. The message names its path and the cause.</exception>
    public SslClientAuthenticationOptions ToOptions() =>
        new()
        {
            CertificateChainPolicy = OfflineChains.Policy(
                Settings.Authorities is { } path ? CertificateFiles.CertificatesOf(path) : null
            ),
            ClientCertificateContext = Settings is { ClientCertificate: { } chain, ClientKey: { } key }
                ? CertificateFiles.Load(chain, key, password: null)
                : null,
        };

    private static T Named<T>(EndpointSettings settings, string key, string? path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InvalidDataException(
                $"{settings.KeyPrefix}{key} = \"{path}\" cannot be used: {e.Message}; accepted: {OtlpConnection.FileForm}, in PEM",
                e
            );
        }
    }
}
