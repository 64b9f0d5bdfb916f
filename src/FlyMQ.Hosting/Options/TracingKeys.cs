using FlyMQ.Observability.Otlp;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class TracingKeys
{
    private static readonly TracingOptions Default = new();

    public static readonly OptionSection Section = new(
        "observability.tracing",
        "Traces over OTLP: [tracing.md](tracing.md). Keys that are not set here are taken from OpenTelemetry's own variables (`OTEL_…`)."
    );

    public static readonly OptionKey<bool> Enabled = Section.Key(
        "enabled",
        OptionTypes.Boolean,
        Default.Enabled,
        "Whether requests are traced. If this is not set, OTEL_EXPORTER_OTLP_ENDPOINT or OTEL_EXPORTER_OTLP_TRACES_ENDPOINT switches it on."
    );

    public static readonly OtlpKeys Connection = new(Section, "spans", "/v1/traces");

    public static readonly OptionKey<double> SampleRate = Section.Key(
        "sample_rate",
        OptionTypes.Decimal(0, 1),
        Default.SampleRate,
        "The share of requests that are traced. A produce whose client records a trace of its own is part of that trace, whatever the rate."
    );

    public static readonly OptionKey<string> ServiceName = Section.Key(
        "service_name",
        Text("any text but none", v => v.Length > 0),
        Default.ServiceName,
        "The resource's `service.name`, also of metrics that are sent over OTLP."
    );

    public static readonly OptionKey<IReadOnlyDictionary<string, string>> ResourceAttributes = Section.Key(
        "resource_attributes",
        Texts("names, each with a text", static (name, _) => name.Length > 0),
        Default.ResourceAttributes,
        "Further attributes of the broker in every batch of spans or metrics, such as `deployment.environment.name`."
    );

    public static readonly OptionKey<int> MaxSpansPerSecond = Section.Key(
        "max_spans_per_second",
        Whole(10, 1_000_000),
        Default.MaxSpansPerSecond,
        "The maximum number of spans per second, those included that clients ask for by recording their own traces. Further ones are dropped and counted."
    );

    public static readonly OptionKey<int> QueueSize = Section.Key(
        "queue_size",
        Whole(1, 1_000_000),
        Default.QueueSize,
        "The maximum number of spans that wait to be sent. Further ones are dropped and counted; no request waits for them."
    );

    public static readonly OptionKey<int> BatchSize = Section.Key(
        "batch_size",
        Whole(1, 1_000_000),
        Default.BatchSize,
        "The maximum number of spans in a batch, at most queue_size. A batch is sent as soon as it is full."
    );

    public static readonly OptionKey<int> BatchDelayMs = Section.Key(
        "batch_delay_ms",
        Whole(1, 3_600_000),
        Default.BatchDelayMs,
        "The longest time that a span waits for its batch to fill."
    );

    public static readonly OptionKey<bool> SemanticConventions = Section.Key(
        "semantic_conventions",
        OptionTypes.Boolean,
        Default.SemanticConventions,
        "Adds OpenTelemetry's `messaging.*` attributes to the `flymq.*` ones."
    );

    public static TracingOptions Read(OptionValues values) =>
        new()
        {
            Enabled = values.Get(Enabled),
            Connection = Connection.Read(values),
            SampleRate = values.Get(SampleRate),
            ServiceName = values.Get(ServiceName),
            ResourceAttributes = values.Get(ResourceAttributes),
            MaxSpansPerSecond = values.Get(MaxSpansPerSecond),
            QueueSize = values.Get(QueueSize),
            BatchSize = values.Get(BatchSize),
            BatchDelayMs = values.Get(BatchDelayMs),
            SemanticConventions = values.Get(SemanticConventions),
        };
}
