using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Contracts.Registries;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Schemas;

/// <summary>Opens the registry of a mirror's source.</summary>
public static class SchemaSources
{
    private const int MaxAnswerBytes = 32 << 20,
        MaxUrlLength = 2048;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <exception cref="RefusedException">The stored settings cannot be decrypted.</exception>
    public static ISchemaSource Open(MirrorImage mirror, MirrorCluster cluster)
    {
        var (parts, services) = (cluster.Node, cluster.Registry.Value);
        if (mirror.Settings.RegistryUrl is not null)
        {
            var stored = cluster.Mirrors.Seal.OpenRegistry(mirror.Settings.SealedRegistry, parts.Metadata.Image.Secret);
            return new RestSchemas(ClientOf(stored), services, parts.Time);
        }

        var source = MirrorSources.SettingsOf(mirror, cluster);
        var settings = FlyMQ.Mirroring.Source.SourceSettings.ConnectionOf(source, mirror.Name);
        return new BrokerSchemas(
            new ClusterClient(
                BrokerAddress.ParseList(source.Bootstrap),
                settings with
                {
                    MaxAnswerBytes = MaxAnswerBytes,
                }
            ),
            mirror.SourceClusterId,
            parts.Metadata.Image.ClusterIdText,
            services.Store.MaxBytes
        );
    }

    /// <summary>No message repeats the address, because it may hold a password.</summary>
    /// <exception cref="FormatException">The settings cannot be used.</exception>
    public static SourceRegistry ClientOf(MirrorRegistry registry)
    {
        if (
            registry.Url.Length > MaxUrlLength
            || !Uri.TryCreate(registry.Url, UriKind.Absolute, out var url)
            || url.Scheme is not ("http" or "https")
        )
        {
            throw new FormatException("The registry's address is not accepted. Write it like http://registry:8081.");
        }

        var login =
            registry.User is { } user ? $"{user}:{registry.Password}"
            : url.UserInfo.Length > 0 ? Uri.UnescapeDataString(url.UserInfo)
            : null;
        return new SourceRegistry(url, login, "--schemas-from", "--schemas-user", AuthoritiesOf(registry))
        {
            Timeout = Timeout,
        };
    }

    /// <exception cref="RefusedException">The source has more than this cluster could hold.</exception>
    public static void RequireRoom(long bytes, long maxBytes)
    {
        if (bytes > maxBytes)
        {
            throw new RefusedException(
                Refusal.Request,
                $"The source's schemas take more than the {maxBytes} bytes that a node with this much memory holds."
            );
        }
    }

    private static X509Certificate2Collection? AuthoritiesOf(MirrorRegistry registry)
    {
        const string Unusable = "The registry's trusted certificates are no PEM certificates.";
        if (registry.TrustedCertificates is not { } pem)
        {
            return null;
        }

        try
        {
            var authorities = new X509Certificate2Collection();
            authorities.ImportFromPem(pem);
            return authorities.Count > 0 ? authorities : throw new FormatException(Unusable);
        }
        catch (CryptographicException error)
        {
            throw new FormatException(Unusable, error);
        }
    }
}
