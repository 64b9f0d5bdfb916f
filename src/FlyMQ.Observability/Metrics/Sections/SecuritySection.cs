using FlyMQ.Broker;
using FlyMQ.Broker.Metrics;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>Logins, and the time until which the certificate is good.</summary>
public sealed class SecuritySection(KafkaBroker broker) : IMetricsSection
{
    private static readonly MetricFamily Authentications = new(
        "flymq_authentications_total", MetricType.Counter, "Clients that authenticated with a password or certificate, or failed to", "result");

    private static readonly MetricFamily Expiry = new(
        "flymq_tls_certificate_expiry_timestamp_seconds", MetricType.Gauge, "When the first certificate of the broker's chain expires, in seconds since 1970");

    public IReadOnlyList<MetricFamily> Families => [Authentications, Expiry];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        var (succeeded, failed) = broker.Authentications;
        page.Begin(Authentications);
        page.Sample(Authentications, succeeded, "success");
        page.Sample(Authentications, failed, "failure");
        if (broker.CertificateExpiry is { } expiry)
        {
            page.One(Expiry, expiry.ToUnixTimeSeconds());
        }

        return ValueTask.CompletedTask;
    }
}
