using System.Diagnostics;
using System.Net;
using OpenTelemetry;
using OpenTelemetry.Exporter;

namespace FlyMQ.Observability.Otlp;

/// <summary>
/// Exports batches of spans, and counts what becomes of them. The SDK's exporter only encodes a batch, because it
/// neither splits requests nor reads their answers. It is the base class, since the SDK tells the resource only to the
/// exporter that it holds. Called by the sending thread only.
/// </summary>
internal sealed class CountedExporter : OtlpTraceExporter
{
    private readonly EncodedRequest _encoded;
    private readonly OtlpSender _sender;
    private readonly SpanCounts _counts;
    private readonly EndpointState _state;

    public CountedExporter(OtlpSender sender, SpanCounts counts, EndpointState state)
        : this(new EncodedRequest(), sender, counts, state) { }

    private CountedExporter(EncodedRequest encoded, OtlpSender sender, SpanCounts counts, EndpointState state)
        : base(OptionsFor(encoded)) => (_encoded, _sender, _counts, _state) = (encoded, sender, counts, state);

    public override ExportResult Export(in Batch<Activity> activityBatch)
    {
        var spans = activityBatch.Count;
        var delivery =
            base.Export(activityBatch) == ExportResult.Success
                ? Send(_encoded.Take())
                : new OtlpDelivery(0, 0, "they cannot be encoded.");
        _counts.Sent(spans, delivery);
        if (delivery.Problem is { } problem)
        {
            _state.Refused(problem, spans - delivery.Accepted - delivery.Rejected);
            return ExportResult.Failure;
        }

        _state.Took();
        return ExportResult.Success;
    }

    // All of these are set, because the SDK takes its defaults from the OTEL_ variables.
    private static OtlpExporterOptions OptionsFor(EncodedRequest encoded) =>
        new()
        {
            Endpoint = OtlpEndpoint.Local.Address,
            Protocol = OtlpExportProtocol.HttpProtobuf,
            Compression = OtlpExportCompression.None,
            Headers = null,
            TimeoutMilliseconds = int.MaxValue,
            HttpClientFactory = () => new HttpClient(encoded),
        };

    private OtlpDelivery Send(byte[] request)
    {
        try
        {
            return _sender.SendAsync(request, CancellationToken.None).GetAwaiter().GetResult();
        }
        catch (Exception error)
        {
            // An exception on the SDK's thread would end the broker.
            return new OtlpDelivery(0, 0, error.Message);
        }
    }

    /// <summary>Takes the place of the network, and keeps the body of the SDK's request.</summary>
    private sealed class EncodedRequest : HttpMessageHandler
    {
        private byte[] _body = [];

        public byte[] Take() => Interlocked.Exchange(ref _body, []);

        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using var body = new MemoryStream();
            request.Content!.CopyTo(body, context: null, cancellationToken);
            _body = body.ToArray();
            return new HttpResponseMessage(HttpStatusCode.OK);
        }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        ) => Task.FromResult(Send(request, cancellationToken));
    }
}
