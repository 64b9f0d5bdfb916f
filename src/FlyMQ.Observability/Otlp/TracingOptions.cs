using System.Collections.Immutable;

namespace FlyMQ.Observability.Otlp;

/// <summary>Which requests become spans, and where those go.</summary>
public sealed record TracingOptions
{
    public bool Enabled { get; init; }

    public OtlpConnection Connection { get; init; } = new("observability.tracing.", "/v1/traces");

    public double SampleRate { get; init; } = 0.1;

    public string ServiceName { get; init; } = "flymq";

    public IReadOnlyDictionary<string, string> ResourceAttributes { get; init; } = ImmutableDictionary<string, string>.Empty;

    public int MaxSpansPerSecond { get; init; } = 1000;

    public int QueueSize { get; init; } = 2048;

    public int BatchSize { get; init; } = 512;

    public int BatchDelayMs { get; init; } = 5000;

    public bool SemanticConventions { get; init; }
}
