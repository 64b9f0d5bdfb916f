using System.Diagnostics;
using System.Net;
using FlyMQ.Base.ProtobufWire;
using FlyMQ.Observability.Otlp;
using FlyMQ.Observability.Otlp.Metrics;
using FlyMQ.TestKit.Telemetry;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using OpenTelemetry;

namespace FlyMQ.Server.Tests.Exporters.Otlp;

/// <summary>The answers of a collector, and what the broker does about each.</summary>
public sealed class OtlpSenderTests
{
    private const OtlpProtocol Grpc = OtlpProtocol.Grpc,
        Http = OtlpProtocol.HttpProtobuf;

    private readonly SkippingTime _time = new();
    private readonly LogLines _log = new();

    [Theory]
    [InlineData(Grpc, 200, "8", "it answers gRPC status 8 too much.")]
    [InlineData(Grpc, 200, "3", "it answers gRPC status 3 too much.")]
    [InlineData(Grpc, 200, "16", "it answers gRPC status 16 too much.")]
    [InlineData(Grpc, 200, null, "its answer is no gRPC.")]
    [InlineData(Grpc, 404, null, "it answers 404 Not Found.")]
    [InlineData(Http, 400, null, "it answers 400 Bad Request.")]
    [InlineData(Http, 500, null, "it answers 500 Internal Server Error.")]
    public async Task A_final_refusal_is_reported_in_the_words_of_the_endpoint_and_not_repeated(
        OtlpProtocol protocol,
        int status,
        string? grpcStatus,
        string problem
    )
    {
        await using var server = await ServeAsync(protocol, (context, _) => RefuseAsync(context, status, grpcStatus));
        using var sender = Sender(protocol, server);
        Assert.Equal(new OtlpDelivery(0, 0, problem), await sender.SendAsync(Points(3), CancellationToken.None));
        Assert.Single(server.Requests);
    }

    [Theory]
    [InlineData(Http, 429, null)]
    [InlineData(Http, 502, null)]
    [InlineData(Http, 503, null)]
    [InlineData(Http, 504, null)]
    [InlineData(Grpc, 503, null)]
    [InlineData(Grpc, 200, "1")]
    [InlineData(Grpc, 200, "4")]
    [InlineData(Grpc, 200, "10")]
    [InlineData(Grpc, 200, "11")]
    [InlineData(Grpc, 200, "14")]
    [InlineData(Grpc, 200, "15")]
    public async Task A_request_is_repeated_after_a_transient_error(
        OtlpProtocol protocol,
        int status,
        string? grpcStatus
    )
    {
        await using var server = await ServeAsync(protocol, (context, n) =>
            n < 2 ? RefuseAsync(context, status, grpcStatus) : TakeAsync(context)
        );
        using var sender = Sender(protocol, server);
        Assert.Equal(new OtlpDelivery(3, 0, null), await sender.SendAsync(Points(3), CancellationToken.None));
        Assert.Equal(3, server.Requests.Count);
        Assert.All(server.Requests, r => Assert.Equal(Points(3).ToArray(), r.Body[(protocol == Grpc ? 5 : 0)..]));
        // 250 ms and 500 ms, with their jitter.
        Assert.InRange(_time.Elapsed.TotalMilliseconds, 595, 900);
    }

