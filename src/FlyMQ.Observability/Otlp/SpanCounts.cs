namespace FlyMQ.Observability.Otlp;

/// <summary>Counts exported and dropped spans since the start. Connections and the exporter's thread write them, scrapes read them.</summary>
public sealed class SpanCounts
{
    private long _waiting;
    private long _exported;
    private long _queueFull;
    private long _exportFailed;
    private long _rejected;

    /// <summary>Ended and neither sent nor dropped yet.</summary>
    public long Waiting => Interlocked.Read(ref _waiting);

    public long Exported => Interlocked.Read(ref _exported);

    public long QueueFull => Interlocked.Read(ref _queueFull);

    public long ExportFailed => Interlocked.Read(ref _exportFailed);

    /// <summary>Spans of requests that the endpoint has taken without them.</summary>
    public long Rejected => Interlocked.Read(ref _rejected);

    /// <summary>One more waits, when fewer than <paramref name="limit"/> do; else it is counted as dropped.</summary>
    public bool TryQueue(int limit)
    {
        if (Interlocked.Increment(ref _waiting) <= limit)
        {
            return true;
        }

        Interlocked.Decrement(ref _waiting);
        Interlocked.Increment(ref _queueFull);
        return false;
    }

    /// <summary>A batch left the queue.</summary>
    public void Sent(long spans, OtlpDelivery delivery)
    {
        Interlocked.Add(ref _exported, delivery.Accepted);
        Interlocked.Add(ref _rejected, delivery.Rejected);
        Interlocked.Add(ref _exportFailed, spans - delivery.Accepted - delivery.Rejected);
        Interlocked.Add(ref _waiting, -spans);
    }
}
