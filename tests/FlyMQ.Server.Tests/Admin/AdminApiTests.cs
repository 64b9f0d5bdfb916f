using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Http;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Admin;

/// <summary>The admin API of a broker in this process.</summary>
public sealed class AdminApiTests : IDisposable
{
    private const string Password = "päss:word", Events = "/api/v1/audit/events", Export = "/api/v1/audit/export", Head = "/api/v1/audit/head";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Each_mistake_is_answered_with_what_to_do()
    {
        await using var broker = await StartAsync();
        using var client = Client(broker, Password);
        foreach (var (url, status, detail) in new[]
        {
            ("/api/v1/nothing", 404, "/api/v1/openapi.json lists the routes."),
            (Events + "?typ=auth", 400, "There is no parameter typ. Accepted: type, user, resource, result, client_ip, start, end, limit, cursor, order"),
            (Events + "?format=csv", 400, "There is no parameter format."),
            (Export + "?limit=1", 400, "There is no parameter limit."),
            (Events + "?type=auth.failed", 400, "type=auth.failed is not accepted. Accepted: auth.success, auth.failure"),
            (Events + "?type=auth&type=acl", 400, "type can be given only once."),
            (Events + "?start=soon", 400, "Accepted: a time like 2026-01-01T00:00:00Z"),
            (Events + "?result=bad", 400, "Accepted: success, failure, denied"),
            (Events + "?limit=0", 400, "Accepted: 1 to 1000. /api/v1/audit/export has all events at once."),
            (Events + "?limit=1001", 400, "limit=1001 is not accepted."),
            (Events + "?cursor=-1", 400, "cursor=-1 is not accepted."),
            (Events + "?order=up", 400, "Accepted: desc (the newest first), asc (the oldest first)"),
            (Export + "?format=xml", 400, "Accepted: json, jsonl, csv"),
        })
        {
            Assert.StartsWith($"{status} ", await ProblemAsync(await client.GetAsync(url, TestContext.Current.CancellationToken), detail), StringComparison.Ordinal);
        }

        var posted = await client.PostAsync(Events, null, TestContext.Current.CancellationToken);
        Assert.Equal((HttpStatusCode.MethodNotAllowed, "GET, HEAD"), (posted.StatusCode, string.Join(", ", posted.Content.Headers.Allow)));
        using var withBody = new HttpRequestMessage(HttpMethod.Get, Events) { Content = new StringContent("type=auth") };
        await ProblemAsync(await client.SendAsync(withBody, TestContext.Current.CancellationToken), "Write parameters into the URL.");
    }

    [Fact]
    public async Task Nobody_gets_an_answer_without_the_right_password()
    {
        await using var broker = await StartAsync();
        using var nobody = Client(broker, password: null);
        var answer = await nobody.GetAsync(Events, TestContext.Current.CancellationToken);
        await ProblemAsync(answer, "curl -u admin:PASSWORD");
        Assert.Equal("Basic realm=\"FlyMQ\", charset=\"UTF-8\"", answer.Headers.WwwAuthenticate.ToString());
        using var guesser = Client(broker, "wrong");
        Assert.StartsWith("401 ", await ProblemAsync(await guesser.GetAsync("/no/such/address", TestContext.Current.CancellationToken), "Wrong user name or password."), StringComparison.Ordinal);
        using var unknown = Client(broker, Password, user: new string('x', 5000));
        Assert.StartsWith("401 ", await ProblemAsync(await unknown.GetAsync(Events, TestContext.Current.CancellationToken), "Wrong user name or password."), StringComparison.Ordinal);

        using var client = Client(broker, Password);
        var events = await EventsAsync(client, "?type=auth.failure");
        Assert.Equal("BASIC", events[^1].GetProperty("details").GetProperty("mechanism").GetString());
        Assert.Equal("admin", events[^1].GetProperty("user").GetString());
    }

