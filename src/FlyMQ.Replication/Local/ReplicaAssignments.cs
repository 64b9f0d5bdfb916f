using FlyMQ.Metadata;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;

namespace FlyMQ.Replication.Local;

/// <summary>Tells a replica what the image says of its partition.</summary>
internal static class ReplicaAssignments
{
    /// <returns>Null unless a mirror writes the partition.</returns>
    public static MirrorMark? MirrorMarkOf(TopicImage topic, int partition) =>
        topic.Mirror is { } mark && !mark[partition].IsPromoted
            ? new MirrorMark(mark.Mirror, mark.IsPromoting)
            {
                UnsavedFrom = mark.Savepoint is { } saved ? new(saved[partition].Stable) : null,
            }
            : null;

    /// <param name="balancesLeaders">The controller gives preferred replicas their leaderships back.</param>
    public static ReplicaAssignment Of(int nodeId, PartitionImage state, bool balancesLeaders) =>
        new(nodeId, state.Leader, state.LeaderEpoch, state.PartitionEpoch, state.Replicas, state.Isr, state.Eligible)
        {
            Adding = state.Adding,
            Unverified = state.Unverified.IsEmpty ? [] : [.. state.Unverified.Select(replica => replica.Id)],
            IsMovingAway = state.Removing.Contains(nodeId),
            IsIncomplete = state.Incomplete.Contains(nodeId),
            PrefersFirst = balancesLeaders,
            UncleanEpoch = state.UncleanEpoch,
        };
}
