using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Exporters;
using FlyMQ.TestKit.Logins;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>A source that takes only OAUTHBEARER, and the endpoint that gives its tokens.</summary>
[Trait("long", "mirrors")]
public sealed class TokenSourceTests : IAsyncLifetime
{
    private const string Secret = "the+clients/secret",
        DryRun = "POST mirrors?dry_run=true";

    private readonly PrivateAuthority _authority = new();
    private readonly TokenIssuer _issuer = new();
    private TwoBrokers _both = null!;
    private MockServer _endpoint = null!;
    private int _lifeSeconds = 600;

    private MirrorTokens Tokens =>
        new(
            $"{_endpoint.Url}/token",
            "read write",
            new Dictionary<string, string> { ["logicalCluster"] = "lkc-1" },
            _authority.Root.ExportCertificatePem()
        );

    public async ValueTask InitializeAsync()
    {
        _endpoint = await MockServer.StartAsync(AnswerAsync, listen => listen.UseHttps(_authority.Server));
        await File.WriteAllTextAsync(_authority.PathOf("keys.json"), _issuer.Keys);
        _both = new TwoBrokers();
        await _both.Copy.StartAsync();
        await _both.Source.StartAsync(
            ("security.sasl_mechanisms", "OAUTHBEARER"),
            ("security.oauth.keys", _authority.PathOf("keys.json")),
            ("security.oauth.issuer", TokenIssuer.Name),
            ("security.oauth.audience", TokenIssuer.Audience),
            ("security.oauth.clock_skew_ms", "0")
        );
        await _both.Source.AllowAsync(
            new("User:anna", "Topic", "*", "All"),
            new("User:anna", "Cluster", "kafka-cluster", "Describe")
        );
        await _both.Source.CreateAsync("orders", 1);
        await _both.Source.ProduceAsync("orders", 0, "a");
    }

    public async ValueTask DisposeAsync()
    {
        await _both.DisposeAsync();
        await _endpoint.DisposeAsync();
        _issuer.Dispose();
        _authority.Dispose();
    }

    [Fact]
    public async Task A_mirror_outlives_its_tokens_and_neither_shows_nor_stores_the_secret()
    {
        var plan = await _both.Copy.Api.AskAsync<MirrorPlan>(DryRun, BodyOf(Tokens));
        Assert.Empty(plan.Problems);
        // The connections to the brokers share one token, and the reader of schemas has another.
        Assert.Equal(
            Enumerable.Repeat("grant_type=client_credentials&scope=read+write", 2),
            _endpoint.Requests.Select(request => Encoding.UTF8.GetString(request.Body))
        );

        _lifeSeconds = 4;
        await _both.Copy.Api.AskAsync<MirrorPlan>("POST mirrors", BodyOf(Tokens));
        var status = await _both.CopiedAsync(1);
        await Task.Delay(TimeSpan.FromSeconds(_lifeSeconds + 1), TestContext.Current.CancellationToken);
        await _both.Source.ProduceAsync("orders", 0, "b");
        await _both.CopiedAsync(2);

        Assert.Equal(["0=a", "1=b"], _both.Copy.Read("orders", 0, 2));
        Assert.Equal("plain text, OAUTHBEARER as mirror", status.Mirror.Security);
        await _both.Copy.StopAsync();
        Assert.All(Directory.GetFiles(_both.Copy.Folder, "*", SearchOption.AllDirectories), file =>
            Assert.Equal(-1, File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.UTF8.GetBytes(Secret)))
        );
    }

    [Fact]
    public async Task The_dry_run_names_the_part_that_fails_and_quotes_no_answer()
    {
        (CreateMirror Body, int Status, string Reason)[] cases =
        [
            (BodyOf(Tokens, "wrong"), 400, "It answers 401 (invalid_client)."),
            (At("moved"), 400, "It answers 307."),
            (At("busy"), 503, "It answers 503."),
            (At("page"), 400, "has no access_token"),
            (At("forged"), 400, "the token is not accepted"),
            (BodyOf(Tokens with { TrustedCertificates = null }), 400, "Its certificate is not trusted"),
            (BodyOf(Tokens with { Endpoint = "token.json" }), 400, "is no address with https://"),
            (BodyOf(Tokens with { Extensions = new Dictionary<string, string> { ["auth"] = "x" } }), 400, "extensions"),
            (BodyOf(tokens: null), 400, "need each other"),
        ];
        foreach (var (body, status, reason) in cases)
        {
            var problem = await _both.Copy.Api.AskAsync<ApiProblem>(DryRun, body);
            Assert.Contains(reason, problem.Detail, StringComparison.Ordinal);
            Assert.Equal(status, problem.Status);
            Assert.DoesNotContain("private", problem.Detail, StringComparison.Ordinal);
        }

        Assert.Equal(["/token", "/moved", "/busy", "/page", "/forged"], _endpoint.Requests.Select(one => one.Path));

        CreateMirror At(string path) => BodyOf(Tokens with { Endpoint = $"{_endpoint.Url}/{path}?key=private" });
    }

    private CreateMirror BodyOf(MirrorTokens? tokens, string secret = Secret) =>
        new("old", new(_both.Source.Guarded, Sasl: new(MirrorSasl.OAuthBearer, "mirror", secret, tokens)));

    private Task AnswerAsync(HttpContext context, int _)
    {
        var login = $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"mirror:{Secret}"))}";
        var path = context.Request.Path.Value;
        var token = _issuer.Token(isRight: path != "/forged", _lifeSeconds);
        (context.Response.StatusCode, var body) = path switch
        {
            _ when context.Request.Headers.Authorization != login => (
                401,
                """{"error":"invalid_client","error_description":"private"}"""
            ),
            "/moved" => (307, ""),
            "/busy" => (503, """{"error":"private"}"""),
            "/page" => (200, "<html>private</html>"),
            _ => (200, $$"""{"access_token":"{{token}}","expires_in":{{_lifeSeconds}}}"""),
        };
        context.Response.Headers.Location = "/token";
        return context.Response.WriteAsync(body, context.RequestAborted);
    }
}
