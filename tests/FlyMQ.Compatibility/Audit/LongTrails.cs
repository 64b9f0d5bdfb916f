using System.Diagnostics;
using System.Text.Json;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Audit;

/// <summary>A broker with 100,000 events in its audit trail.</summary>
[Trait("long", "observability")]
public sealed class LongTrails : IAsyncLifetime
{
    private const int Events = 100_000, PerPage = 1000;

    private BrokerProcess _broker = null!;
    private long _bytes;

    public async ValueTask InitializeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        _broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            FlyMQ = new Dictionary<string, string> { ["security.admin_password"] = AdminRequests.Password }, Prepare = folder => _bytes = LongTrail.Write(folder, Events),
        });
    }

    public async ValueTask DisposeAsync()
    {
        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }
    }

    [Fact]
    public async Task All_events_are_queried_and_exported_in_bounded_memory()
    {
        // The first request starts the HTTP server, whose memory is not that of a query.
        await AdminRequests.CurlAsync(_broker, $"{AdminRequests.Events}?limit=1");
        ProcessFacts.ForgetPeak(_broker.Pid);
        var before = ProcessFacts.ResidentBytes(_broker.Pid);

        var csv = await TimedAsync("all events as CSV", $"{AdminRequests.Export}?format=csv&type=topic.create");
        Assert.Equal(Events + 1, csv.Output.Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Length);
        var lines = (await TimedAsync("all events as JSON Lines", $"{AdminRequests.Export}?format=jsonl&type=topic.create")).Lines;
        Assert.Equal(Enumerable.Range(1, Events), lines.Select(SeqOf));

        // One curl asks for all pages over the same connection. Each has the first page's order and begins where the one before ends.
        var pages = await TimedAsync("all events in pages", $"{AdminRequests.Events}?type=topic.create&limit={PerPage}&order=asc&cursor=[0-{Events - PerPage}:{PerPage}]");
        Assert.Equal(Enumerable.Range(1, Events), pages.Lines.Where(l => l.StartsWith("{\"id\"", StringComparison.Ordinal)).Select(l => SeqOf(l.TrimEnd(','))));

        Assert.Contains("\"Topic:orders-1\"", (await TimedAsync("one event among all", $"{AdminRequests.Events}?resource=orders-1")).Output, StringComparison.Ordinal);
        Assert.Contains($"\"Topic:orders-{Events}\"", (await TimedAsync("the newest 100 events", AdminRequests.Events)).Output, StringComparison.Ordinal);

        var grown = ProcessFacts.PeakResidentBytes(_broker.Pid) - before;
        TestContext.Current.TestOutputHelper?.WriteLine($"The broker took {grown:N0} bytes more to read {_bytes:N0}.");
        Assert.True(grown < _bytes, $"The broker took {grown:N0} bytes more to read {_bytes:N0}.");
    }

    // More of them than the API has places for, each with an answer that it never reads.
    [Fact]
    public async Task Slow_readers_cost_only_themselves()
    {
        var slow = new List<System.Net.Sockets.Socket>();
        try
        {
            for (var i = 0; i < 80; i++)
            {
                var client = await AdminRequests.ConnectAsync(_broker, receiveBytes: 1024);
                slow.Add(client);
                Assert.Equal(200, await AdminRequests.StatusAsync(client, $"GET {AdminRequests.Export} HTTP/1.1\r\nHost: x\r\n{AdminRequests.Authorization}\r\n\r\n"));
            }

            var lines = (await AdminRequests.CurlAsync(_broker, $"{AdminRequests.Export}?format=jsonl&type=topic.create")).Lines;
            Assert.Equal(Events, lines.Count);
        }
        finally
        {
            slow.ForEach(s => s.Dispose());
        }
    }

    /// <summary>Prints how long curl takes.</summary>
    private async Task<ProgramRun> TimedAsync(string what, string path)
    {
        var clock = Stopwatch.StartNew();
        var run = await AdminRequests.CurlAsync(_broker, path);
        TestContext.Current.TestOutputHelper?.WriteLine($"{what}: {clock.Elapsed.TotalSeconds:N2} s");
        return run;
    }

    private static int SeqOf(string line)
    {
        using var json = JsonDocument.Parse(line);
        return json.RootElement.GetProperty("seq").GetInt32();
    }
}
