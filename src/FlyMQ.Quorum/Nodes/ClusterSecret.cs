using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Base.Platforms;
using FlyMQ.Quorum.Raft;

namespace FlyMQ.Quorum.Nodes;

/// <summary>The secret that makes a process a node of its cluster.</summary>
public static class ClusterSecret
{
    /// <summary>Anybody who connects sees the public key, and can test guesses of the secret against it.</summary>
    public const int MinLength = 32;

    // No character needs quotes in a shell or in a file. 43 of them have 256 bits.
    private const string Letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    private const int NewLength = 43;

    private const string Subject = "flymq-node";

    public static string New() => RandomNumberGenerator.GetString(Letters, NewLength);

    /// <summary>
    /// Mutual TLS 1.3 with one key pair, which every node derives from the secret. A peer is accepted if it proves
    /// that it has the private key. Names, dates and issuers play no part.
    /// </summary>
    public static RaftTls ToTls(string secret)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(secret.Length, MinLength, nameof(secret));
        var certificate = Platform.Tls.ForHandshakes(CertificateOf(secret));
        var publicKey = certificate.GetPublicKey();
        var algorithm = certificate.GetKeyAlgorithm();
        var trust = SslCertificateTrust.CreateForX509Collection([certificate]);
        var context = SslStreamCertificateContext.Create(
            certificate,
            additionalCertificates: null,
            offline: true,
            trust
        );
        var server = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = context,
            ClientCertificateRequired = true,
            EnabledSslProtocols = Platform.Tls.BetweenNodes,
            CipherSuitesPolicy = Platform.Tls.CiphersBetweenNodes,
            AllowTlsResume = false,
            CertificateChainPolicy = NoLookups(),
            RemoteCertificateValidationCallback = HasOwnKey,
        };
        var client = new SslClientAuthenticationOptions
        {
            TargetHost = Subject,
            ClientCertificateContext = context,
            EnabledSslProtocols = Platform.Tls.BetweenNodes,
            CipherSuitesPolicy = Platform.Tls.CiphersBetweenNodes,
            AllowTlsResume = false,
            CertificateChainPolicy = NoLookups(),
            RemoteCertificateValidationCallback = HasOwnKey,
        };
        return new RaftTls(server, client);

        bool HasOwnKey(object sender, X509Certificate? remote, X509Chain? chain, SslPolicyErrors errors) =>
            remote is not null
            && remote.GetKeyAlgorithm() == algorithm
            && remote.GetPublicKey().AsSpan().SequenceEqual(publicKey);
    }

    // .NET builds a chain before it asks the callback. A stranger's certificate must not make it fetch anything.
    private static X509ChainPolicy NoLookups() =>
        new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };

    private static X509Certificate2 CertificateOf(string secret)
    {
        var material = System.Text.Encoding.UTF8.GetBytes(secret);
        var scalar = HKDF.DeriveKey(HashAlgorithmName.SHA256, material, 32, salt: [], "FlyMQ node key 1"u8.ToArray());
        // The private key has to be below the order of the curve.
        scalar[0] &= 0x7F;
        using var key = ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = scalar });
        var request = new CertificateRequest($"CN={Subject}", key, HashAlgorithmName.SHA256);
        return request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(1000));
    }
}
