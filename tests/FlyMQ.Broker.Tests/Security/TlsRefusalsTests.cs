using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>What the operator learns of clients that TLS keeps out.</summary>
public sealed class TlsRefusalsTests(TlsTests.Broker broker) : IClassFixture<TlsTests.Broker>
{
    [Theory]
    [InlineData("CN=Anna,OU=sales")]
    [InlineData(null)]
    public async Task A_refused_or_missing_certificate_is_a_failed_login(string? subject)
    {
        using var others = new TestCertificates("CN=Other Authority");
        var file = others.Issue("anna.pem", subject ?? "CN=unused", TimeSpan.FromDays(1), isClient: true);
        using var certificate = subject is null
            ? null
            : X509Certificate2.CreateFromPemFile(file, TestCertificates.KeyOf(file));
        var before = broker.Broker.Authentications.Failed;

        await Assert.ThrowsAnyAsync<Exception>(() => AskAsync(broker.Mutual, certificate));

        await Until.TrueAsync(
            () => Task.FromResult(broker.Logins.Contains($"{subject} failed SSL mutual")),
            "the failure"
        );
        Assert.Equal(before + 1, broker.Broker.Authentications.Failed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_TLS_client_on_a_plain_port_is_named_as_such(bool hasSasl)
    {
        broker.Log.Lines.Clear();
        await Assert.ThrowsAnyAsync<Exception>(() =>
            AskAsync(hasSasl ? broker.Guarded : broker.Address, certificate: null)
        );
        await LoggedAsync("The client begins a TLS handshake, and this listener has no TLS.");
    }

    [Fact]
    public async Task A_plain_client_on_a_TLS_port_is_named_as_such()
    {
        await using var client = await Client.ConnectAsync(broker.Encrypted);
        await client.SendAsync(new ApiVersionsRequest(), 0);
        await LoggedAsync("the client sends a request without TLS, and this listener has TLS.");
    }

    [Fact]
    public async Task An_HTTP_client_is_named_as_such()
    {
        await using var client = await broker.ConnectAsync();
        await client.SendBytesAsync(Encoding.ASCII.GetBytes("GET /metrics HTTP/1.1\r\n\r\n"));
        await LoggedAsync("The client speaks HTTP, and this listener is for Kafka's clients.");
    }

    private Task LoggedAsync(string text) =>
        Until.TrueAsync(
            () => Task.FromResult(broker.Log.Lines.Any(l => l.Contains(text, StringComparison.Ordinal))),
            text
        );

    private async Task AskAsync(IPEndPoint address, X509Certificate2? certificate)
    {
        await using var client = await Client.ConnectTlsAsync(address, broker.Certificates.Authority, certificate);
        await client.AskAsync(new ApiVersionsRequest(), 0);
    }
}
