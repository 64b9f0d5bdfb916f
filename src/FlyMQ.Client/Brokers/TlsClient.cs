using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Client.Brokers;

/// <summary>The client's side of TLS. It checks the broker's chain and name. Like Kafka's clients, it checks no revocation.</summary>
/// <param name="authorities">The certificates to trust. If it is empty, the roots of the machine are trusted.</param>
/// <param name="own">The certificate to show, if any.</param>
internal sealed class TlsClient(X509Certificate2Collection authorities, SslStreamCertificateContext? own)
{
    /// <summary>False accepts a trusted certificate for any name.</summary>
    public bool ChecksHostName { get; init; } = true;

    /// <summary>The returned stream owns <paramref name="stream"/>.</summary>
    /// <exception cref="RefusedException">The broker's certificate is not trusted.</exception>
    /// <exception cref="IOException">The handshake has failed for another reason.</exception>
    public async Task<Stream> HandshakeAsync(Stream stream, BrokerAddress address, CancellationToken cancellation)
    {
        string? distrust = null;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = address.Host,
            ClientCertificateContext = own,
            CertificateChainPolicy = Policy(),
            RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                (distrust = DistrustOf(errors, chain, address)) is null,
        };
        var encrypted = new SslStream(stream);
        try
        {
            await encrypted.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
            return encrypted;
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            await encrypted.DisposeAsync().ConfigureAwait(false);
            throw distrust is null
                ? new IOException(
                    $"The TLS handshake has failed. Has this listener TLS? {e.GetBaseException().Message}",
                    e
                )
                : new RefusedException(Refusal.Authentication, $"The certificate of {address} {distrust}.", e);
        }
    }

    private string? DistrustOf(SslPolicyErrors errors, X509Chain? chain, BrokerAddress address) =>
        (HasTrustedLink(chain) ? errors & ~SslPolicyErrors.RemoteCertificateChainErrors : errors) switch
        {
            SslPolicyErrors.None => null,
            SslPolicyErrors.RemoteCertificateNameMismatch => ChecksHostName
                ? $"is not for the name {address.Host}"
                : null,
            _ => $"is not trusted: {string.Join(", ", chain?.ChainStatus.Select(status => status.Status) ?? [])}",
        };

    /// <summary>A Java trust store may have an intermediate authority, or the broker's own certificate, without its root.</summary>
    private bool HasTrustedLink(X509Chain? chain) =>
        chain is { ChainStatus: [_, ..] faults }
        && faults.All(fault => fault.Status is X509ChainStatusFlags.PartialChain or X509ChainStatusFlags.UntrustedRoot)
        && chain.ChainElements.Any(link =>
            authorities.Any(trusted => trusted.RawDataMemory.Span.SequenceEqual(link.Certificate.RawDataMemory.Span))
        );

    private X509ChainPolicy Policy()
    {
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            TrustMode = authorities.Count > 0 ? X509ChainTrustMode.CustomRootTrust : X509ChainTrustMode.System,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }
}
