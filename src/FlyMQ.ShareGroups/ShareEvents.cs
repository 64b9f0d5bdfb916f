using Microsoft.Extensions.Logging;

namespace FlyMQ.ShareGroups;

/// <summary>Log lines of share groups (ids 6200–6299).</summary>
public sealed partial class ShareEvents(ILogger logger)
{
    [LoggerMessage(6200, LogLevel.Debug, "Node {Node} did not answer a request about a share group: {Reason}")]
    public partial void NoAnswer(int node, string reason);

    [LoggerMessage(
        6201,
        LogLevel.Warning,
        "The dead letters of share group {Group} for {Topic}-{Partition} cannot be written to {DeadLetterTopic}: {Reason} "
            + "Their records stay unfinished, and the broker keeps trying."
    )]
    public partial void LettersDelayed(
        string group,
        string topic,
        int partition,
        string deadLetterTopic,
        string reason
    );

    [LoggerMessage(
        6202,
        LogLevel.Error,
        "Share group {Group} has failed in {Topic}-{Partition}. Its state is loaded again."
    )]
    public partial void Failed(Exception exception, string group, string topic, int partition);

    [LoggerMessage(6203, LogLevel.Warning, "Share group {Group} cannot read {Topic}-{Partition}: {Reason}")]
    public partial void CannotRead(string group, string topic, int partition, string reason);

    [LoggerMessage(
        6204,
        LogLevel.Warning,
        "The partitions that share groups read on this node do not all fit into memory. They take turns, so jobs come late. Raise {Key}."
    )]
    public partial void TakingTurns(string key);

    [LoggerMessage(6240, LogLevel.Error, "The backlog of share group {Group} could not be measured.")]
    public partial void NotSurveyed(Exception exception, string group);

    [LoggerMessage(
        6210,
        LogLevel.Information,
        "Share group {Group} begins at offset {Offset} of {Topic}-{Partition}, and leaves out the earlier records, "
            + "because its share.auto.offset.reset is {Reset}."
    )]
    public partial void LeavesOut(string group, long offset, string topic, int partition, string reset);
}