    [Fact]
    public async Task Guessing_is_slowed_down()
    {
        await using var broker = await StartAsync();
        HttpResponseMessage answer;
        var guesses = 0;
        do
        {
            using var guesser = Client(broker, $"guess {guesses++}");
            answer = await guesser.GetAsync(Events, TestContext.Current.CancellationToken);
        }
        while (answer.StatusCode == HttpStatusCode.Unauthorized);
        Assert.InRange(guesses, 20, 200);
        await ProblemAsync(answer, "Too many failed logins.");
        Assert.NotNull(answer.Headers.RetryAfter?.Delta);
    }

    // Guests may describe the cluster, and the trail is not for them.
    [Theory]
    [InlineData("guest", false)]
    [InlineData("producer", false)]
    [InlineData("admin", true)]
    public async Task The_rules_say_who_may_read_the_trail(string role, bool isAllowed)
    {
        await using var broker = await StartAsync(("authorization.enabled", "true"), ("authorization.super_users", "User:root"), ("authorization.roles", $"User:admin={role}"));
        using var client = Client(broker, Password);
        foreach (var path in new[] { Events, Export, Head })
        {
            var answer = await client.GetAsync(path, TestContext.Current.CancellationToken);
            Assert.Equal(isAllowed ? HttpStatusCode.OK : HttpStatusCode.Forbidden, answer.StatusCode);
            if (!isAllowed)
            {
                await ProblemAsync(answer, "--operation DescribeConfigs --cluster");
            }
        }
    }

    [Fact]
    public async Task A_connection_is_recorded_once_however_much_it_asks()
    {
        await using var broker = await StartAsync();
        using (var client = Client(broker, Password))
        {
            for (var i = 0; i < 10; i++)
            {
                await client.GetAsync(Events, TestContext.Current.CancellationToken);
            }
        }

        using var other = Client(broker, Password);
        IReadOnlyList<JsonElement> logouts;
        do
        {
            // The broker learns a little later that the first connection has ended.
            logouts = await EventsAsync(other, "?type=auth.logout");
        }
        while (logouts.Count == 0);
        var all = await EventsAsync(other, "?user=admin&order=asc");
        Assert.Equal(["auth.success", "access.granted"], all.Take(2).Select(e => e.GetProperty("type").GetString()));
        Assert.Equal("GET /api/v1/audit/events", all[1].GetProperty("details").GetProperty("api").GetString());
        Assert.Equal(5, all.Count);
    }

    [Fact]
    public async Task A_connection_that_fails_now_and_then_is_recorded_as_one_login_and_waits_after_each_failure()
    {
        await using var broker = await StartAsync();
        using var client = Client(broker, Password);
        var right = client.DefaultRequestHeaders.Authorization;
        const int failures = 5;
        for (var i = 0; i < failures; i++)
        {
            client.DefaultRequestHeaders.Authorization = right;
            await EventsAsync(client, "");
            client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String("admin:wrong"u8));
            var watch = Stopwatch.StartNew();
            Assert.Equal(HttpStatusCode.Unauthorized, (await client.GetAsync(Events, TestContext.Current.CancellationToken)).StatusCode);
            Assert.True(watch.ElapsedMilliseconds >= 90, $"answered after {watch.ElapsedMilliseconds} ms");
        }

