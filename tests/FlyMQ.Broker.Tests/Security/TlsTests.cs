using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Security;
using FlyMQ.Security.Certificates;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class TlsTests(TlsTests.Broker broker) : IClassFixture<TlsTests.Broker>
{
    [Fact]
    public async Task A_client_is_named_by_its_certificate()
    {
        var file = broker.Certificates.Issue("anna.pem", "CN=Anna,OU=sales,O=Example", TimeSpan.FromDays(1), isClient: true);
        await using (var client = await ConnectAsync(broker.Mutual, X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file))))
        {
            await client.CreateAsync("by-certificate");
            await client.ProduceAsync("by-certificate", Batches.Of(new string('x', 500_000)));
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Logins.Contains("anna out SSL mutual")), "the logout");
        Assert.Contains("anna in SSL mutual", broker.Logins);
    }

    [Fact]
    public async Task A_certificate_does_not_make_its_client_the_brokers_admin()
    {
        var file = broker.Certificates.Issue("admin.pem", "CN=Admin,OU=sales", TimeSpan.FromDays(1), isClient: true);
        await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            await using var client = await ConnectAsync(broker.Mutual, X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file)));
            await client.AskAsync(new ApiVersionsRequest(), 0);
        });
        Assert.DoesNotContain("admin in SSL mutual", broker.Logins);
        Assert.Contains(broker.Logins, login => login.StartsWith("CN=Admin,OU=sales", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_client_without_a_certificate_of_the_authority_is_refused()
    {
        using var others = new TestCertificates();
        var file = others.Issue("anna.pem", "CN=Anna,OU=sales,O=Example", TimeSpan.FromDays(1), isClient: true);
        foreach (var certificate in new[] { null, X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file)) })
        {
            // TLS 1.3 tells the client after its handshake.
            await Assert.ThrowsAnyAsync<Exception>(async () =>
            {
                await using var client = await ConnectAsync(broker.Mutual, certificate);
                await client.AskAsync(new ApiVersionsRequest(), 0);
            });
        }
    }

    [Fact]
    public async Task The_broker_contacts_no_address_that_a_certificate_names()
    {
        using var named = new TcpListener(IPAddress.Loopback, 0);
        named.Start();
        var url = $"http://{named.LocalEndpoint}/issuer";
        using var others = new TestCertificates("CN=Other Authority");
        async Task AskAsync(TestCertificates authority)
        {
            var file = authority.Issue("ben.pem", "CN=Ben,OU=sales", TimeSpan.FromDays(1), isClient: true, issuerUrl: url);
            await using var client = await ConnectAsync(broker.Mutual, X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file)));
            await client.AskAsync(new ApiVersionsRequest(), 0);
        }

        await AskAsync(broker.Certificates);
        await Assert.ThrowsAnyAsync<Exception>(() => AskAsync(others));
        Assert.False(named.Pending());
    }

    /// <summary>OpenSSL reserves what a hello announces. Strangers who sent 105 bytes each took six times the memory that connections may have.</summary>
    [Fact]
    public async Task A_handshake_counts_with_the_memory_that_it_can_take_until_it_is_over()
    {
        const int strangers = 20, mostBytes = 256 << 10;
        byte[] beginningOfHello = [0x16, 3, 1, 0, 100, 1, 2, 1, 0, .. new byte[96]];
        await using (var established = await ConnectAsync(broker.Encrypted, certificate: null))
        {
            await established.AskAsync(new ApiVersionsRequest(), 0);
            await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes < mostBytes), "the end of the handshake");
        }

        List<Client> open = [];
        while (open.Count < strangers)
        {
            open.Add(await Client.ConnectAsync(broker.Encrypted));
            await open[^1].SendBytesAsync(beginningOfHello);
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes > strangers * mostBytes), "the handshakes");
        await Task.WhenAll(open.Select(client => client.DisposeAsync().AsTask()));
        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes == 0), "the end of the strangers");
    }

    [Fact]
    public async Task A_handshake_of_more_than_32_KiB_is_refused()
    {
        async Task AskAsync(int certificateBytes)
        {
            // The certificate has the address three times.
            var file = broker.Certificates.Issue("carl.pem", "CN=Carl,OU=sales", TimeSpan.FromDays(1), isClient: true, issuerUrl: "http://issuer.test/" + new string('a', certificateBytes / 3));
            await using var client = await ConnectAsync(broker.Mutual, X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file)));
            await client.AskAsync(new ApiVersionsRequest(), 0);
        }

        await AskAsync(25_000);
        await Assert.ThrowsAnyAsync<IOException>(() => AskAsync(75_000));
    }

    [Fact]
    public async Task Large_certificates_count_with_their_memory_until_the_connection_ends()
    {
        var file = broker.Certificates.Issue("dora.pem", "CN=Dora,OU=sales", TimeSpan.FromDays(1), isClient: true, issuerUrl: "http://issuer.test/" + new string('a', 8000));
        await using (var client = await ConnectAsync(broker.Mutual, X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file))))
        {
            await client.AskAsync(new ApiVersionsRequest(), 0);
            Assert.InRange(broker.Load.ConnectionMemoryBytes, 800_000, 2_000_000);
        }

        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes == 0), "the end of the connection");
    }

    [Fact]
    public async Task A_subject_that_no_rule_applies_to_is_refused()
    {
        var file = broker.Certificates.Issue("stranger.pem", "CN=stranger", TimeSpan.FromDays(1), isClient: true);
        await using var client = await ConnectAsync(broker.Mutual, X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file)));
        await Until.TrueAsync(() => Task.FromResult(broker.Logins.Contains("CN=stranger failed SSL mutual")), "the refusal");
        await client.IsClosedAsync();
    }

    [Fact]
    public async Task A_password_is_enough_on_an_encrypted_listener_with_SASL()
    {
        await using var client = await ConnectAsync(broker.Encrypted, null);
        Assert.Equal(ErrorCode.None, (await client.LogInPlainAsync("anna", "secret")).ErrorCode);
        Assert.Single((await client.AskAsync(new MetadataRequest())).Brokers);
    }

    [Fact]
    public async Task A_new_certificate_is_used_without_a_restart()
    {
        await using var before = await ConnectAsync(broker.Encrypted, null);
        broker.Certificates.Issue("broker.pem", "CN=renewed", TimeSpan.FromDays(60));
        await Until.TrueAsync(() => Task.FromResult(broker.Expiry > DateTimeOffset.UtcNow.AddDays(50)), "the new certificate");
        await using var after = await ConnectAsync(broker.Encrypted, null);
        Assert.Equal(("CN=broker", "CN=renewed"), (before.ServerCertificate, after.ServerCertificate));
        Assert.Equal(ErrorCode.None, (await before.LogInPlainAsync("anna", "secret")).ErrorCode);
    }

    private Task<Client> ConnectAsync(IPEndPoint address, X509Certificate2? certificate) => Client.ConnectTlsAsync(address, broker.Certificates.Authority, certificate);

    /// <summary>Any stranger could make the broker log an error with a stack trace.</summary>
    [Fact]
    public async Task A_client_that_goes_in_the_middle_of_a_TLS_record_before_its_login_causes_no_error()
    {
        await using var own = new Broker();
        await own.InitializeAsync();
        for (var round = 0; round < 50; round++)
        {
            await using var plain = await Client.ConnectAsync(own.Encrypted);
            await using var client = await plain.EncryptAsync(own.Certificates.Authority, certificate: null);
            await client.AskAsync(new ApiVersionsRequest(), 0);
            await plain.SendBytesAsync((byte[])[23, 3, 3, 0, 32, .. new byte[16]]);
        }

        // The broker's disposal fails if it has logged an error.
    }

    public class Broker : SaslBroker
    {
        internal TestCertificates Certificates { get; } = new();

        internal IPEndPoint Encrypted => Broker.Bound[2][0];

        internal IPEndPoint Mutual => Broker.Bound[3][0];

        internal DateTimeOffset Expiry => Broker.CertificateExpiry!.Value;

        private protected override BrokerSettings Change(BrokerSettings settings)
        {
            var changed = base.Change(settings);
            Assert.True(PrincipalRules.TryParse("RULE:^CN=(.*?),OU=.*$/$1/L", out var rules));
            var certificate = Certificates.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(30));
            return changed with
            {
                Listeners =
                [
                    .. changed.Listeners, new ListenerBinding("encrypted", IPAddress.Loopback, [], 0, SecurityProtocol.SaslSsl), new ListenerBinding("mutual", IPAddress.Loopback, [], 0, SecurityProtocol.Ssl),
                ],
                Advertised = new Dictionary<string, (string, int?)>(changed.Advertised) { ["encrypted"] = ("broker.test", null), ["mutual"] = ("broker.test", null) },
                Tls = new TlsOptions
                {
                    CertificateFile = certificate,
                    KeyFile = TestCertificates.KeyOf(certificate),
                    ClientAuthoritiesFile = Certificates.AuthorityFile,
                    ClientCertificates = ClientCertificates.Required,
                    PrincipalRules = rules!,
                    ReloadInterval = TimeSpan.FromMilliseconds(50),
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
