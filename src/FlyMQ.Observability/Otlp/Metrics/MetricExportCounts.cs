namespace FlyMQ.Observability.Otlp.Metrics;

/// <summary>Counts exported and refused metrics since the start. The exporter writes them, scrapes read them.</summary>
public sealed class MetricExportCounts
{
    private long _points;
    private long _rejected;
    private long _failed;

    /// <summary>Points that the endpoint has taken.</summary>
    public long Points => Interlocked.Read(ref _points);

    /// <summary>Points of requests that the endpoint has taken without them.</summary>
    public long Rejected => Interlocked.Read(ref _rejected);

    /// <summary>Exports of which the endpoint did not take all.</summary>
    public long Failed => Interlocked.Read(ref _failed);

    public void Sent(OtlpDelivery delivery)
    {
        Interlocked.Add(ref _points, delivery.Accepted);
        Interlocked.Add(ref _rejected, delivery.Rejected);
    }

    public void Fail() => Interlocked.Increment(ref _failed);
}
