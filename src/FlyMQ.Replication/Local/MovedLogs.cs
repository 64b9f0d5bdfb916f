using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Replication.Local;

/// <summary>Decides which logs a node deletes because their partitions have moved. Pure.</summary>
internal static class MovedLogs
{
    /// <summary>
    /// Whether a move has taken the replica from this node. That begins a leader epoch, so a log with records of the
    /// current epoch or a later one belongs to newer metadata. So may a log from before a recovery, which can forget
    /// the move that has brought it here.
    /// </summary>
    /// <param name="latest">The last epoch in which the log is known to have been a replica. None if it is empty.</param>
    public static bool HasLeft(LeaderEpoch latest, PartitionImage state, int nodeId) =>
        !state.Replicas.Contains(nodeId)
        && latest < state.LeaderEpoch
        && (latest == LeaderEpoch.None || state.LeaderEpoch.Value - latest.Value < PartitionImage.RecoveryEpochGap / 2)
        && state.HasOtherCompleteCopy(nodeId);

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
