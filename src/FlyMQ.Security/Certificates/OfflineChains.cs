using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Security.Certificates;

/// <summary>
/// The way in which the broker checks a peer's certificate: with what the peer shows and what the broker has. By default .NET downloads missing issuers from an address in the certificate, and blocks
/// its thread meanwhile. The peer chooses that address.
/// </summary>
public static class OfflineChains
{
    /// <param name="authorities">Null for those that the machine trusts.</param>
    public static X509ChainPolicy Policy(X509Certificate2Collection? authorities)
    {
        var policy = new X509ChainPolicy { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck };
        if (authorities is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(authorities);
        }

        return policy;
    }
}
