using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Server.Tests.Exporters;

/// <summary>A root and an intermediate authority that no machine trusts, with their files in a temporary folder.</summary>
internal sealed class PrivateAuthority : IDisposable
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private readonly TempFolder _folder = new();
    private readonly X509Certificate2 _intermediate;

    public PrivateAuthority()
    {
        Root = Issue("root", issuer: null, isAuthority: true);
        _intermediate = Issue("intermediate", Root, isAuthority: true);
        Server = Issue("server", Root, isAuthority: false);
        File.WriteAllText(RootFile, Root.ExportCertificatePem());
    }

    public X509Certificate2 Root { get; }

    /// <summary>For 127.0.0.1.</summary>
    public X509Certificate2 Server { get; }

    public string RootFile => PathOf("root.pem");

    public string ClientFile => PathOf("client.pem");

    public string ClientKeyFile => PathOf("client.key");

    public string PathOf(string name) => Path.Combine(_folder.Path, name);

    /// <summary>Writes a new certificate of the intermediate authority, with its chain and key.</summary>
    public void WriteClient(string name)
    {
        using var client = Issue(name, _intermediate, isAuthority: false);
        using var key = client.GetECDsaPrivateKey()!;
        File.WriteAllText(ClientFile, $"{client.ExportCertificatePem()}\n{_intermediate.ExportCertificatePem()}\n");
        File.WriteAllText(ClientKeyFile, key.ExportPkcs8PrivateKeyPem());
    }

    public void Dispose() => _folder.Dispose();

    private static X509Certificate2 Issue(string name, X509Certificate2? issuer, bool isAuthority)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, critical: true));
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        return issuer is null
            ? request.CreateSelfSigned(Now.AddDays(-1), Now.AddDays(1))
            : request
                .Create(issuer, issuer.NotBefore, issuer.NotAfter, RandomNumberGenerator.GetBytes(8))
                .CopyWithPrivateKey(key);
    }
}
