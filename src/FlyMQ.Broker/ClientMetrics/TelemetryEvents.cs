using FlyMQ.Protocol;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>Log lines about clients' metrics (ids 2200–2299), for looking into one client. Metrics count how often each happens.</summary>
internal sealed partial class TelemetryEvents(ILogger logger)
{
    [LoggerMessage(2200, LogLevel.Debug, "Metrics of the client {ClientId} ({ClientInstanceId}, {Address}) were refused: {Error}.")]
    public partial void Refused(string? clientId, string clientInstanceId, string address, ErrorCode error);
}
