using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.TestKit.Logins;

/// <summary>Certificates of a broker and of a client, signed by the same authority, as files in a temporary folder.</summary>
internal sealed class TestCertificates : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-certificates-").FullName;

    public TestCertificates() => Issue();

    public string AuthorityFile => Path.Combine(_folder, "ca.pem");

    public string BrokerFile => Path.Combine(_folder, "broker.pem");

    public string BrokerKeyFile => Path.Combine(_folder, "broker.key");

    public string ClientFile => Path.Combine(_folder, "client.pem");

    public string ClientKeyFile => Path.Combine(_folder, "client.key");

    /// <summary>The client's key and certificate in one file, as Java wants them.</summary>
    public string ClientStoreFile => Path.Combine(_folder, "client-store.pem");

    /// <summary>The flags of a broker that asks for these certificates at its port plus 5.</summary>
    public Dictionary<string, string> MutualListener(int port) => new()
    {
        ["listeners"] = $"clients=127.0.0.1:{port},mutual=127.0.0.1:{port + 5}",
        ["advertised_listeners"] = "mutual=localhost",
        ["security.protocols"] = "mutual=SSL",
        ["security.tls.certificate_file"] = BrokerFile,
        ["security.tls.key_file"] = BrokerKeyFile,
        ["security.tls.client_authorities_file"] = AuthorityFile,
        ["security.tls.client_auth"] = "required",
    };

    /// <summary>Makes a client's handshake. The client shows its certificate if the broker asks for one.</summary>
    public async Task<SslStream> HandshakeAsync(Stream stream, CancellationToken cancellation, SslProtocols protocols = SslProtocols.None)
    {
        using var certificate = X509Certificate2.CreateFromPemFile(ClientFile, ClientKeyFile);
        var encrypted = new SslStream(stream);
        await encrypted.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions { TargetHost = "localhost", ClientCertificates = [certificate], CertificateChainPolicy = Trust(), EnabledSslProtocols = protocols }, cancellation);
        return encrypted;
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Has a client trust the broker's certificate.</summary>
    private X509ChainPolicy Trust()
    {
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(AuthorityFile);
        return trust;
    }

    private void Issue()
    {
        // RSA, because old clients have no other.
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=Test Authority", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true));
        using var authority = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
        File.WriteAllText(AuthorityFile, authority.ExportCertificatePem());
        Issue(authority, "broker", "1.3.6.1.5.5.7.3.1");
        Issue(authority, "client", "1.3.6.1.5.5.7.3.2");
        File.WriteAllText(ClientStoreFile, File.ReadAllText(ClientKeyFile) + "\n" + File.ReadAllText(ClientFile));
    }

    private void Issue(X509Certificate2 authority, string name, string usage)
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false));
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("localhost");
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(authority, DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(90), RandomNumberGenerator.GetBytes(8));
        File.WriteAllText(Path.Combine(_folder, $"{name}.key"), key.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(Path.Combine(_folder, $"{name}.pem"), certificate.ExportCertificatePem());
    }
}
