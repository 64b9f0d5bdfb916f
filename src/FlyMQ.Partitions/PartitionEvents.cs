using FlyMQ.Records;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Partitions;

/// <summary>A partition's log lines (ids 5000–5999).</summary>
internal sealed partial class PartitionEvents(ILogger logger, string topic, int partition)
{
    [LoggerMessage(5000, LogLevel.Debug, "Leads {Topic}-{Partition} in epoch {Epoch}, offsets {StartOffset} to {EndOffset}, {Producers} producers.")]
    private static partial void Leads(ILogger logger, string topic, int partition, LeaderEpoch epoch, Offset startOffset, Offset endOffset, int producers);

    [LoggerMessage(5001, LogLevel.Error, "Records of {Topic}-{Partition} could not be deleted.")]
    private static partial void DeleteRecordsFailed(ILogger logger, Exception exception, string topic, int partition);

    [LoggerMessage(5002, LogLevel.Debug, "No longer leads {Topic}-{Partition}, epoch {Epoch}.")]
    private static partial void Resigned(ILogger logger, string topic, int partition, LeaderEpoch epoch);

    [LoggerMessage(5003, LogLevel.Error, "{Topic}-{Partition} takes no more records: {Reason}. {Waiters} producers that waited for an acknowledgement were told so.")]
    private static partial void Fenced(ILogger logger, string topic, int partition, string reason, int waiters);

    [LoggerMessage(5004, LogLevel.Error, "What is known of the producers of {Topic}-{Partition} cannot be read.")]
    private static partial void RecoveryFailed(ILogger logger, Exception exception, string topic, int partition);

    [LoggerMessage(5005, LogLevel.Warning, "The broker does not lead {Topic}-{Partition} yet, because it cannot read what is known of the producers. It tries again. {Reason}")]
    private static partial void CannotLeadYet(ILogger logger, string topic, int partition, string reason);

    [LoggerMessage(5006, LogLevel.Warning, "The broker has no memory for all producers in the log of {Topic}-{Partition}, and forgets the {LeftOut} oldest. A batch that one of them sends again is stored twice.")]
    private static partial void ProducersLeftOut(ILogger logger, string topic, int partition, int leftOut);

    [LoggerMessage(5007, LogLevel.Information, "Cutting {Topic}-{Partition} from offset {EndOffset} back to {Offset}: its leader does not have these records.")]
    private static partial void Truncates(ILogger logger, string topic, int partition, Offset endOffset, Offset offset);

    [LoggerMessage(5008, LogLevel.Warning, "Cutting committed records of {Topic}-{Partition}, from offset {Offset} to {HighWatermark}: an unclean election has chosen a leader that lacks them.")]
    private static partial void TruncatesCommitted(ILogger logger, string topic, int partition, Offset offset, Offset highWatermark);

    [LoggerMessage(5009, LogLevel.Warning, "The replica of {Topic}-{Partition} cannot follow its leader for now, and tries again. {Reason}")]
    private static partial void CannotFollow(ILogger logger, string topic, int partition, string reason);

    [LoggerMessage(5020, LogLevel.Error, "The leader of {Topic}-{Partition} lacks committed records from offset {Offset} to {HighWatermark}, without an unclean election. This replica keeps them and does not follow. See the runbook of FlyMQLeaderLacksRecords.")]
    private static partial void KeepsCommitted(ILogger logger, string topic, int partition, Offset offset, Offset highWatermark);

    [LoggerMessage(5021, LogLevel.Warning, "The transaction of producer {ProducerId} at offset {Offset} of {Topic}-{Partition} counts as committed: another replica had removed its marker before this one could copy it.")]
    private static partial void CommitsWithoutMarker(ILogger logger, string topic, int partition, long producerId, Offset offset);

    [LoggerMessage(5030, LogLevel.Warning, "The replica of {Topic}-{Partition} on node {Node} stands at offset {Offset}, and cannot catch up. {Reason}")]
    private static partial void FollowerCannotJoin(ILogger logger, string topic, int partition, int node, Offset offset, string reason);

    public void FollowerCannotJoin(int node, Offset offset, string reason) => FollowerCannotJoin(logger, topic, partition, node, offset, reason);

    public void CommitsWithoutMarker(long producerId, Offset offset) => CommitsWithoutMarker(logger, topic, partition, producerId, offset);

    public void KeepsCommitted(Offset offset, Offset highWatermark) => KeepsCommitted(logger, topic, partition, offset, highWatermark);

    public void Truncates(ReadView view, Offset offset)
    {
        Truncates(logger, topic, partition, view.EndOffset, offset);
        if (offset < view.HighWatermark)
        {
            TruncatesCommitted(logger, topic, partition, offset, view.HighWatermark);
        }
    }

    public void CannotFollow(string reason) => CannotFollow(logger, topic, partition, reason);

    public void Leads(ReadView view, int producers) => Leads(logger, topic, partition, view.LeaderEpoch, view.LogStartOffset, view.EndOffset, producers);

    public void Recovered(int leftOut)
    {
        if (leftOut > 0)
        {
            ProducersLeftOut(logger, topic, partition, leftOut);
        }
    }

    public void DeleteRecordsFailed(Exception exception) => DeleteRecordsFailed(logger, exception, topic, partition);

    public void Resigned(LeaderEpoch epoch) => Resigned(logger, topic, partition, epoch);

    public void Fenced(string reason, int waiters) => Fenced(logger, topic, partition, reason.TrimEnd('.'), waiters);

    public void CannotLeadYet(string reason) => CannotLeadYet(logger, topic, partition, reason);

    public void RecoveryFailed(Exception exception) => RecoveryFailed(logger, exception, topic, partition);
}
