using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Otlp.Metrics;

/// <summary>Log lines of the OTLP metrics exporter (ids 7410–7419). Exports are logged when they begin to fail and when they work again, not each time.</summary>
internal sealed partial class MetricExportEvents(ILogger logger)
{
    [LoggerMessage(7410, LogLevel.Information, "Metrics go to {Endpoint} ({Protocol}), every {IntervalMs} ms")]
    public partial void Exporting(Uri endpoint, string protocol, int intervalMs);

    [LoggerMessage(7411, LogLevel.Warning, "Metrics cannot be sent to {Endpoint}: {Reason} It is tried again every {IntervalMs} ms.")]
    public partial void Failing(Uri endpoint, string reason, int intervalMs);

    [LoggerMessage(7412, LogLevel.Information, "Metrics are sent to {Endpoint} again, after {Failed} times that failed.")]
    public partial void Working(Uri endpoint, long failed);

    [LoggerMessage(7413, LogLevel.Warning, "The last metrics were not read and sent to {Endpoint} within {BoundMs} ms before the end.")]
    public partial void EndedWithout(Uri endpoint, long boundMs);
}
