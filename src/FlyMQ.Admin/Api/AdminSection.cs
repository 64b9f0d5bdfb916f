using FlyMQ.Broker.Metrics;
using FlyMQ.Http;

namespace FlyMQ.Admin.Api;

/// <summary>The admin API. The section exists while <c>admin.enabled</c> is on.</summary>
public sealed class AdminSection(AdminCounts counts) : IMetricsSection
{
    private static readonly MetricFamily Requests = new("flymq_admin_requests_total", MetricType.Counter, "Requests to the admin API, by how they ended", "result");

    private static readonly MetricFamily Displaced = new(
        "flymq_admin_connections_displaced_total", MetricType.Counter, "Connections to the admin API that were closed because a new one needed their place");

    public IReadOnlyList<MetricFamily> Families => [Requests, Displaced];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page.Begin(Requests);
        page.Sample(Requests, counts.Answered, "answered");
        page.Sample(Requests, counts.Refused, "refused");
        page.Sample(Requests, counts.Malformed, "malformed");
        page.One(Displaced, counts.Displaced);
        return ValueTask.CompletedTask;
    }
}
