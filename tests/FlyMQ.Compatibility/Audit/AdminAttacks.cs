using System.Net.Sockets;
using System.Text;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Hostile;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Audit;

/// <summary>What strangers can do to the admin API. An administrator gets an answer all the same, and messages flow on. PasswordFloods has the guessing of passwords.</summary>
[Trait("long", "hostile")]
public sealed class AdminAttacks : IAsyncLifetime
{
    private BrokerProcess _broker = null!;

    public async ValueTask InitializeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        _broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = new Dictionary<string, string> { ["security.admin_password"] = AdminRequests.Password } });
    }

    public async ValueTask DisposeAsync()
    {
        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }
    }

    [Fact]
    public Task Malformed_and_oversized_requests_are_refused() => BesideMessagesAsync(async healthy =>
    {
        var line = $"GET {AdminRequests.Events} HTTP/1.1\r\nHost: x\r\n";
        foreach (var (request, status) in new[]
        {
            ("\u0016\u0003\u0001\u0002\0\u0001\0\u0001\r\n\r\n", 400),
            ("GET\r\n\r\n", 400),
            ("GET / HTTP/7.0\r\n\r\n", 505),
            ($"GET {AdminRequests.Events} HTTP/1.1\r\n\r\n", 400),
            ($"{line}no colon\r\n\r\n", 400),
            ($"{line}Content-Length: -1\r\n\r\n", 400),
            ($"{line}Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n", 401),
            ($"{line}{AdminRequests.Authorization}\r\nContent-Length: 1000000000\r\n\r\n", 413),
            ($"GET /{new string('x', 132_000)} HTTP/1.1\r\nHost: x\r\n\r\n", 414),
            ($"{line}X: {new string('x', 17_000)}\r\n\r\n", 431),
            ($"{line}{string.Concat(Enumerable.Repeat("X: x\r\n", 60))}\r\n", 431),
        })
        {
            using var client = await AdminRequests.ConnectAsync(_broker);
            Assert.Equal((request, status), (request, await AdminRequests.StatusAsync(client, request)));
        }

        await AdminRequests.CurlAsync(_broker, AdminRequests.Events);
        await healthy.WorksOnAsync();
        // The two requests that announce a body are refused, and count as malformed too if their bodies then break off.
        await Until.TrueAsync("the requests are counted", async () => await Scrape.OfAsync(_broker.MetricsPort) is var page
            && page["flymq_admin_requests_total", ("result", "malformed")] is >= 9 and <= 11
            && page["flymq_admin_requests_total", ("result", "refused")] == 2 && page["flymq_admin_requests_total", ("result", "answered")] == 1);
    });

    // Each client stays until the end of the test.
    [Theory]
    [InlineData("")]
    [InlineData("GET /api/v1/au")]
    public Task Clients_that_send_nothing_more_keep_nobody_out(string request) => BesideMessagesAsync(async healthy =>
    {
        var others = new List<Socket>();
        try
        {
            for (var i = 0; i < 300; i++)
            {
                others.Add(await AdminRequests.ConnectAsync(_broker));
                await others[^1].SendAsync(Encoding.ASCII.GetBytes(request));
                if (i % 50 == 49)
                {
                    await AdminRequests.CurlAsync(_broker, AdminRequests.Events);
                }
            }

            await healthy.WorksOnAsync();
            // Not all that are too many: on a slow machine the first ones run out of time.
            Assert.InRange((await Scrape.OfAsync(_broker.MetricsPort))["flymq_admin_connections_displaced_total"], 1, 300);
        }
        finally
        {
            others.ForEach(o => o.Dispose());
        }
    });

    // The newcomer was the only client without a login, so the second socket of a browser closed its first one.
    [Fact]
    public async Task A_newcomer_has_time_to_log_in_when_all_others_have()
    {
        var request = $"GET {AdminRequests.Events}?limit=1 HTTP/1.1\r\nHost: x\r\n{AdminRequests.Authorization}\r\n\r\n";
        var others = new List<Socket>();
        try
        {
            await LogInAsync(64);
            using var newcomer = await AdminRequests.ConnectAsync(_broker);

            await LogInAsync(2);

            Assert.Equal(200, await AdminRequests.StatusAsync(newcomer, request));
        }
        finally
        {
            others.ForEach(o => o.Dispose());
        }

        async Task LogInAsync(int clients)
        {
            for (var i = 0; i < clients; i++)
            {
                others.Add(await AdminRequests.ConnectAsync(_broker));
                Assert.Equal(200, await AdminRequests.StatusAsync(others[^1], request));
            }
        }
    }

    /// <summary>A client writes and reads records while the attack lasts.</summary>
    private async Task BesideMessagesAsync(Func<HealthyClient, Task> attack)
    {
        using var healthy = await HealthyClient.ConnectAsync(_broker.Port);
        var attacking = attack(healthy);
        await healthy.WorkWhileAsync(attacking);
        await attacking;
    }
}
