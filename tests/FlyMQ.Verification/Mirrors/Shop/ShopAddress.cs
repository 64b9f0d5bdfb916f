using System.Security.Cryptography.X509Certificates;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using FlyMQ.Queues;

namespace FlyMQ.Verification.Mirrors.Shop;

/// <summary>All that the shop's applications know of a site. Their login is the same everywhere.</summary>
internal sealed record ShopAddress(string Bootstrap, string Registry, string AuthorityFile)
{
    public const string User = "shop",
        Password = "the-shops-own-secret";

    public T Kafka<T>(T config)
        where T : ClientConfig
    {
        config.BootstrapServers = Bootstrap;
        (config.SecurityProtocol, config.SaslMechanism) = (SecurityProtocol.SaslSsl, SaslMechanism.ScramSha256);
        (config.SaslUsername, config.SaslPassword, config.SslCaLocation) = (User, Password, AuthorityFile);
        config.ReconnectBackoffMaxMs = 500;
        return config;
    }

    public CachedSchemaRegistryClient NewRegistry() =>
        new(
            new SchemaRegistryConfig
            {
                Url = Registry,
                BasicAuthCredentialsSource = AuthCredentialsSource.UserInfo,
                BasicAuthUserInfo = $"{User}:{Password}",
            }
        );

    public QueueOptions Queue(string name) =>
        new()
        {
            BootstrapServers = Bootstrap,
            Group = name,
            Topics = { name },
            Login = QueueLogin.ScramSha256(User, Password),
            Tls = new QueueTls { Authorities = { X509CertificateLoader.LoadCertificateFromFile(AuthorityFile) } },
            Timeout = TimeSpan.FromSeconds(15),
        };
}
