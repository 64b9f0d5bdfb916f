using System.Net;
using FlyMQ.Observability.Otlp;
using FlyMQ.Security.Certificates;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace FlyMQ.Server.Tests.Exporters.Otlp;

public sealed class EndpointClientTests : IDisposable
{
    private static readonly EndpointSettings Plain = new("observability.tracing.");

    private readonly PrivateAuthority _authority = new();
    private readonly LogLines _log = new();

    private EndpointSettings Mutual =>
        Plain with
        {
            Authorities = _authority.RootFile,
            ClientCertificate = _authority.ClientFile,
            ClientKey = _authority.ClientKeyFile,
            Headers = new Dictionary<string, string> { ["api-key"] = "x y" },
        };

    [Fact]
    public async Task A_client_certificate_is_sent_with_its_chain_and_read_again_when_it_changes()
    {
        await using var server = await ServeAsync();
        _authority.WriteClient("first");
        using var client = Client(Mutual);
        Assert.Equal("CN=first x y", await GetAsync(client, server));

        // A renewal that is half done.
        await File.WriteAllTextAsync(_authority.ClientKeyFile, "");
        Assert.Equal("CN=first x y", await GetAsync(client, server));
        Assert.Equal("CN=first x y", await GetAsync(client, server));
        Assert.StartsWith(
            $"The old certificates stay in use. {_authority.ClientKeyFile} cannot be used for TLS: ",
            Assert.Single(_log.All),
            StringComparison.Ordinal
        );

        _authority.WriteClient("second");
        Assert.Equal("CN=second x y", await GetAsync(client, server));
    }

    [Fact]
    public async Task A_server_of_another_authority_is_refused_for_good()
    {
        await using var server = await ServeAsync();
        using var client = Client(Plain);
        var error = await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(client, server));
        Assert.Contains("certificate", client.Describe(new Uri(server.Url), error), StringComparison.Ordinal);
        Assert.False(OtlpAnswer.IsTransientError(error));
    }

    [Fact]
    public void A_file_that_cannot_be_used_is_named_with_the_cause()
    {
        string Refusal(EndpointSettings settings) =>
            Assert.Throws<InvalidDataException>(() => Client(settings)).Message;

        var (none, empty) = (_authority.PathOf("none.pem"), _authority.PathOf("empty.pem"));
        File.WriteAllText(empty, "nothing");
        Assert.StartsWith(
            $"observability.tracing.certificate_file = \"{none}\" cannot be used: ",
            Refusal(Plain with { Authorities = none }),
            StringComparison.Ordinal
        );
        Assert.Contains("no certificate", Refusal(Plain with { Authorities = empty }), StringComparison.Ordinal);
        Assert.Contains(
            $"{empty} cannot be used for TLS: there is no certificate in it.",
            Refusal(Plain with { ClientCertificate = empty, ClientKey = empty }),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_proxy_that_refuses_a_tunnel_is_named_without_its_password()
    {
        await using var server = await ServeAsync();
        await using var proxy = await MockServer.StartAsync(
            (context, _) => Task.FromResult(context.Response.StatusCode = 403)
        );
        using var client = Client(Plain with { Proxy = new WebProxy($"http://anna:hunter2@{proxy.HostAndPort}") });
        var problem = client.Describe(
            new Uri(server.Url),
            await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(client, server))
        );
        Assert.EndsWith(
            $"The request went to the proxy {proxy.Url} (https_proxy or all_proxy). To bypass it, add 127.0.0.1 to no_proxy.",
            problem,
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("hunter2", problem, StringComparison.Ordinal);
    }

    public void Dispose() => _authority.Dispose();

    private static async Task<string> GetAsync(EndpointClient client, MockServer server)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, server.Url);
        using var response = await client.SendAsync(request, CancellationToken.None);
        return await response.Content.ReadAsStringAsync();
    }

    private EndpointClient Client(EndpointSettings settings) => new(settings, new EndpointEvents(_log));

    // It knows only the root, so a client has to send the intermediate certificate.
    private Task<MockServer> ServeAsync() =>
        MockServer.StartAsync(
            (context, _) =>
                context.Response.WriteAsync(
                    $"{context.Connection.ClientCertificate?.Subject} {context.Request.Headers["api-key"]}"
                ),
            listen =>
                listen.UseHttps(
                    new HttpsConnectionAdapterOptions
                    {
                        ServerCertificate = _authority.Server,
                        ClientCertificateMode = ClientCertificateMode.RequireCertificate,
                        OnAuthenticate = (_, tls) =>
                            tls.CertificateChainPolicy = OfflineChains.Policy([_authority.Root]),
                    }
                )
        );
}
