using System.Net;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Producing;

/// <summary>The log lines of produces (ids 2700–2799).</summary>
public sealed partial class ProduceEvents(ILogger logger)
{
    /// <summary>librdkafka shows its user only the error, so the reason has to be found here.</summary>
    /// <param name="reason">What follows its first colon may quote the record, and is left out.</param>
    public void RecordRefused(string topic, IPEndPoint remote, string? clientId, string reason) =>
        Refusing(topic, remote, clientId, reason.Split(": ", 2)[0].TrimEnd('.'));

    [LoggerMessage(2700, LogLevel.Warning, "Refusing a batch for {Topic} from {Remote} ({ClientId}). {Reason}.")]
    private partial void Refusing(string topic, IPEndPoint remote, string? clientId, string reason);
}
