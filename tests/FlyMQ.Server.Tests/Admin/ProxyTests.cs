using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Broker.Requests;
using FlyMQ.Hosting.Running;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.Server.Tests.Options;

namespace FlyMQ.Server.Tests.Admin;

/// <summary>Requests as a proxy on this machine sends them: over one connection, and with its headers.</summary>
[Collection(nameof(SharedBroker))]
public sealed class ProxyTests(SharedBroker shared)
{
    [Fact]
    public async Task Rules_and_the_trail_have_the_client_that_a_trusted_proxy_names()
    {
        using var folder = new TempFolder();
        await using var broker = await SharedBroker.StartAsync(
            folder.Path,
            ("listeners", "clients=127.0.0.1:0"),
            ("admin.trusted_proxies", "127.0.0.1, 10.9.0.0/16")
        );
        using var api = await WithRulesAsync(broker, "anna");

        (string Headers, string Topics)[] rows =
        [
            ("X-Forwarded-For: 192.0.2.7", "open remote unbanned"),
            ("X-Forwarded-For: 198.51.100.1", "open"),
            ("X-Forwarded-For: 192.0.2.7, 10.9.1.1", "open remote unbanned"),
            ("X-Forwarded-For: 192.0.2.7, 198.51.100.1", "open"),
            ("X-Forwarded-For: unknown, 198.51.100.1", "open"),
            ("X-Forwarded-For: 127.0.0.1", "local open unbanned"),
            ("X-Forwarded-For: unknown", "open"),
            ("X-Forwarded-For: unknown, 10.9.1.1", "open"),
            ("X-Forwarded-For: unknown|X-Forwarded-Proto: https", "open"),
            ("X-Forwarded-Proto: https", "open"),
            ("Accept: */*", "local open unbanned"),
        ];
        foreach (var (headers, topics) in rows)
        {
            Assert.Equal((headers, topics), (headers, await TopicsAsync(api, headers)));
        }

        using var admin = new Api(broker.AdminPort);
        admin.Http.DefaultRequestHeaders.Add("X-Forwarded-For", "2001:db8::5");
        await admin.ChangeAsync("DELETE topics/anna-open");
        var trail = await admin.Http.GetFromJsonAsync<JsonElement>("audit/events?type=topic.delete");
        Assert.Equal("2001:db8::5", trail.GetProperty("events")[0].GetProperty("client_ip").GetString());
    }

    [Fact]
    public async Task A_request_of_another_proxy_gets_past_no_rule_by_address()
    {
        using var api = await WithRulesAsync(shared.Broker, "proxied");

        Assert.Equal("local open unbanned", await TopicsAsync(api, "Accept: */*"));
        string[] forwarded =
        [
            "X-Forwarded-For: 192.0.2.7",
            "Forwarded: for=192.0.2.7",
            "X-Real-IP: 127.0.0.1",
            "Via: 1.1 proxy",
        ];
        foreach (var header in forwarded)
        {
            Assert.Equal((header, "open"), (header, await TopicsAsync(api, header)));
        }

        api.Http.DefaultRequestHeaders.Add("X-Forwarded-For", "127.0.0.1");
        await api.RefusesAsync("GET topics/proxied-local", null, 403, "admin.trusted_proxies");
    }

    [Fact]
    public async Task Two_consoles_behind_one_host_keep_their_sessions_and_make_changes_over_plain_http()
    {
        // The proxy replaces Host, so the broker sees the same one for both. A browser keeps cookies by host alone.
        using var browser = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{shared.Broker.AdminPort}") };
        async Task<HttpResponseMessage> PostAsync(string origin, string token, string path, object body)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = JsonContent.Create(body) };
            request.Headers.Add("Origin", origin);
            request.Headers.Add("FlyMQ-Session", token);
            return await browser.SendAsync(request);
        }

        List<(string Origin, string Token)> consoles = [];
        foreach (var origin in new[] { "http://consoles.example:8001", "http://consoles.example:8002" })
        {
            var login = await PostAsync(origin, "none", "/session", new { user = "admin", password = Api.Password });
            consoles.Add((origin, $"{(await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token")}"));
        }

        foreach (var (origin, token) in consoles)
        {
            var change = await PostAsync(origin, token, "/api/v1/topics?dry_run", new { name = "by-console" });
            Assert.True(change.IsSuccessStatusCode, $"{origin}: {await change.Content.ReadAsStringAsync()}");
        }

        // A password that the browser remembers does not stand in for the token.
        browser.DefaultRequestHeaders.Authorization = shared.Api.Http.DefaultRequestHeaders.Authorization;
        var foreign = await PostAsync("http://other.example", "none", "/api/v1/topics", new { name = "by-console" });
        Assert.Equal(HttpStatusCode.Unauthorized, foreign.StatusCode);
    }

    [Theory]
    [InlineData(false, "127.0.0.1:5000")]
    [InlineData(true, "127.0.0.1:0")]
    public void Another_node_is_told_that_an_address_is_only_that_of_a_proxy(bool isProxy, string remote)
    {
        var caller = new ClientInfo(0, "admin", new IPEndPoint(IPAddress.Loopback, 5000)) { IsProxy = isProxy };

        Assert.Equal(remote, ForwardedRequests.Decode(ForwardedRequests.Encode(caller, default).ToArray()).Remote);
    }

    [Theory]
    [InlineData("proxy.example")]
    [InlineData("8080")]
    [InlineData("127.0.0.1:80")]
    [InlineData("[::1]:80")]
    [InlineData("10.0.0.0/33")]
    public void A_proxy_is_an_address_or_a_network(string text) =>
        Assert.Contains(
            "not accepted; accepted: IP addresses and networks",
            Loading.Problem(null, ("admin.trusted_proxies", text)),
            StringComparison.Ordinal
        );

    /// <summary>Makes a user, and four topics whose names begin with the user's.</summary>
    private static async Task<Api> WithRulesAsync(IRunningBroker broker, string user)
    {
        using var admin = new Api(broker.AdminPort);
        AclInfo Rule(string topic, string host, string permission = "Allow") =>
            new($"User:{user}", "Topic", $"{user}-{topic}", "Describe", Permission: permission, Host: host);

        AclInfo[] rules =
        [
            Rule("open", "*"),
            Rule("local", "127.0.0.1"),
            Rule("remote", "192.0.2.0/24"),
            Rule("unbanned", "*"),
            Rule("unbanned", "198.51.100.1", "Deny"),
        ];
        await admin.ChangeAsync($"PUT users/{user}", new SetPassword(Api.Password));
        await admin.AskAsync<AclChange>("POST acls", new CreateAcls(rules));
        foreach (var topic in rules.Select(rule => rule.ResourceName).Distinct())
        {
            await admin.AskAsync<CreatedTopic>("POST topics", new CreateTopic(topic, 1));
        }

        return new Api(broker.AdminPort, user);
    }

    /// <param name="headers">Separated by a bar.</param>
    private static async Task<string> TopicsAsync(Api api, string headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "topics");
        foreach (var header in headers.Split('|').Select(line => line.Split(": ")))
        {
            request.Headers.Add(header[0], header[1]);
        }

        using var answer = await api.Http.SendAsync(request);
        var topics = (await answer.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("items").EnumerateArray();
        return string.Join(' ', topics.Select(topic => $"{topic.GetProperty("name")}".Split('-')[^1]));
    }
}
