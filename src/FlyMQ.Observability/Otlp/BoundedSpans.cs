using System.Diagnostics;
using OpenTelemetry;

namespace FlyMQ.Observability.Otlp;

/// <summary>
/// The SDK's batch processor with a limit of our own, because the SDK drops spans without counting them. It counts spans that wait or are being sent, so the SDK's limit is never reached.
/// </summary>
internal sealed class BoundedSpans(BaseExporter<Activity> exporter, SpanCounts counts, int queueSize, int batchSize, int delayMs, int timeoutMs)
    : BatchActivityExportProcessor(exporter, queueSize, delayMs, timeoutMs, Math.Min(batchSize, queueSize))
{
    private readonly int _limit = queueSize;

    public override void OnEnd(Activity data)
    {
        if (data.Recorded && counts.TryQueue(_limit))
        {
            base.OnEnd(data);
        }
    }
}
