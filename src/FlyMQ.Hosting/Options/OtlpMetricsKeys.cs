using FlyMQ.Observability.Otlp;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class OtlpMetricsKeys
{
    private static readonly OtlpMetricsOptions Default = new();

    public static readonly OptionSection Section = new(
        "observability.metrics.otlp",
        "The same metrics over OTLP: [metrics.md](metrics.md#over-otlp). The resource is that of traces: `observability.tracing.service_name` and "
            + "`resource_attributes`. Keys that are not set here are taken from OpenTelemetry's own variables (`OTEL_…`)."
    );

    public static readonly OptionKey<bool> Enabled = Section.Key(
        "enabled",
        OptionTypes.Boolean,
        Default.Enabled,
        "Whether metrics are sent. If this is not set, OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_METRICS_ENDPOINT or OTEL_METRICS_EXPORTER=otlp switches it on. It does not depend on observability.metrics.enabled."
    );

    public static readonly OtlpKeys Connection = new(Section, "metrics", "/v1/metrics");

    public static readonly OptionKey<int> IntervalMs = Section.Key(
        "interval_ms",
        Whole(100, 3_600_000),
        Default.IntervalMs,
        "How often all metrics are sent. Each export has the current totals, so it makes up for one that has failed."
    );

    public static OtlpMetricsOptions Read(OptionValues values) =>
        new()
        {
            Enabled = values.Get(Enabled),
            Connection = Connection.Read(values),
            IntervalMs = values.Get(IntervalMs),
        };
}
