using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.TestKit.Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>Files of certificates and keys as people have them.</summary>
public sealed class CertificateFilesTests : IDisposable
{
    private static readonly PbeParameters Encryption = new(
        PbeEncryptionAlgorithm.Aes128Cbc,
        HashAlgorithmName.SHA256,
        1
    );

    private readonly TestCertificates _files = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly WarningLog _log = new(NullLogger.Instance);
    private readonly string _certificate;
    private readonly string _key;

    public CertificateFilesTests()
    {
        _certificate = _files.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(30));
        _key = TestCertificates.KeyOf(_certificate);
    }

    public void Dispose()
    {
        _files.Dispose();
        _log.Dispose();
    }

    [Theory]
    [InlineData("reversed", "The broker's certificate has to come first")]
    [InlineData("DER", "it is DER, not PEM. Convert it: openssl x509 -inform DER")]
    [InlineData("PKCS#12", "it is PKCS#12, not PEM. Convert it: openssl pkcs12 -in FILE -nokeys")]
    [InlineData("JKS", "it is a Java keystore")]
    [InlineData("the key", "it holds a private key")]
    [InlineData("cut", "its certificate is cut or damaged")]
    [InlineData("empty", "the file is empty")]
    public void A_wrong_file_of_certificates_is_named_with_its_cause(string form, string cause)
    {
        using var own = X509Certificate2.CreateFromPemFile(_certificate, _key);
        File.WriteAllBytes(
            _certificate,
            form switch
            {
                "reversed" => Bytes($"{_files.Authority.ExportCertificatePem()}\n{own.ExportCertificatePem()}"),
                "DER" => own.RawData,
                "PKCS#12" => own.ExportPkcs12(Encryption, "secret"),
                "JKS" => [0xFE, 0xED, 0xFE, 0xED, 0, 0, 0, 2],
                "the key" => File.ReadAllBytes(_key),
                "cut" => File.ReadAllBytes(_certificate)[..200],
                _ => [],
            }
        );

        AssertRefused(_certificate, password: null, cause);
    }

    [Theory]
    [InlineData("DER", null, "it is DER, not PEM. Convert it: openssl pkey -inform DER")]
    [InlineData("PKCS#12", "secret", "openssl pkcs12 -in FILE -nocerts")]
    [InlineData("encrypted", null, "the key is encrypted, and no password is set")]
    [InlineData("encrypted", "wrong", "the password does not open the key")]
    [InlineData("plain", "secret", "it is not encrypted")]
    [InlineData("traditional", "secret", "Convert it to PKCS#8")]
    [InlineData("OpenSSH", null, "OpenSSH's format")]
    [InlineData("another", null, "the key is not that of the first certificate")]
    [InlineData("public", null, "there is no private key in it")]
    public void A_wrong_key_is_named_with_its_cause(string form, string? password, string cause)
    {
        using var own = X509Certificate2.CreateFromPemFile(_certificate, _key);
        using var key = own.GetECDsaPrivateKey()!;
        using var another = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        const string headers =
            "KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00112233445566778899AABBCCDDEEFF\n\n";
        File.WriteAllBytes(
            _key,
            form switch
            {
                "DER" => key.ExportPkcs8PrivateKey(),
                "PKCS#12" => own.ExportPkcs12(Encryption, "secret"),
                "encrypted" => Bytes(key.ExportEncryptedPkcs8PrivateKeyPem("secret", Encryption)),
                "traditional" => Bytes(
                    key.ExportECPrivateKeyPem().Replace("KEY-----\n", headers, StringComparison.Ordinal)
                ),
                "OpenSSH" => Bytes(PemEncoding.WriteString("OPENSSH PRIVATE KEY", "openssh-key-v1"u8)),
                "another" => Bytes(another.ExportPkcs8PrivateKeyPem()),
                "public" => Bytes(key.ExportSubjectPublicKeyInfoPem()),
                _ => File.ReadAllBytes(_key),
            }
        );

        AssertRefused(_key, password, cause);
    }

    [Theory]
    [InlineData("\n")]
    [InlineData("")]
    public async Task Clients_get_the_chain_as_the_file_has_it_with_a_cross_signed_root(string between)
    {
        using var oldKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var root = _files.Authority;
        var request = new CertificateRequest(root.SubjectName, root.PublicKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        var signer = X509SignatureGenerator.CreateForECDsa(oldKey);
        using var crossSigned = request.Create(
            new X500DistinguishedName("CN=Old Root"),
            signer,
            root.NotBefore,
            root.NotAfter,
            [1]
        );
        string[] chain =
        [
            File.ReadAllText(_certificate),
            root.ExportCertificatePem(),
            crossSigned.ExportCertificatePem(),
        ];
        File.WriteAllText(_certificate, string.Join(between, chain));
        using var certificates = Open();

        Assert.Equal(chain.Order(), (await ReceivedAsync(certificates.ForHttp)).Order());
    }

    [Fact]
    public void An_expired_certificate_is_used_with_one_warning()
    {
        _time.Advance(TimeSpan.FromDays(31));
        using var certificates = Open();
        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.StartsWith(
            $"The certificate 'CN=broker' in {_certificate} expired at ",
            Assert.Single(_log.Lines),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void An_expired_certificate_never_replaces_a_valid_one()
    {
        using var certificates = Open();
        var expiry = certificates.Expiry;
        _files.Issue("broker.pem", "CN=old", TimeSpan.FromMinutes(-30));
        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(expiry, certificates.Expiry);
        Assert.Matches("'CN=old' .* expired at .* The old certificate stays in use", Assert.Single(_log.Lines));
    }

    [Fact]
    public void A_certificate_that_is_not_valid_yet_is_used_when_its_time_has_come()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow.AddMinutes(-65));
        using var root = _files.Authority.GetECDsaPrivateKey()!;
        File.WriteAllText(_certificate, _files.Authority.ExportCertificatePem());
        File.WriteAllText(_key, root.ExportPkcs8PrivateKeyPem());
        var options = new TlsOptions { CertificateFile = _certificate, KeyFile = _key };
        using var certificates = new TlsCertificates(options, new NetworkEvents(_log), time);
        var expiry = certificates.Expiry;

        // It is valid since an hour ago.
        _files.Issue("broker.pem", "CN=next", TimeSpan.FromDays(1));
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(expiry, certificates.Expiry);
        time.SetUtcNow(DateTimeOffset.UtcNow.AddMinutes(-59));
        Assert.True(certificates.Expiry < expiry);
    }

    private static byte[] Bytes(string text) => System.Text.Encoding.ASCII.GetBytes(text);

    /// <summary>The certificates that a client is sent in a handshake.</summary>
    private async Task<List<string>> ReceivedAsync(SslServerAuthenticationOptions server)
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = new TcpClient();
        await socket.ConnectAsync((IPEndPoint)listener.LocalEndpoint, cancellation);
        using var accepted = await listener.AcceptTcpClientAsync(cancellation);
        await using var serving = new SslStream(accepted.GetStream());
        await using var client = new SslStream(socket.GetStream());
        List<string> received = [];
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            CertificateChainPolicy = FlyMQ.Security.Certificates.OfflineChains.Policy([_files.Authority]),
            RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
            {
                var all = chain!.ChainPolicy.ExtraStore.Append((X509Certificate2)shown!);
                received.AddRange(all.Select(c => c.ExportCertificatePem()).Distinct());
                return errors == SslPolicyErrors.None;
            },
        };
        await Task.WhenAll(
            serving.AuthenticateAsServerAsync(server, cancellation),
            client.AuthenticateAsClientAsync(options, cancellation)
        );
        return received;
    }

    private TlsCertificates Open(string? password = null) =>
        new(
            new TlsOptions
            {
                CertificateFile = _certificate,
                KeyFile = _key,
                KeyPassword = password,
            },
            new NetworkEvents(_log),
            _time
        );

    private void AssertRefused(string path, string? password, string cause)
    {
        var message = Assert.Throws<InvalidDataException>(() => Open(password)).Message;
        Assert.StartsWith($"{path} cannot be used for TLS: ", message, StringComparison.Ordinal);
        Assert.Contains(cause, message, StringComparison.Ordinal);
    }
}
