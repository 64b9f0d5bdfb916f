using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class CertificateMemoryTests(CertificateMemoryTests.Broker broker) : IClassFixture<CertificateMemoryTests.Broker>
{
    private const int Limit = 16 << 20;

    /// <summary>A client opened all its connections first, and showed its certificates afterwards. They took seven times the memory of connections.</summary>
    /// <remarks>OpenSSL also keeps the lists of a hello. With those, 340 idle connections ended a broker of 512 MiB.</remarks>
    [Theory]
    [InlineData(9000, 1)]
    [InlineData(1, 80)]
    public async Task Large_certificates_and_hellos_leave_the_memory_of_connections_within_its_limit_and_ordinary_clients_get_in(int urlChars, int protocols)
    {
        var large = CertificateOf("large.pem", "http://issuer.test/" + new string('a', urlChars));
        List<Client> open = [];
        while (open.Count < 24)
        {
            open.Add(await Client.ConnectAsync(broker.Mutual));
        }

        var served = 0;
        foreach (var plain in open)
        {
            plain.OfferedProtocols = [.. Enumerable.Repeat(new SslApplicationProtocol(new string('p', 250)), protocols)];
            // TLS 1.3 tells a refused client after its handshake.
            served += await Record.ExceptionAsync(async () => await (await plain.EncryptAsync(broker.Certificates.Authority, large)).AskAsync(new ApiVersionsRequest(), 0)) is null ? 1 : 0;
        }

        Assert.InRange(served, 1, 8);
        Assert.InRange(broker.Load.ConnectionMemoryBytes, 0, Limit);
        open.Add(await Client.ConnectTlsAsync(broker.Mutual, broker.Certificates.Authority, CertificateOf("small.pem", issuerUrl: null)));
        await open[^1].AskAsync(new ApiVersionsRequest(), 0);
        await Task.WhenAll(open.Select(client => client.DisposeAsync().AsTask()));
        await Until.TrueAsync(() => Task.FromResult(broker.Load.ConnectionMemoryBytes < 100_000), "the end of the connections");
    }

    private X509Certificate2 CertificateOf(string name, string? issuerUrl)
    {
        var file = broker.Certificates.Issue(name, "CN=Dora,OU=sales", TimeSpan.FromDays(1), isClient: true, issuerUrl: issuerUrl);
        return X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file));
    }

    public sealed class Broker : TlsTests.Broker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) => base.Change(settings) with { Network = settings.Network with { ConnectionMemoryBytes = Limit } };
    }
}
