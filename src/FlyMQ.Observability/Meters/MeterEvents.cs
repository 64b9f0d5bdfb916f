using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Meters;

/// <summary>Log lines of the meter (ids 7420–7429).</summary>
public sealed partial class MeterEvents(ILogger logger)
{
    [LoggerMessage(7420, LogLevel.Warning, "The metrics could not be read for the meter's listeners, which see none until they can.")]
    public partial void WalkFailed(Exception exception);
}
