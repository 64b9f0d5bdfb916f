using Microsoft.Extensions.Logging;

namespace FlyMQ.Queues.Consuming;

/// <summary>The log lines of a consumer.</summary>
internal sealed partial class QueueEvents(ILogger logger)
{
    [LoggerMessage(1, LogLevel.Warning, "Trying again: {Reason}")]
    public partial void Retrying(string reason);

    [LoggerMessage(2, LogLevel.Warning, "{Count} records may be delivered again: {Reason}")]
    public partial void LocksLost(int count, string reason);

    [LoggerMessage(3, LogLevel.Warning, "The topic {Topic} does not exist. It is read when it does.")]
    public partial void TopicMissing(string topic);

    [LoggerMessage(4, LogLevel.Error, "Records of {Topic}-{Partition} cannot be read, and are released: {Reason}")]
    public partial void Unreadable(string topic, int partition, string reason);

    [LoggerMessage(5, LogLevel.Warning, "Could not sign off, so the broker will notice by itself: {Reason}")]
    public partial void NotSignedOff(string reason);
}
