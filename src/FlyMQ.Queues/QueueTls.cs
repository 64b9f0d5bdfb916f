using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Queues;

/// <summary>
/// The certificates for TLS. A broker's certificate must be for the host name under which it is reached. The caller
/// disposes the certificates, after the consumer.
/// </summary>
public sealed class QueueTls
{
    /// <summary>The root certificates to trust. If there are none, those of the machine are trusted.</summary>
    public X509Certificate2Collection Authorities { get; } = [];

    /// <summary>For a listener that asks for a client's certificate: one with its private key, and any intermediate ones.</summary>
    public X509Certificate2Collection ClientCertificates { get; } = [];
}
