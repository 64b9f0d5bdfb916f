using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Client.Brokers;

/// <summary>The client's side of TLS. It checks the broker's chain and name. Like Kafka's clients, it checks no revocation.</summary>
/// <param name="authorities">The certificates to trust. If it is empty, the roots of the machine are trusted.</param>
/// <param name="own">The certificate to show, if any.</param>
public sealed class TlsClient(X509Certificate2Collection authorities, SslStreamCertificateContext? own)
{
    /// <summary>False accepts a trusted certificate for any name.</summary>
    public bool ChecksHostName { get; init; } = true;

    /// <summary>False trusts a given authority as Java does: by its name and key, whatever its dates are.</summary>
    public bool ChecksDatesOfAuthorities { get; init; } = true;

    /// <param name="judged">Hears why the certificate is refused, as it follows "The certificate"; null if it is trusted.</param>
    public SslClientAuthenticationOptions OptionsFor(string host, Action<string?> judged) =>
        new()
        {
            TargetHost = host,
            ClientCertificateContext = own,
            CertificateChainPolicy = Policy(),
            RemoteCertificateValidationCallback = (_, _, chain, errors) =>
            {
                var distrust = DistrustOf(errors, chain, host);
                judged(distrust);
                return distrust is null;
            },
        };

    /// <summary>The returned stream owns <paramref name="stream"/>.</summary>
    /// <exception cref="RefusedException">The broker's certificate is not trusted.</exception>
    /// <exception cref="IOException">The handshake has failed for another reason.</exception>
    public async Task<Stream> HandshakeAsync(Stream stream, BrokerAddress address, CancellationToken cancellation)
    {
        string? distrust = null;
        var options = OptionsFor(address.Host, reason => distrust = reason);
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

    private static bool IsOutOfDate(X509Certificate2 certificate) =>
        DateTime.UtcNow is var now
        && (now < certificate.NotBefore.ToUniversalTime() || now > certificate.NotAfter.ToUniversalTime());

    private static bool IsCopy(X509Certificate2 one, X509Certificate2 other) =>
        one.SubjectName.RawData.AsSpan().SequenceEqual(other.SubjectName.RawData)
        && one.PublicKey.ExportSubjectPublicKeyInfo()
            .AsSpan()
            .SequenceEqual(other.PublicKey.ExportSubjectPublicKeyInfo());

    private string? DistrustOf(SslPolicyErrors errors, X509Chain? chain, string host)
    {
        var links = chain?.ChainElements.Select(link => link.Certificate).ToList() ?? [];
        var faults = chain?.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status)
            ?? default;
        var anchor = Enumerable.Range(0, links.Count).FirstOrDefault(i => IsTrusted(links[i], isAuthority: i > 0), -1);
        var dated = ChecksDatesOfAuthorities || anchor < 0 ? links : links.Take(Math.Max(1, anchor));
        var outOfDate = dated.FirstOrDefault(IsOutOfDate);
        // A Java trust store may have an intermediate authority, or the broker's own certificate, without its root.
        const X509ChainStatusFlags Harmless =
            X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotTimeValid;
        var hasTrustedLink = anchor >= 0 && outOfDate is null && faults != 0 && (faults & ~Harmless) == 0;
        return (hasTrustedLink ? errors & ~SslPolicyErrors.RemoteCertificateChainErrors : errors) switch
        {
            SslPolicyErrors.None => null,
            SslPolicyErrors.RemoteCertificateNameMismatch => ChecksHostName ? $"is not for the name {host}" : null,
            _ when outOfDate is not null => $"is not trusted: {faults}. {outOfDate.Subject} holds only from "
                + $"{outOfDate.NotBefore.ToUniversalTime():u} to {outOfDate.NotAfter.ToUniversalTime():u}",
            _ => $"is not trusted: {faults}",
        };
    }

    private bool IsTrusted(X509Certificate2 link, bool isAuthority) =>
        authorities.Any(trusted =>
            trusted.RawDataMemory.Span.SequenceEqual(link.RawDataMemory.Span)
            || (isAuthority && !ChecksDatesOfAuthorities && IsOutOfDate(trusted) && IsCopy(trusted, link))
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