    [Fact]
    public async Task A_request_is_repeated_after_its_connection_was_lost()
    {
        await using var server = await ServeAsync(Http, (context, n) =>
            n == 0 ? Task.Run(context.Abort) : TakeAsync(context)
        );
        using var sender = Sender(Http, server);
        Assert.Equal(new OtlpDelivery(3, 0, null), await sender.SendAsync(Points(3), CancellationToken.None));
        Assert.StartsWith("FlyMQ/", server.Requests.Last().UserAgent, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Retries_end_with_the_timeout_and_with_the_broker()
    {
        await using var server = await ServeAsync(Http, (context, _) => RefuseAsync(context, 503));
        using var sender = Sender(Http, server);
        Assert.Equal(
            "it answers 503 Service Unavailable.",
            (await sender.SendAsync(Points(1), CancellationToken.None)).Problem
        );
        Assert.InRange(_time.Elapsed.TotalSeconds, 54, 60);

        server.Requests.Clear();
        sender.StopRetrying();
        Assert.NotNull((await sender.SendAsync(Points(1), CancellationToken.None)).Problem);
        Assert.Single(server.Requests);
    }

    [Theory]
    [InlineData(Http, "90", 90)]
    [InlineData(Http, "Sun, 01 Mar 2026 12:01:30 GMT", 90)]
    [InlineData(Http, "999999", 300)]
    // RetryInfo with 90 seconds.
    [InlineData(Grpc, "CAgaMAoodHlwZS5nb29nbGVhcGlzLmNvbS9nb29nbGUucnBjLlJldHJ5SW5mbxIECgIIWg", 90)]
    public async Task No_request_is_sent_while_the_endpoint_asks_for_a_pause(
        OtlpProtocol protocol,
        string asked,
        int seconds
    )
    {
        var arrivals = new List<double>();
        await using var server = await ServeAsync(protocol, (context, n) =>
        {
            arrivals.Add(_time.Elapsed.TotalSeconds);
            context.Response.Headers.Date = "Sun, 01 Mar 2026 12:00:00 GMT";
            context.Response.Headers[protocol == Grpc ? "grpc-status-details-bin" : "Retry-After"] = asked;
            return n >= 2 ? TakeAsync(context)
                : protocol == Grpc ? RefuseAsync(context, 200, "8")
                : RefuseAsync(context, 429);
        });
        using var sender = Sender(protocol, server);
        // The second pause passes the timeout, so the next request waits for its end.
        Assert.NotNull((await sender.SendAsync(Points(1), CancellationToken.None)).Problem);
        Assert.Null((await sender.SendAsync(Points(1), CancellationToken.None)).Problem);
        Assert.Equal([0, seconds, 2 * seconds], arrivals);
    }

    [Theory]
    [InlineData(Grpc, "00000000080A06080712026E6F", 7, "no")]
    [InlineData(Http, "0A020807", 7, "nothing")]
    [InlineData(Http, "0A0412026E6F", 0, "no")]
    [InlineData(Http, "0A020863", 10, "nothing")]
    public async Task Rejected_points_are_counted_and_logged_once(
        OtlpProtocol protocol,
        string body,
        long rejected,
        string says
    )
    {
        await using var server = await ServeAsync(protocol, (context, _) => TakeAsync(context, body));
        using var sender = Sender(protocol, server);
        await sender.SendAsync(Points(10), CancellationToken.None);
        Assert.Equal(
            new OtlpDelivery(10 - rejected, rejected, null),
            await sender.SendAsync(Points(10), CancellationToken.None)
        );
        Assert.Equal(2, server.Requests.Count);
        Assert.EndsWith($"of its points. It says: {says}", Assert.Single(_log.All), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0A0508AC021200", 300)]
    // A message before the number, and fields that are not known.
    [InlineData("1D000000000A0F120361626319000000000000000008", 0)]
    [InlineData("1D000000000A101203616263190000000000000000087F", 127)]
    // Only a warning, nothing at all, and what is no protobuf.
    [InlineData("0A0512036261640A", 0)]
    [InlineData("0A00", 0)]
    [InlineData("0AFF", 0)]
    [InlineData("FFFFFFFFFFFFFFFFFFFFFF", 0)]
    [InlineData("3C68746D6C3E", 0)]
    public void Number_of_rejected_points_is_read_from_the_answer(string answer, long rejected) =>
        Assert.Equal(rejected, OtlpAnswer.Taken(Convert.FromHexString(answer)).Rejected);

    [Fact]
    public async Task A_metric_of_several_megabytes_arrives_whole_in_requests_below_one()
    {
        await using var server = await ServeAsync(Http, (context, _) => TakeAsync(context));
        using var sender = Sender(Http, server);
        Assert.Equal(
            new OtlpDelivery(2500, 0, null),
            await sender.SendAsync(Points(2500, labelLength: 1000), CancellationToken.None)
        );
        Assert.Equal(3, server.Requests.Count);
        Assert.All(server.Requests, r => Assert.InRange(r.Body.Length, 1, 999_999));
        var parts = server.Requests.Select(r => ReceivedPoint.Parse(r.Body)).ToList();
        Assert.All(parts, part => Assert.Equal("client", part.Resource["service.name"]));
        Assert.Equal(
            Enumerable.Range(0, 2500).Select(i => ("size", (double)i)),
            parts.SelectMany(p => p.Points).Select(p => (p.Name, p.Value))
        );
    }

    [Fact]
    public async Task A_batch_of_spans_is_split_and_repeated_and_its_rejected_spans_are_counted()
    {
        await using var server = await ServeAsync(Grpc, (context, n) =>
            n == 0 ? RefuseAsync(context, 200, "14") : TakeAsync(context, "00000000040A020807")
        );
        using var sender = Sender(Grpc, server, OtlpSignal.Traces);
        var counts = new SpanCounts();
        using var exporter = new CountedExporter(sender, counts, new EndpointState(Assert.Fail, _ => { }));
        var names = Enumerable.Range(0, 150).Select(i => $"span-{i}").ToList();
        Activity[] spans =
        [
            .. names.Select(name => new Activity(name).SetTag("long", new string('x', 10_000)).Start()),
        ];
        Array.ForEach(spans, span => span.Stop());

        Assert.Equal(
            ExportResult.Success,
            await Task.Run(() => exporter.Export(new Batch<Activity>(spans, spans.Length)))
        );

        Assert.Equal((136, 14, 0), (counts.Exported, counts.Rejected, counts.ExportFailed));
        Assert.All(server.Requests, r => Assert.InRange(r.Body.Length, 1, 999_999));
        Assert.All(server.Requests, r =>
            Assert.Equal("/opentelemetry.proto.collector.trace.v1.TraceService/Export", r.Path)
        );
        Assert.Equal(
            names,
            server.Requests.Skip(1).SelectMany(r => ReceivedSpan.Parse(r.Body.AsSpan(5))).Select(s => s.Name)
        );
    }

    [Fact]
    public async Task An_endpoint_that_does_not_answer_in_time_has_not_accepted_the_request()
    {
        var held = new TaskCompletionSource();
        await using var server = await ServeAsync(Grpc, (_, _) => held.Task);
        using var sender = new OtlpSender(
            To(server.Url, Grpc) with
            {
                TimeoutMs = 100,
            },
            OtlpSignal.Metrics,
            TimeProvider.System,
            _log
        );
        Assert.Equal(
            "it does not answer in time.",
            (await sender.SendAsync(Points(1), CancellationToken.None)).Problem
        );
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            sender.SendAsync(Points(1), new CancellationToken(canceled: true))
        );
        held.SetResult();
    }

    [Theory]
    [InlineData(Http)]
    [InlineData(Grpc)]
    public async Task A_proxy_that_is_in_the_way_is_named(OtlpProtocol protocol)
    {
        await using var server = await ServeAsync(protocol, (context, _) => TakeAsync(context));
        await using var proxy = await ServeAsync(Http, (context, _) => RefuseAsync(context, 403));
        using var sender = new OtlpSender(
            To(server.Url, protocol),
            OtlpSignal.Metrics,
            _time,
            _log,
            new WebProxy(proxy.Url)
        );
        var problem = (await sender.SendAsync(Points(1), CancellationToken.None)).Problem;
        Assert.Contains(
            $"The request went to the proxy {proxy.Url} (http_proxy or all_proxy).",
            problem,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Host_and_port_with_a_file_of_certificates_are_reached_with_TLS()
    {
        using var authority = new PrivateAuthority();
        await using var server = await MockServer.StartAsync(
            (context, _) => TakeAsync(context),
            listen => listen.UseHttps(authority.Server)
        );
        using var sender = new OtlpSender(
            To(server.HostAndPort, Grpc) with
            {
                Certificate = authority.RootFile,
            },
            OtlpSignal.Metrics,
            _time,
            _log
        );
        Assert.Equal(new OtlpDelivery(1, 0, null), await sender.SendAsync(Points(1), CancellationToken.None));
        Assert.Empty(_log.All);
    }

    // Nothing is sent here.
    [Theory]
    [InlineData("collector.test:4317", OtlpTls.Auto, "its headers can be read on the way")]
    [InlineData("http://localhost:4317", OtlpTls.On, "the settings for TLS have no effect")]
    [InlineData("collector.test:4317", OtlpTls.On, null)]
    [InlineData("localhost:4317", OtlpTls.Auto, null)]
    public void Clear_text_that_is_hardly_meant_gets_a_warning(string endpoint, OtlpTls tls, string? warning)
    {
        var connection = To(endpoint, Grpc) with
        {
            Tls = tls,
            Headers = new Dictionary<string, string> { ["api-key"] = "secret" },
        };
        using var sender = new OtlpSender(connection, OtlpSignal.Metrics, _time, _log);
        Assert.Equal(
            warning is null
                ? []
                :
                [
                    $"{connection.Target} is reached without TLS, so {warning}. For TLS, begin observability.metrics.otlp.endpoint with https://.",
                ],
            _log.All
        );
    }

    private static OtlpConnection To(string address, OtlpProtocol protocol)
    {
        Assert.True(OtlpEndpoint.TryParse(address, out var endpoint));
        return new OtlpMetricsOptions().Connection with
        {
            Endpoint = endpoint!,
            Protocol = protocol,
            TimeoutMs = 60_000,
        };
    }

    private static Task<MockServer> ServeAsync(OtlpProtocol protocol, Func<HttpContext, int, Task> answer) =>
        MockServer.StartAsync(answer, listen =>
            listen.Protocols = protocol == Grpc ? HttpProtocols.Http2 : HttpProtocols.Http1
        );

    private static Task RefuseAsync(HttpContext context, int status, string? grpcStatus = null)
    {
        context.Response.StatusCode = status;
        if (grpcStatus is not null)
        {
            context.Response.Headers["grpc-status"] = grpcStatus;
            context.Response.Headers["grpc-message"] = "too%20much";
        }

        return Task.CompletedTask;
    }

    private static Task TakeAsync(HttpContext context, string body = "")
    {
        if (context.Request.ContentType == "application/grpc")
        {
            context.Response.AppendTrailer("grpc-status", "0");
        }

        return context.Response.Body.WriteAsync(Convert.FromHexString(body)).AsTask();
    }

    /// <summary>A request with one gauge, whose points have the values 0, 1 and so on.</summary>
    private static ReadOnlyMemory<byte> Points(int count, int labelLength = 1)
    {
        var request = new ProtobufWriter();
        void Nested(int field, Action write)
        {
            var begin = request.Open(field);
            write();
            request.Close(begin);
        }

        void Attribute(int field, string name, string value) => Nested(field, () =>
            {
                request.Text(1, name);
                Nested(2, () => request.Text(1, value));
            });

        var resource = request.Open(1);
        Nested(1, () => Attribute(1, "service.name", "client"));
        var (scope, metric) = (request.Open(2), request.Open(2));
        request.Text(1, "size");
        var gauge = request.Open(5);
        for (var i = 0; i < count; i++)
        {
            var point = request.Open(1);
            request.Fixed(4, (double)i);
            Attribute(7, "label", new string('x', labelLength));
            request.Close(point);
        }

        Array.ForEach([gauge, metric, scope, resource], request.Close);
        return request.Written;
    }

    private OtlpSender Sender(OtlpProtocol protocol, MockServer server, OtlpSignal? signal = null) =>
        new(To(server.Url, protocol), signal ?? OtlpSignal.Metrics, _time, _log);
}
