using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Network;
using FlyMQ.Observability.Prometheus;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Exporters;

public sealed class MetricsListenerTests
{
    private static readonly MetricFamily Things = new("things", MetricType.Gauge, "Things", "topic");
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task The_page_is_the_same_plain_and_compressed_and_other_paths_and_methods_are_refused()
    {
        await using var listener = Listener(WriteManyAsync);
        using var client = await ClientOfAsync(listener);
        var cancel = TestContext.Current.CancellationToken;

        var plain = await client.GetAsync("metrics", cancel);
        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", plain.Content.Headers.ContentType!.ToString());
        var page = await plain.Content.ReadAsStringAsync(cancel);
        Assert.Equal(20_002, page.Split('\n').Length - 1);

        using var request = new HttpRequestMessage(HttpMethod.Get, "metrics");
        request.Headers.AcceptEncoding.ParseAdd("gzip");
        var compressed = await client.SendAsync(request, cancel);
        Assert.Equal("gzip", Assert.Single(compressed.Content.Headers.ContentEncoding));
        await using var gzip = new GZipStream(await compressed.Content.ReadAsStreamAsync(cancel), CompressionMode.Decompress);
        using var reader = new StreamReader(gzip, Encoding.UTF8);
        Assert.Equal(page, await reader.ReadToEndAsync(cancel));

        using var head = new HttpRequestMessage(HttpMethod.Head, "metrics");
        var headers = await client.SendAsync(head, cancel);
        Assert.Equal(HttpStatusCode.OK, headers.StatusCode);
        Assert.Equal(plain.Content.Headers.ContentType, headers.Content.Headers.ContentType);
        Assert.Empty(await headers.Content.ReadAsByteArrayAsync(cancel));

        Assert.Equal(HttpStatusCode.NotFound, (await client.GetAsync("", cancel)).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await client.GetAsync("metrics/", cancel)).StatusCode);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, (await client.PostAsync("metrics", null, cancel)).StatusCode);
    }

    [Fact]
    public async Task A_client_that_accepts_OpenMetrics_gets_it()
    {
        await using var listener = Listener(WriteManyAsync);
        using var client = await ClientOfAsync(listener);
        client.DefaultRequestHeaders.Add("Accept", "application/openmetrics-text; version=1.0.0");
        var answer = await client.GetAsync("metrics", TestContext.Current.CancellationToken);
        Assert.Equal("application/openmetrics-text; version=1.0.0; charset=utf-8", answer.Content.Headers.ContentType!.ToString());
        Assert.EndsWith("\n# EOF\n", await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Half_a_page_never_looks_like_a_whole_one(bool gzip)
    {
        await using var listener = Listener(async (page, cancellation) =>
        {
            await WriteManyAsync(page, cancellation);
            throw new InvalidOperationException("something is wrong with the rest");
        });
        using var client = await ClientOfAsync(listener);
        if (gzip)
        {
            client.DefaultRequestHeaders.AcceptEncoding.ParseAdd("gzip");
        }

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetByteArrayAsync("metrics", TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Scrapes_that_come_together_share_a_page_that_begins_after_they_came()
    {
        var cancel = TestContext.Current.CancellationToken;
        var (begun, running, max) = (0, 0, 0);
        using var go = new SemaphoreSlim(0);
        await using var listener = Listener(async (page, cancellation) =>
        {
            Interlocked.Increment(ref begun);
            max = Math.Max(max, Interlocked.Increment(ref running));
            await go.WaitAsync(cancellation);
            page.Begin(Things);
            page.Sample(Things, begun, "pages");
            await page.EndAsync(cancellation);
            Interlocked.Decrement(ref running);
        });
        using var client = await ClientOfAsync(listener);
        var first = client.GetStringAsync("metrics", cancel);
        Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref begun) == 1, Patience));
        var others = Enumerable.Range(0, 20).Select(_ => client.GetStringAsync("metrics", cancel)).ToList();
        go.Release(100);
        Assert.EndsWith("} 1\n", await first, StringComparison.Ordinal);
        // They need not all have arrived before the second page began.
        Assert.All(await Task.WhenAll(others), page => Assert.DoesNotContain("} 1\n", page, StringComparison.Ordinal));
        Assert.InRange(begun, 2, 21);
        Assert.Equal(1, max);
    }

    // Each client stays until the end of the test.
    [Theory]
    [InlineData("", 200)]
    [InlineData("GET /metr", 200)]
    [InlineData("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n", 100)]
    public async Task Scraper_gets_the_whole_page_whatever_other_clients_do(string request, int clients)
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var listener = Listener(WriteManyAsync);
        var address = await listener.BoundAsync();
        var others = new List<Socket>();
        try
        {
            for (var i = 0; i < clients; i++)
            {
                var other = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 1024 };
                others.Add(other);
                await other.ConnectAsync(IPAddress.Loopback, address!.Port, cancel);
                await other.SendAsync(Encoding.ASCII.GetBytes(request), cancel);
                if (i % 8 == 7)
                {
                    using var client = await ClientOfAsync(listener);
                    var page = await client.GetStringAsync("metrics", cancel);
                    Assert.Equal(20_002, page.Split('\n').Length - 1);
                }
            }
        }
        finally
        {
            others.ForEach(o => o.Dispose());
        }
    }

    [Fact]
    public async Task A_port_that_is_taken_is_no_reason_to_fail()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        await using var listener = new MetricsListener(
            new ListenAddress("127.0.0.1", ((IPEndPoint)other.LocalEndpoint).Port), (_, _) => Task.CompletedTask, NullLoggerFactory.Instance);
        Assert.Null(await listener.BoundAsync());
    }

    private static async Task WriteManyAsync(ExpositionWriter page, CancellationToken cancellation)
    {
        page.Begin(Things);
        for (var i = 0; i < 20_000; i++)
        {
            page.Sample(Things, i, "a topic");
            await page.FlushIfMuchAsync(cancellation);
        }

        await page.EndAsync(cancellation);
    }

    private static MetricsListener Listener(Func<ExpositionWriter, CancellationToken, Task> write) =>
        new(new ListenAddress("127.0.0.1", 0), write, NullLoggerFactory.Instance);

    private static async Task<HttpClient> ClientOfAsync(MetricsListener listener) =>
        new() { BaseAddress = await listener.BoundAsync() ?? throw new InvalidOperationException("it did not listen") };
}
