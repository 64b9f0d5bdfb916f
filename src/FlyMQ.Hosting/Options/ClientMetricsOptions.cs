using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Observability.Otlp;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

/// <summary>Options of the metrics that clients push (KIP-714).</summary>
public sealed record ClientMetricsOptions
{
    public TelemetryLimits Limits { get; init; } = new();

    /// <summary>An OTLP endpoint that receives the clients' metrics as well; null for none.</summary>
    public OtlpConnection? Forward { get; init; }

    internal static ClientMetricsOptions From(OptionValues values) => new()
    {
        Limits = new TelemetryLimits
        {
            MaxBytes = values.Get(ClientMetricsKeys.MaxBytes),
            MaxClients = values.Get(ClientMetricsKeys.MaxClients),
            MaxSeries = values.Get(ClientMetricsKeys.MaxSeries),
            MaxSeriesPerClient = values.Get(ClientMetricsKeys.MaxSeriesPerClient),
        },
        Forward = values.Get(ClientMetricsKeys.Forward.Endpoint) is null ? null : ClientMetricsKeys.Forward.Read(values),
    };
}

internal static class ClientMetricsKeys
{
    public static readonly OptionSection Section = new(
        "observability.clients", "Clients' own metrics (KIP-714): [metrics.md](metrics.md#clients-own-metrics).");

    private static readonly TelemetryLimits Defaults = new();

    public static readonly OptionKey<int> MaxBytes = Section.Key(
        "max_bytes", Whole(1, 64 << 20), Defaults.MaxBytes, "The maximum bytes of one push, both as it is sent and decompressed. A larger one is refused.", "telemetry.max.bytes");

    public static readonly OptionKey<int> MaxClients = Section.Key(
        "max_clients", Whole(1), Defaults.MaxClients, "The maximum number of clients that are remembered between their pushes. Beyond it the one that has been silent for longest is forgotten.");

    public static readonly OptionKey<int> MaxSeries = Section.Key(
        "max_series", Whole(0), Defaults.MaxSeries, "The maximum number of series of all clients on the metrics page. Further ones are counted and left out.");

    public static readonly OptionKey<int> MaxSeriesPerClient = Section.Key(
        "max_series_per_client", Whole(0), Defaults.MaxSeriesPerClient, "The maximum number of series of one client on the metrics page.");

    public static readonly OtlpKeys Forward = new(
        Section, "pushes", "/v1/metrics", "forward_", OtlpProtocol.HttpProtobuf,
        "An OTLP endpoint to which the clients' metrics are passed on, with the client's identity. Unset: they are not passed on.");
}
