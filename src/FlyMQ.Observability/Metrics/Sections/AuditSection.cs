using FlyMQ.Broker.Metrics;
using FlyMQ.Security.Audit;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The audit trail. The section exists while <c>audit.enabled</c> is on.</summary>
public sealed class AuditSection(AuditTrail trail) : IMetricsSection
{
    private static readonly MetricFamily Lines = new("flymq_audit_lines_total", MetricType.Counter, "Lines written to the audit trail");
    private static readonly MetricFamily Bytes = new("flymq_audit_bytes_total", MetricType.Counter, "Bytes written to the audit trail");
    private static readonly MetricFamily Failures = new("flymq_audit_failures_total", MetricType.Counter, "Failed writes to the audit trail, and lost events");

    public IReadOnlyList<MetricFamily> Families => [Lines, Bytes, Failures];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page.One(Lines, trail.Written.Lines);
        page.One(Bytes, trail.Written.Bytes);
        page.One(Failures, trail.FailedWrites + trail.LostEvents);
        return ValueTask.CompletedTask;
    }
}
