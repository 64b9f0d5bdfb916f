using System.Security.Cryptography;
using FlyMQ.Broker.Metrics;
using FlyMQ.Observability.Prometheus;

namespace FlyMQ.Server.Tests.Exporters;

/// <summary>Which clients of the metrics port have to go.</summary>
public sealed class ScraperConnectionsTests
{
    private static readonly MetricFamily Things = new("things", MetricType.Gauge, "Things", "noise");

    [Fact]
    public async Task Clients_that_ask_nothing_go_before_those_that_read_and_the_oldest_first()
    {
        var connections = new ScraperConnections(max: 4, maxBytes: 1 << 20);
        var clients = Enumerable.Range(0, 6).Select(_ => new NotingConnection()).ToList();
        var reader = connections.Add(clients[0]);
        connections.Set(reader, isAsking: true);
        connections.Read(reader, await PageAsync());
        var rested = connections.Add(clients[1]);
        connections.Add(clients[2]);
        connections.Set(rested, isAsking: true);
        connections.Set(rested, isAsking: false);
        connections.Add(clients[3]);

        connections.Add(clients[4]);
        Assert.Equal([2], NotingConnection.AbortedAmong(clients));
        connections.Add(clients[5]);
        Assert.Equal([1, 2], NotingConnection.AbortedAmong(clients));
    }

    [Fact]
    public void The_middle_one_of_three_clients_belongs_to_the_older_half()
    {
        var connections = new ScraperConnections(max: 3, maxBytes: 1 << 20);
        var clients = Enumerable.Range(0, 4).Select(_ => new NotingConnection()).ToList();
        connections.Set(connections.Add(clients[0]), isAsking: true);

        clients[1..].ForEach(client => connections.Add(client));

        Assert.Equal([1], NotingConnection.AbortedAmong(clients));
    }

    // Among slow readers the scraper was the only idle client, and had to go for the next one that came.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_scraper_stays_while_its_request_or_the_end_of_its_page_is_on_its_way(bool isAnswered)
    {
        var connections = new ScraperConnections(max: 8, maxBytes: 1 << 20);
        var clients = Enumerable.Range(0, 12).Select(_ => new NotingConnection()).ToList();
        clients[..7].ForEach(Ask);
        var scraper = connections.Add(clients[7]);
        if (isAnswered)
        {
            connections.Set(scraper, isAsking: true);
            connections.Set(scraper, isAsking: false);
        }

        clients[8..].ForEach(Ask);

        Assert.Equal([0, 1, 2, 3], NotingConnection.AbortedAmong(clients));

        void Ask(NotingConnection client) => connections.Set(connections.Add(client), isAsking: true);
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
        var readers = new List<NotingConnection>();
        foreach (var page in new[] { pages[0], pages[0], pages[1], pages[2] })
        {
            Read(page);
        }

        Assert.Empty(NotingConnection.AbortedAmong(readers));
        Read(pages[3]);
        Assert.Equal([0, 1], NotingConnection.AbortedAmong(readers));

        void Read(WrittenPage page)
        {
            readers.Add(new NotingConnection());
            var scraper = connections.Add(readers[^1]);
            connections.Set(scraper, isAsking: true);
            connections.Read(scraper, page);
        }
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
