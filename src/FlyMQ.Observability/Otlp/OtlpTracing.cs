using FlyMQ.Broker.Tracing;
using FlyMQ.Metadata;
using FlyMQ.Storage;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace FlyMQ.Observability.Otlp;

/// <summary>
/// Sends the spans of the layers below to an OTLP endpoint, with OpenTelemetry's SDK. Nothing of the SDK is loaded before this is made, and with tracing off it is not.
/// Everything is given to it explicitly: what the OTEL_ variables say is in the options already.
/// </summary>
public sealed class OtlpTracing : IAsyncDisposable
{
    /// <summary>How long the end of the process waits for what is left.</summary>
    private static readonly TimeSpan FlushBound = TimeSpan.FromSeconds(2);

    private readonly TracerProvider _provider;
    private readonly OtlpSender _sender;
    private readonly Uri _target;
    private readonly TracingEvents _events;

    /// <exception cref="InvalidDataException">A file that the options name cannot be used.</exception>
    public OtlpTracing(TracingOptions options, IReadOnlyDictionary<string, string> resource, ILoggerFactory loggers, TimeProvider time, ulong seed)
    {
        _target = options.Connection.Target;
        var logger = loggers.CreateLogger("FlyMQ.Traces");
        _events = new TracingEvents(logger);
        Requests = new RequestTracing(
            new TraceSettings { SampleRate = options.SampleRate, MessagingAttributes = options.SemanticConventions },
            new SpanBudget(options.MaxSpansPerSecond, time),
            time,
            seed);
        _sender = new OtlpSender(options.Connection, OtlpSignal.Traces, time, logger);
        var exporter = new CountedExporter(_sender, Counts, new EndpointState(reason => _events.Failing(_target, reason), dropped => _events.Working(_target, dropped)));
        _provider = Sdk.CreateTracerProviderBuilder()
            // Instead of the environment, in which OTEL_SDK_DISABLED would be stronger than our own key.
            .ConfigureServices(static services => services.AddSingleton<IConfiguration>(new ConfigurationBuilder().Build()))
            .AddSource(RequestTracing.SourceName, StorageSpans.SourceName, MetadataSpans.SourceName)
            .SetResourceBuilder(ResourceBuilder.CreateEmpty().AddTelemetrySdk()
                .AddAttributes(resource.Select(a => KeyValuePair.Create(a.Key, (object)a.Value))))
            .SetSampler(new RootSampler(Requests))
            .AddProcessor(new BoundedSpans(exporter, Counts, options.QueueSize, options.BatchSize, options.BatchDelayMs, options.Connection.TimeoutMs))
            .Build();
        _events.Tracing(_target, options.Connection.ProtocolName, options.SampleRate);
    }

    /// <summary>Decides which requests are traced.</summary>
    public RequestTracing Requests { get; }

    public SpanCounts Counts { get; } = new();

    /// <summary>Sends what is left, for as long as the bound allows.</summary>
    public async ValueTask DisposeAsync()
    {
        _sender.StopRetrying();
        // It blocks, and more threads than one may be ending things.
        await Task.Run(() => _provider.Shutdown((int)FlushBound.TotalMilliseconds)).ConfigureAwait(false);
        if (Counts.Waiting is > 0 and var left)
        {
            _events.EndedWithout(left, _target, (long)FlushBound.TotalMilliseconds);
            // The SDK's thread still uses the sender.
            return;
        }

        _sender.Dispose();
    }
}
