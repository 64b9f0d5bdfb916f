namespace FlyMQ.Observability.Otlp;

/// <summary>The OTLP endpoint that also receives the metrics of the page.</summary>
public sealed record OtlpMetricsOptions
{
    public bool Enabled { get; init; }

    public OtlpConnection Connection { get; init; } = new("observability.metrics.otlp.", "/v1/metrics");

    public int IntervalMs { get; init; } = 60_000;
}