        client.DefaultRequestHeaders.Authorization = right;
        Assert.Single(await EventsAsync(client, "?type=auth.success"));
        Assert.Empty(await EventsAsync(client, "?type=auth.logout"));
    }

    [Fact]
    public async Task No_answer_is_kept_or_taken_for_a_page()
    {
        await using var broker = await StartAsync();
        using var client = Client(broker, Password);
        foreach (var url in new[] { "/api", Events, Export + "?format=csv" })
        {
            var answer = await client.GetAsync(url, TestContext.Current.CancellationToken);
            Assert.True(answer.Headers.CacheControl!.NoStore);
            Assert.Equal("nosniff", Assert.Single(answer.Headers.GetValues("X-Content-Type-Options")));
            Assert.Contains("default-src 'none'", Assert.Single(answer.Headers.GetValues("Content-Security-Policy")), StringComparison.Ordinal);
            Assert.False(answer.Headers.Contains("Server"));
        }

        using var head = new HttpRequestMessage(HttpMethod.Head, Export + "?format=csv");
        var headers = await client.SendAsync(head, TestContext.Current.CancellationToken);
        Assert.Equal(("text/csv; charset=utf-8", "attachment; filename=\"audit.csv\""), (headers.Content.Headers.ContentType!.ToString(), headers.Content.Headers.ContentDisposition!.ToString()));
    }

    [Fact]
    [Trait("long", "limits")]
    public async Task A_user_who_asks_in_a_loop_is_told_how_long_to_wait()
    {
        await using var broker = await StartAsync();
        using var client = Client(broker, Password);
        var answered = 0;
        var answer = await client.GetAsync(Head, TestContext.Current.CancellationToken);
        for (; answer.IsSuccessStatusCode && answered <= 3 * RequestRates.MaxPerMinute; answered++)
        {
            answer.Dispose();
            answer = await client.GetAsync(Head, TestContext.Current.CancellationToken);
        }

        Assert.StartsWith("429 ", await ProblemAsync(answer, "3000 requests in a minute"), StringComparison.Ordinal);
        Assert.InRange(answered, RequestRates.MaxPerMinute, 3 * RequestRates.MaxPerMinute);
        Assert.InRange(answer.Headers.RetryAfter!.Delta!.Value.TotalSeconds, 1, 60);
    }

    [Fact]
    public void The_limit_of_requests_is_for_each_user_and_ends_with_its_minute()
    {
        var time = new Exporters.ManualTime();
        var rates = new RequestRates(time);
        Assert.All(Enumerable.Range(0, RequestRates.MaxPerMinute), _ => Assert.Null(rates.Count("anna")));
        time.Advance(TimeSpan.FromSeconds(45));
        Assert.Equal((TimeSpan.FromSeconds(15), null), (rates.Count("anna"), rates.Count("ben")));
        time.Advance(TimeSpan.FromSeconds(15));
        Assert.Null(rates.Count("anna"));
    }

    [Fact]
    public async Task A_broker_without_a_trail_says_so()
    {
        await using var broker = await StartAsync(("audit.enabled", "false"));
        using var client = Client(broker, Password);
        Assert.StartsWith("404 ", await ProblemAsync(await client.GetAsync(Export, TestContext.Current.CancellationToken), "audit.enabled"), StringComparison.Ordinal);
        Assert.StartsWith("404 ", await ProblemAsync(await client.GetAsync(Head, TestContext.Current.CancellationToken), "audit.enabled"), StringComparison.Ordinal);
    }

    private static async Task<IReadOnlyList<JsonElement>> EventsAsync(HttpClient client, string query)
    {
        var page = JsonDocument.Parse(await client.GetStringAsync(Events + query, TestContext.Current.CancellationToken)).RootElement;
        Assert.Equal(JsonValueKind.Null, page.GetProperty("next").ValueKind);
        return [.. page.GetProperty("events").EnumerateArray()];
    }

    /// <summary>Status and details of a problem.</summary>
    private static async Task<string> ProblemAsync(HttpResponseMessage answer, string detail)
    {
        Assert.Equal("application/problem+json", answer.Content.Headers.ContentType?.ToString());
        var problem = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)).RootElement;
        Assert.Equal((int)answer.StatusCode, problem.GetProperty("status").GetInt32());
        Assert.Contains(detail, problem.GetProperty("detail").GetString(), StringComparison.Ordinal);
        return $"{(int)answer.StatusCode} {problem.GetProperty("detail").GetString()}";
    }

    private static HttpClient Client(IRunningBroker broker, string? password, string user = "admin")
    {
        var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{broker.AdminPort}") };
        client.DefaultRequestHeaders.Authorization = password is null ? null : new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));
        return client;
    }

    private Task<IRunningBroker> StartAsync(params (string, string)[] settings) => BrokerHost.StartAsync(
        Loading.Accepted(
            null,
            [
                ("data_dir", _folder.Path), ("listeners", "clients=localhost:0"), ("metadata.listen", "127.0.0.1:0"), ("observability.metrics.enabled", "false"), ("admin.listen", "127.0.0.1:0"),
                ("security.admin_password", Password), .. settings,
            ]),
        NullLoggerFactory.Instance, new LogLevels(LogLevel.None), new BrokerWatch(TimeProvider.System), Assert.Fail, CancellationToken.None);
}
