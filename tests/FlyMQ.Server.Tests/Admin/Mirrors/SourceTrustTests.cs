using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>An authority was renewed with the same key, and trust stores still have its old certificate.</summary>
public sealed class SourceTrustTests
{
    [Theory]
    [InlineData("expired renewed", "broker", null)]
    [InlineData("renewed expired", "broker", null)]
    [InlineData("expired", "broker", null)]
    [InlineData("expired", "broker renewed", null)]
    [InlineData("expired-namesake renewed", "broker", null)]
    [InlineData("expired-namesake", "broker", "is not trusted")]
    [InlineData("expired-namesake", "broker renewed", "is not trusted")]
    [InlineData("expired", "stranger", "is not trusted")]
    [InlineData("expired", "stranger renewed", "is not trusted")]
    [InlineData("expired renewed", "expired-broker", "CN=expired-broker holds only from")]
    [InlineData("expired-broker", "expired-broker", "CN=expired-broker holds only from")]
    [InlineData("expired", "below-expired expired-middle", "CN=middle holds only from")]
    public async Task An_authority_is_trusted_beyond_its_dates_and_no_other_certificate_is(
        string trusted,
        string shown,
        string? refusal
    )
    {
        using ECDsa root = NewKey(),
            other = NewKey(),
            middle = NewKey(),
            own = NewKey();
        var pems = new Dictionary<string, string>
        {
            ["expired"] = Pem("root", root, "root", root, days: -1),
            ["renewed"] = Pem("root", root, "root", root, days: 9),
            ["expired-namesake"] = Pem("root", other, "root", other, days: -1),
            ["expired-middle"] = Pem("middle", middle, "root", root, days: -1),
            ["broker"] = Pem("broker", own, "root", root, days: 9),
            ["expired-broker"] = Pem("expired-broker", own, "root", root, days: -1),
            ["stranger"] = Pem("stranger", own, "root", other, days: 9),
            ["below-expired"] = Pem("below-expired", own, "middle", middle, days: 9),
        };
        var source = new MirrorSource("a:1", new(string.Join('\n', trusted.Split(' ').Select(name => pems[name]))));
        var chain = shown.Split(' ').Select(name => pems[name]).ToList();

        var error = await Record.ExceptionAsync(() => HandshakeAsync(source, chain, own));

        if (refusal is null)
        {
            Assert.Null(error);
        }
        else
        {
            Assert.Contains(refusal, Assert.IsType<RefusedException>(error).Message, StringComparison.Ordinal);
        }
    }

    private static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    private static string Pem(string name, ECDsa key, string issuer, ECDsa issuersKey, int days)
    {
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var hosts = new SubjectAlternativeNameBuilder();
        hosts.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(
            name is "root" or "middle" ? new X509BasicConstraintsExtension(true, false, 0, true) : hosts.Build()
        );
        using var certificate = request.Create(
            new X500DistinguishedName($"CN={issuer}"),
            X509SignatureGenerator.CreateForECDsa(issuersKey),
            DateTimeOffset.UtcNow.AddDays(-9),
            DateTimeOffset.UtcNow.AddDays(days),
            RandomNumberGenerator.GetBytes(8)
        );
        return certificate.ExportCertificatePem();
    }

    private static async Task HandshakeAsync(MirrorSource source, List<string> chain, ECDsa key)
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var leaf = X509Certificate2.CreateFromPem(chain[0], key.ExportPkcs8PrivateKeyPem());
        X509Certificate2Collection issuers = [.. chain.Skip(1).Select(pem => X509Certificate2.CreateFromPem(pem))];
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, cancellation);
        using var accepted = await listener.AcceptTcpClientAsync(cancellation);
        await using var server = new SslStream(accepted.GetStream());
        var serving = server.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(leaf, issuers, offline: true),
            },
            cancellation
        );
        try
        {
            var tls = SourceSettings.ConnectionOf(source, "old").Tls!;
            await using var stream = await tls.HandshakeAsync(client.GetStream(), new("127.0.0.1", 1), cancellation);
            await serving;
        }
        finally
        {
            await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
