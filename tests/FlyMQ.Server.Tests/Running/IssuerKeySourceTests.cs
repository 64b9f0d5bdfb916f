using FlyMQ.Hosting.Composition;
using FlyMQ.Security.Bearer;
using FlyMQ.Server.Tests.Exporters;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Server.Tests.Running;

public sealed class IssuerKeySourceTests : IDisposable
{
    private const string Issuer = "https://issuer.test",
        Discovery = "/.well-known/openid-configuration",
        Keys = """{ "keys": [{ "kid": "one" }] }""";

    private readonly PrivateAuthority _authority = new();

    [Theory]
    [InlineData(Discovery)]
    [InlineData("/keys")]
    public async Task Keys_come_from_an_issuer_with_a_private_authority_also_by_discovery(string path)
    {
        await using var issuer = await ServeAsync($$"""{ "issuer": "{{Issuer}}", "jwks_uri": "https://HOST/keys" }""");
        Assert.Equal(Keys, await ReadAsync(issuer.Url + path, _authority.RootFile));
        Assert.All(issuer.Requests, request =>
            Assert.StartsWith("FlyMQ/", request.UserAgent, StringComparison.Ordinal)
        );

        var untrusted = await Assert.ThrowsAsync<IOException>(() =>
            ReadAsync(issuer.Url + path, certificateFile: null)
        );
        Assert.Contains("certificate", untrusted.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        """{ "issuer": "other", "jwks_uri": "https://HOST/keys" }""",
        $"that of the issuer \"other\", and security.oauth.issuer is \"{Issuer}\""
    )]
    [InlineData(
        $$"""{ "issuer": "{{Issuer}}", "jwks_uri": "http://HOST/keys" }""",
        "accepted: an address with https://"
    )]
    [InlineData($$"""{ "issuer": "{{Issuer}}", "jwks_uri": "/keys" }""", "accepted: an address with https://")]
    [InlineData("<html>Please log in</html>", "The answer is not JSON")]
    public async Task A_wrong_discovery_document_is_explained_and_not_followed(string document, string reason)
    {
        await using var issuer = await ServeAsync(document);
        var error = await Assert.ThrowsAsync<InvalidDataException>(() =>
            ReadAsync(issuer.Url + Discovery, _authority.RootFile)
        );
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Equal([Discovery], issuer.Requests.Select(request => request.Path));
    }

    public void Dispose() => _authority.Dispose();

    private static Task<string> ReadAsync(string location, string? certificateFile) =>
        IssuerKeySource.Of(
            new BearerOptions
            {
                Keys = location,
                Issuer = Issuer,
                CertificateFile = certificateFile,
            },
            new LogLines()
        )(CancellationToken.None);

    private Task<MockServer> ServeAsync(string discovery) =>
        MockServer.StartAsync(
            (context, _) =>
                context.Response.WriteAsync(
                    context.Request.Path == Discovery
                        ? discovery.Replace("HOST", context.Request.Host.Value, StringComparison.Ordinal)
                        : Keys
                ),
            listen => listen.UseHttps(_authority.Server)
        );
}
