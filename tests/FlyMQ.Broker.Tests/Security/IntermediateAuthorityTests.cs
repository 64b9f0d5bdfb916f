using System.Net;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Security;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>A broker whose file of authorities has intermediate ones, without their root.</summary>
public sealed class IntermediateAuthorityTests(IntermediateAuthorityTests.Broker broker) : IClassFixture<IntermediateAuthorityTests.Broker>
{
    private const string ForClients = "1.3.6.1.5.5.7.3.2", ForServers = "1.3.6.1.5.5.7.3.1";

    [Fact]
    public async Task Clients_of_the_authority_and_of_those_below_it_get_in()
    {
        var below = Sign("CN=Team", broker.Trusted, isAuthority: true);
        await AskAsync(Sign("CN=alone", broker.Trusted));
        await AskAsync(Sign("CN=with issuer", broker.Trusted), broker.Trusted);
        await AskAsync(Sign("CN=of a team", below), below, broker.Trusted);
        Assert.Equal(["CN=alone in SSL mutual", "CN=with issuer in SSL mutual", "CN=of a team in SSL mutual"], broker.Logins.Where(l => l.Contains(" in ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("of the root")]
    [InlineData("of a sibling")]
    [InlineData("of a namesake")]
    [InlineData("forged")]
    [InlineData("below a forged authority")]
    [InlineData("of a client")]
    [InlineData("of an expired authority")]
    [InlineData("expired")]
    [InlineData("for servers")]
    [InlineData("not for signing")]
    public async Task Other_certificates_are_refused_and_logged(string what)
    {
        var subject = $"CN={what}";
        var (root, trusted) = (broker.Certificates.Authority, broker.Trusted);
        var namesake = Sign(trusted.Subject, root, isAuthority: true);
        X509Certificate2[] Below(X509Certificate2 issuer) => [Sign(subject, issuer), issuer];
        var chain = what switch
        {
            "of the root" => Below(root),
            "of a sibling" => Below(Sign("CN=Sibling", root, isAuthority: true)),
            "of a namesake" => [Sign(subject, namesake), namesake],
            "forged" => [Sign(subject, namesake)],
            "below a forged authority" => Below(Sign("CN=Team", namesake, isAuthority: true)),
            "of a client" => Below(Sign("CN=client", trusted)),
            "of an expired authority" => [Sign(subject, broker.Expired)],
            "expired" => [Sign(subject, trusted, days: -1)],
            "not for signing" => [Sign(subject, trusted, keyUse: X509KeyUsageFlags.NonRepudiation)],
            _ => [Sign(subject, trusted, use: ForServers)],
        };

        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => AskAsync(chain[0], chain[1..]));
        Assert.True(refusal is IOException or AuthenticationException, refusal.ToString());
        Assert.Single(broker.Log.Lines, line => line.StartsWith("Refusing the certificate of 127.0.0.1:", StringComparison.Ordinal) && line.Contains($"'{subject}'", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_client_without_a_certificate_is_logged()
    {
        await Assert.ThrowsAnyAsync<Exception>(() => AskAsync(null));
        Assert.Single(broker.Log.Lines, line => line.Contains("has shown no certificate", StringComparison.Ordinal));
    }

    private async Task AskAsync(X509Certificate2? certificate, params X509Certificate2[] issuers)
    {
        await using var client = await Client.ConnectTlsAsync(broker.Mutual, broker.Certificates.Authority, certificate, issuers);
        await client.AskAsync(new ApiVersionsRequest(), 0);
    }

    /// <summary>Signs whatever it is asked to, also where an honest authority would not.</summary>
    private static X509Certificate2 Sign(string subject, X509Certificate2 issuer, bool isAuthority = false, int days = 1, string use = ForClients, X509KeyUsageFlags? keyUse = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var issuerKey = issuer.GetECDsaPrivateKey()!;
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(use)], critical: false));
        if (keyUse is { } flags)
        {
            request.CertificateExtensions.Add(new X509KeyUsageExtension(flags, critical: true));
        }

        using var signed = request.Create(
            issuer.SubjectName, X509SignatureGenerator.CreateForECDsa(issuerKey), DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(days), RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }

    public sealed class Broker : SaslBroker
    {
        public Broker() => (Trusted, Expired) = (Sign("CN=Trusted", Certificates.Authority, isAuthority: true), Sign("CN=Old", Certificates.Authority, isAuthority: true, days: -1));

        internal TestCertificates Certificates { get; } = new();

        internal X509Certificate2 Trusted { get; }

        internal X509Certificate2 Expired { get; }

        internal IPEndPoint Mutual => Broker.Bound[2][0];

        private protected override BrokerSettings Change(BrokerSettings settings)
        {
            var changed = base.Change(settings);
            var certificate = Certificates.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(30));
            var authorities = Path.Combine(Certificates.Folder, "intermediate.pem");
            File.WriteAllLines(authorities, [Trusted.ExportCertificatePem(), Expired.ExportCertificatePem()]);
            return changed with
            {
                Listeners = [.. changed.Listeners, new ListenerBinding("mutual", IPAddress.Loopback, [], 0, SecurityProtocol.Ssl)],
                Advertised = new Dictionary<string, (string, int?)>(changed.Advertised) { ["mutual"] = ("broker.test", null) },
                Tls = new TlsOptions
                {
                    CertificateFile = certificate, KeyFile = TestCertificates.KeyOf(certificate), ClientAuthoritiesFile = authorities, ClientCertificates = ClientCertificates.Required,
                },
            };
        }

        public override async ValueTask DisposeAsync()
        {
            await base.DisposeAsync();
            Certificates.Dispose();
        }
    }
}
