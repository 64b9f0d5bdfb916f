using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FlyMQ.Compatibility.Security;

/// <summary>Anybody can show a certificate that .NET cannot read. Each such client left a stack trace in the log.</summary>
[Trait("long", "hostile")]
public sealed class MalformedCertificates(EncryptedBroker broker) : IClassFixture<EncryptedBroker>
{
    private const string CertificatePolicies = "2.5.29.32";

    [Fact]
    public async Task The_client_is_refused_with_one_line()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=stranger", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        // A sequence that claims more bytes than it has.
        request.CertificateExtensions.Add(new X509Extension(CertificatePolicies, [0x30, 0x7F, 1], critical: false));
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var file = Path.Combine(broker.Process.Folder, "stranger.pem");
        await File.WriteAllTextAsync(file, $"{key.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}", cancel);

        // The client of .NET would stumble over the certificate itself.
        await Process.RunAsync("curl", ["--silent", "--insecure", "--max-time", "20", "--cert", file, $"https://{broker.Mutual}"], cancellationToken: cancel);

        await IsRefusedWithOneLineAsync("InvalidExtension");
    }

    [Fact]
    public async Task A_client_whose_key_cannot_be_read_is_refused_with_one_line()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var signer = RSA.Create(2048);
        var name = new X500DistinguishedName("CN=stranger");
        var key = new PublicKey(new Oid("1.2.840.113549.1.1.1"), new AsnEncodedData([5, 0]), new AsnEncodedData([0x30, 0x7F, 1]));
        using var certificate = new CertificateRequest(name, key, HashAlgorithmName.SHA256).Create(
            name, X509SignatureGenerator.CreateForRSA(signer, RSASignaturePadding.Pkcs1), DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1), [1]);
        // No library sends it. This hello of TLS 1.2 offers ECDHE on P-256, signed with RSA or ECDSA, and the certificate follows in the clear.
        byte[] hello = [3, 3, .. new byte[32], 0, 0, 4, 0xC0, 0x2B, 0xC0, 0x2F, 1, 0, 0, 18, 0, 10, 0, 4, 0, 2, 0, 23, 0, 13, 0, 6, 0, 4, 4, 1, 4, 3];
        byte[] records = [.. Record(type: 1, hello), .. Record(type: 11, WithLength(WithLength(certificate.RawData)))];

        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, broker.MutualPort, cancel);
        await client.Client.SendAsync(records, cancel);
        await IsRefusedWithOneLineAsync("certificate is malformed");

        static byte[] WithLength(byte[] body) => [0, (byte)(body.Length >> 8), (byte)body.Length, .. body];
        static byte[] Record(byte type, byte[] body) => [22, 3, 3, .. WithLength([type, .. WithLength(body)])[1..]];
    }

    [Fact]
    public async Task A_client_that_begins_with_the_hello_of_a_server_is_refused_with_one_line()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, broker.MutualPort, cancel);
        await client.Client.SendAsync(new byte[] { 22, 3, 3, 0, 4, 2, 0, 0, 0 }, cancel);
        await IsRefusedWithOneLineAsync("with a hello");
    }

    private async Task IsRefusedWithOneLineAsync(string reason)
    {
        await broker.Process.UntilLoggedAsync(reason);
        Assert.DoesNotContain("Exception", broker.Process.LogTail, StringComparison.Ordinal);
    }
}
