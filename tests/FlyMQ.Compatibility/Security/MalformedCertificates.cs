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
        using var client = Process.Start(new ProcessStartInfo("curl", ["--silent", "--insecure", "--max-time", "20", "--cert", file, $"https://{broker.Mutual}"]))!;
        await client.WaitForExitAsync(cancel);

        await IsRefusedWithOneLineAsync("certificate is malformed");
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
