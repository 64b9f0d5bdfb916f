using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Topics;

/// <summary>Decides which logs a node deletes because their partitions have moved. Pure.</summary>
internal static class MovedLogs
{
    /// <summary>
    /// Whether a move has taken the replica from this node. That begins a leader epoch, so a log with records of the
    /// current epoch or a later one belongs to newer metadata.
    /// </summary>
    public static bool HasLeft(IPartitionLog log, PartitionImage state, int nodeId) =>
        !state.Replicas.Contains(nodeId) && log.LatestEpoch < state.LeaderEpoch && state.HasOtherCompleteCopy(nodeId);

    /// <summary>
    /// Whether a compacted log may have left and come back unseen, which takes two epochs. The other replicas have not
    /// kept tombstones and markers for it meanwhile, so it could bring deleted keys back.
    /// </summary>
    /// <param name="seen">The last epoch that this process has seen for the log, or None.</param>
    public static bool MayHaveMissedCleaning(IPartitionLog log, PartitionImage state, int nodeId, LeaderEpoch seen) =>
        state.Adding.Contains(nodeId)
        && state.Incomplete.Contains(nodeId)
        && state.LeaderEpoch.Value - seen.Value >= 2
        && log is { Config.Compaction: not null, EndOffset.Value: > 0 }
        && state.HasOtherCompleteCopy(nodeId);
}
