using FlyMQ.Metadata;

namespace FlyMQ.Admin.Routes;

/// <summary>
/// Counts the partitions that the metadata knows to be in trouble, and those that may be. The metadata learns of a
/// dead node only after its session, and never without a quorum.
/// </summary>
/// <param name="LeaderDown">Not offline, though the leader did not answer.</param>
/// <param name="ReplicaDown">Not under-replicated, though a replica in sync did not answer.</param>
internal readonly record struct PartitionFaults(int Offline, int UnderReplicated, int LeaderDown, int ReplicaDown)
{
    /// <param name="down">The nodes that did not answer.</param>
    public static PartitionFaults Of(IReadOnlyList<PartitionImage> partitions, IReadOnlyList<int> down) =>
        new(
            partitions.Count(p => !p.HasLeader),
            partitions.Count(p => p.IsUnderReplicated),
            partitions.Count(p => p.HasLeader && down.Contains(p.Leader)),
            partitions.Count(p => !p.IsUnderReplicated && p.Isr.Any(down.Contains))
        );
}
