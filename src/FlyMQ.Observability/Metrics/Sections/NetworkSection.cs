using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>Connections and the memory of requests, beside their limits.</summary>
public sealed class NetworkSection(KafkaBroker broker) : IMetricsSection
{
    private static readonly MetricFamily ConnectionsLimit = new("flymq_server_connections_limit", MetricType.Gauge, "Connections that clients may have open at one time");
    private static readonly MetricFamily Refused = new(
        "flymq_server_connections_refused_total", MetricType.Counter, "Connections that were refused, by the limit that was reached", "reason");
    private static readonly MetricFamily InFlight = new("flymq_requests_in_flight", MetricType.Gauge, "Requests that are started and not answered yet");
    private static readonly MetricFamily Waiting = new("flymq_requests_waiting", MetricType.Gauge, "Requests that wait for request memory before they are read");
    private static readonly MetricFamily Memory = new("flymq_request_memory_bytes", MetricType.Gauge, "Memory held by large requests that are being read or started, and by large responses that are being sent");
    private static readonly MetricFamily MemoryLimit = new("flymq_request_memory_limit_bytes", MetricType.Gauge, "Memory that large requests may hold; responses and reserves come on top");
    private static readonly MetricFamily ConnectionMemory = new("flymq_connection_memory_bytes", MetricType.Gauge, "Memory that connections take apart from large requests and responses");
    private static readonly MetricFamily ConnectionMemoryLimit = new("flymq_connection_memory_limit_bytes", MetricType.Gauge, "Memory that connections may take; past it new ones are refused");

    public IReadOnlyList<MetricFamily> Families => [ConnectionsLimit, Refused, InFlight, Waiting, Memory, MemoryLimit, ConnectionMemory, ConnectionMemoryLimit];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        var load = broker.NetworkLoad;
        page.One(ConnectionsLimit, load.ConnectionsLimit);
        page.Begin(Refused);
        page.Sample(Refused, load.RefusedByLimit, "max_connections");
        page.Sample(Refused, load.RefusedByAddress, "max_connections_per_ip");
        page.Sample(Refused, load.RefusedByMemory, "connection_memory_bytes");
        page.One(InFlight, load.RequestsInFlight);
        page.One(Waiting, load.RequestsWaiting);
        page.One(Memory, load.RequestMemoryBytes);
        page.One(MemoryLimit, load.RequestMemoryLimitBytes);
        page.One(ConnectionMemory, load.ConnectionMemoryBytes);
        page.One(ConnectionMemoryLimit, load.ConnectionMemoryLimitBytes);
        return ValueTask.CompletedTask;
    }
}
