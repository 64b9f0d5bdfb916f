using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Probing;

/// <summary>The log lines of the <see cref="Canary"/> (ids 2300–2399).</summary>
internal sealed partial class CanaryEvents(ILogger logger)
{
    [LoggerMessage(2300, LogLevel.Warning, "The canary could not write a record and read it back, and tries again. {Reason}")]
    public partial void Failed(string reason);

    [LoggerMessage(2301, LogLevel.Information, "The canary succeeds again, after {Ms} ms.")]
    public partial void Recovered(long ms);

    [LoggerMessage(2302, LogLevel.Error, "The canary met a defect, and tries again.")]
    public partial void Broke(Exception exception);
}
