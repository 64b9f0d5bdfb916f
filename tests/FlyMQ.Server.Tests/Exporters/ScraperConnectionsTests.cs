using System.Security.Cryptography;
using FlyMQ.Server.Exporters.Prometheus;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Server.Tests.Exporters;

/// <summary>Which clients of the metrics port have to go.</summary>
public sealed class ScraperConnectionsTests
{
    private static readonly MetricFamily Things = new("things", MetricType.Gauge, "Things", "noise");

    [Fact]
    public async Task Clients_that_ask_nothing_go_before_those_that_read_and_the_oldest_first()
    {
        var connections = new ScraperConnections(max: 3, maxBytes: 1 << 20);
        var clients = Enumerable.Range(0, 5).Select(_ => new DefaultConnectionContext()).ToList();
        var reader = connections.Add(clients[0]);
        connections.Set(reader, isAsking: true);
        connections.Read(reader, await PageAsync());
        var rested = connections.Add(clients[1]);
        connections.Add(clients[2]);
        connections.Set(rested, isAsking: true);
        connections.Set(rested, isAsking: false);
        connections.Add(clients[3]);
        await Closed(clients[2]);
        connections.Add(clients[4]);
        await Closed(clients[1]);
        Assert.All([clients[0], clients[3], clients[4]], c => Assert.False(c.ConnectionClosed.IsCancellationRequested));
    }

    [Fact]
    public async Task Readers_of_the_oldest_pages_go_when_too_many_bytes_are_kept_for_them()
    {
        var pages = new List<WrittenPage>();
        for (var i = 0; i < 4; i++)
        {
            pages.Add(await PageAsync());
        }

        // Two pages beside the newest one, and not three.
        var connections = new ScraperConnections(max: 100, maxBytes: 5 * pages[0].CompressedBytes / 2);
        var readers = new List<DefaultConnectionContext>();
        foreach (var page in new[] { pages[0], pages[0], pages[1], pages[2] })
        {
            Read(page);
        }

        Assert.All(readers, r => Assert.False(r.ConnectionClosed.IsCancellationRequested));
        Read(pages[3]);
        await Closed(readers[0]);
        await Closed(readers[1]);
        Assert.All(readers[2..], r => Assert.False(r.ConnectionClosed.IsCancellationRequested));

        void Read(WrittenPage page)
        {
            readers.Add(new DefaultConnectionContext());
            var scraper = connections.Add(readers[^1]);
            connections.Set(scraper, isAsking: true);
            connections.Read(scraper, page);
        }
    }

    private static async Task Closed(DefaultConnectionContext connection)
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = connection.ConnectionClosed.Register(closed.SetResult);
        await closed.Task.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
    }

    // Noise does not become smaller, so the pages have about the same size.
    private static Task<WrittenPage> PageAsync() => WrittenPage.WriteAsync(
        ExpositionFormat.Text,
        async (page, cancellation) =>
        {
            page.Begin(Things);
            page.Sample(Things, 1L, RandomNumberGenerator.GetHexString(50_000));
            await page.EndAsync(cancellation);
        },
        TestContext.Current.CancellationToken);
}
