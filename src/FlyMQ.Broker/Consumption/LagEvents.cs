using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Consumption;

/// <summary>Log lines of the look-ups of groups' positions.</summary>
public sealed partial class LagEvents(ILogger logger)
{
    [LoggerMessage(6100, LogLevel.Warning, "How old the record at offset {Offset} of {Topic}-{Partition} is cannot be looked up: the lag in time of its groups is missing.")]
    public partial void CannotLocate(Exception exception, string topic, int partition, long offset);

    [LoggerMessage(6101, LogLevel.Warning, "Records of {Partitions} partitions were deleted, and how many of them groups had not read cannot be counted: flymq_consumer_group_records_lost_total is too small.")]
    public partial void CannotCountLost(Exception exception, int partitions);

    [LoggerMessage(6102, LogLevel.Warning, "{Path} cannot be read: {Reason} The records that are there count as arrived now, so flymq_consumer_group_arrival_lag_seconds is too small for them.")]
    public partial void CannotReadArrivals(string path, string reason);

    [LoggerMessage(6103, LogLevel.Warning, "{Path} cannot be written: {Reason} The broker tries again each minute. After a restart, records that came meanwhile would count as older than they are.")]
    public partial void CannotWriteArrivals(string path, string reason);
}
