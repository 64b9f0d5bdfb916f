using FlyMQ.Metadata.Commands;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Replication;

/// <summary>The log lines of replication (ids 4650–4699).</summary>
public sealed partial class ReplicationEvents(ILogger logger)
{
    [LoggerMessage(4650, LogLevel.Information, "Node {Node} does not answer fetches; it is tried again. {Reason}")]
    public partial void CannotFetch(int node, string reason);

    [LoggerMessage(4651, LogLevel.Information, "Node {Node} answers fetches again.")]
    public partial void FetchesAgain(int node);

    [LoggerMessage(
        4652,
        LogLevel.Information,
        "The in-sync replicas of {Partitions} partitions change, those of {Topic}-{Partition} to {Isr}."
    )]
    public partial void IsrChanged(int partitions, string topic, int partition, string isr);

    [LoggerMessage(4653, LogLevel.Warning, "The node has left the in-sync sets of {Partitions} partitions: {Trouble}.")]
    public partial void Withdrawn(int partitions, ReplicaTrouble trouble);

    [LoggerMessage(4654, LogLevel.Debug, "A change of in-sync replicas was not committed: {Reason}")]
    public partial void NotCommitted(string reason);

    [LoggerMessage(4655, LogLevel.Debug, "The check of the replicated logs is done.")]
    public partial void Scrubbed();

    [LoggerMessage(
        4656,
        LogLevel.Information,
        "The node has reported the ends of {Partitions} logs. After an unclean stop, a partition gets a leader once two "
            + "of its in-sync replicas have compared theirs."
    )]
    public partial void ReportedLogs(int partitions);

    [LoggerMessage(4657, LogLevel.Warning, "The node cannot open {Partitions} partitions, and lets others lead them.")]
    public partial void HandedOverUnserved(int partitions);

    [LoggerMessage(
        4658,
        LogLevel.Warning,
        "The node cannot write the file \"generation\", and keeps trying. Meanwhile it copies no new replica, and the other "
            + "replicas of its compacted logs keep their tombstones. {Reason}"
    )]
    public partial void GenerationNotStored(string reason);

    [LoggerMessage(4659, LogLevel.Debug, "A generation of the data folder was not committed: {Reason}")]
    public partial void GenerationNotCommitted(string reason);
}
