using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.RegularExpressions;
using FlyMQ.Admin.Console;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Admin;

/// <summary>The console's files and login, without a browser.</summary>
public sealed partial class ConsoleTests : IAsyncLifetime
{
    private const string Password = "päss:word";
    private const string Events = "/api/v1/audit/events";

    private readonly TempFolder _folder = new();
    private IRunningBroker _broker = null!;
    private HttpClient _http = null!;

    public async ValueTask InitializeAsync()
    {
        var options = Loading.Accepted(
            null,
            [
                ("data_dir", _folder.Path),
                ("listeners", "clients=localhost:0"),
                ("metadata.listen", "127.0.0.1:0"),
                ("observability.metrics.enabled", "false"),
                ("admin.listen", "127.0.0.1:0"),
                ("security.admin_password", Password),
            ]
        );
        _broker = await BrokerHost.StartAsync(
            options,
            NullLoggerFactory.Instance,
            new LogLevels(LogLevel.None),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            CancellationToken.None
        );
        _http = new(new SocketsHttpHandler { UseCookies = false })
        {
            BaseAddress = new Uri($"http://127.0.0.1:{_broker.AdminPort}"),
        };
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _broker.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Everything_that_a_file_links_or_imports_is_served_without_a_login()
    {
        var page = await _http.GetAsync("/");
        Assert.StartsWith(
            "default-src 'none'; script-src 'self';",
            page.Headers.GetValues("Content-Security-Policy").Single(),
            StringComparison.Ordinal
        );
        Assert.Equal("text/html", page.Content.Headers.ContentType!.MediaType);

        var files = typeof(ConsoleFiles)
            .Assembly.GetManifestResourceNames()
            .Where(name => name.StartsWith("/console/", StringComparison.Ordinal))
            .Where(name => !name.Contains("/packages/", StringComparison.Ordinal));
        HashSet<Uri> linked = [];
        foreach (
            var file in files.Select(name => new Uri(
                _http.BaseAddress!,
                name.Replace("console/index.html", "", StringComparison.Ordinal)
            ))
        )
        {
            var links = Link().Matches(await _http.GetStringAsync(file)).Select(link => link.Value);
            linked.UnionWith(links.Select(link => new Uri(link.StartsWith('.') ? file : _http.BaseAddress!, link)));
        }

        Assert.Contains(linked, link => link.AbsolutePath == "/console/packages/echarts.js");
        foreach (var link in linked)
        {
            Assert.True((await _http.GetAsync(link)).IsSuccessStatusCode, $"{link} is not served");
        }

        using var again = new HttpRequestMessage(HttpMethod.Get, "/")
        {
            Headers = { IfNoneMatch = { page.Headers.ETag! } },
        };
        Assert.Equal(HttpStatusCode.NotModified, (await _http.SendAsync(again)).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await _http.GetAsync("/console/nothing.js")).StatusCode);
    }

    [Fact]
    public async Task A_request_needs_the_cookie_and_the_token_of_one_session_that_has_not_ended()
    {
        var (mine, other) = (await LogInAsync(), await LogInAsync());
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(mine));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(mine with { Token = null }));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(mine with { Cookie = null }));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(mine with { Token = other.Token }));

        await SendAsync(HttpMethod.Delete, "/session", mine with { Token = "guess" });
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(mine));
        await SendAsync(HttpMethod.Delete, "/session", mine);
        var refusal = await SendAsync(HttpMethod.Get, Events, mine);
        Assert.Equal(
            (HttpStatusCode.Unauthorized, "FlyMQ-Session"),
            (refusal.StatusCode, refusal.Headers.WwwAuthenticate.ToString())
        );

        var trail = await (
            await SendAsync(HttpMethod.Get, $"{Events}?type=auth&order=asc", other)
        ).Content.ReadFromJsonAsync<JsonElement>();
        Assert.Equal(
            ["auth.success", "auth.success", "auth.logout"],
            trail.GetProperty("events").EnumerateArray().Select(e => e.GetProperty("type").GetString())
        );
    }

    [Fact]
    public async Task A_login_that_is_wrong_malformed_or_from_a_form_opens_no_session()
    {
        var console = new Secrets(null, "none");
        foreach (
            var (secrets, body, status) in new (Secrets, object, HttpStatusCode)[]
            {
                (console, new { user = "admin", password = "wrong" }, HttpStatusCode.Unauthorized),
                (console, new { user = "admin" }, HttpStatusCode.BadRequest),
                (console, new { user = 1, password = 2 }, HttpStatusCode.BadRequest),
                (console, "text", HttpStatusCode.BadRequest),
                (console, new { user = "admin", password = new string('x', 20_000) }, HttpStatusCode.BadRequest),
                (new Secrets(null, null), new { user = "admin", password = Password }, HttpStatusCode.Forbidden),
            }
        )
        {
            var answer = await SendAsync(HttpMethod.Post, "/session", secrets, body);
            Assert.Equal((status, false), (answer.StatusCode, answer.Headers.Contains("Set-Cookie")));
        }
    }

    [GeneratedRegex(@"(?<=['""(])(\.\.?|console)/[\w./-]+\.(js|css|svg)(?=['"")])")]
    private static partial Regex Link();

    private async Task<Secrets> LogInAsync()
    {
        var answer = await SendAsync(
            HttpMethod.Post,
            "/session",
            new(null, "none"),
            new { user = "admin", password = Password }
        );
        var cookie = answer.Headers.GetValues("Set-Cookie").Single().Split("; ");
        Assert.Equal(["HttpOnly", "SameSite=Strict"], cookie[1..]);
        return new(cookie[0], (await answer.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString());
    }

    private async Task<HttpStatusCode> StatusAsync(Secrets secrets) =>
        (await SendAsync(HttpMethod.Get, Events, secrets)).StatusCode;

    private async Task<HttpResponseMessage> SendAsync(
        HttpMethod method,
        string path,
        Secrets secrets,
        object? body = null
    )
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = body is null ? null : JsonContent.Create(body),
        };
        foreach (
            var (name, value) in new[] { ("Cookie", secrets.Cookie), (ConsoleLogin.Header, secrets.Token) }.Where(h =>
                h.Item2 is not null
            )
        )
        {
            request.Headers.Add(name, value);
        }

        return await _http.SendAsync(request);
    }

    private sealed record Secrets(string? Cookie, string? Token);
}
