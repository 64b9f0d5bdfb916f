using FlyMQ.Records;

namespace FlyMQ.Partitions.Replication;

/// <summary>
/// A replica's log as it was before the quorum learnt of a new generation of its folder. A copy of the folder that is
/// not recognised as old has this log, and has cleaned it as far. So only this may let others remove their tombstones.
/// </summary>
/// <param name="Cuts">The partition's count at that time. After a cut, other records may have the same offsets.</param>
public sealed record ConfirmedLog(Offset CleanUpTo, int Cuts)
{
    /// <summary>How far the other replicas are told that this one has cleaned.</summary>
    public static Offset CleanUpToOf(Partition partition) =>
        partition.Assignment is null ? CleanWithBucket(partition)
        : partition.Confirmed is { } confirmed && confirmed.Cuts == partition.Cuts
            ? Offset.Min(confirmed.CleanUpTo, CleanWithBucket(partition))
        : Offset.Zero;

    /// <summary>
    /// The replica is incomplete, and does not fetch yet. An earlier copy of the folder may have an old log in its
    /// place, and nobody has kept tombstones for that.
    /// </summary>
    public static bool IsAwaitedBy(Partition partition) =>
        partition is { Confirmed: null, Assignment.IsIncomplete: true };

    /// <returns>What the next generation would confirm; null if the replica needs none.</returns>
    public static ConfirmedLog? NextOf(Partition partition)
    {
        // In this order, because a cut or a pass may end in between.
        var cuts = partition.Cuts;
        var cleanUpTo = partition.Log.IsPlain ? CleanWithBucket(partition) : Offset.Zero;
        return cleanUpTo > CleanUpToOf(partition) || IsAwaitedBy(partition) ? new(cleanUpTo, cuts) : null;
    }

    // A tiered replica may have uploaded a value before it removed it.
    private static Offset CleanWithBucket(Partition partition)
    {
        var cleanUpTo = partition.Log.CleanUpTo;
        return Offset.Min(cleanUpTo, partition.Remote?.Bounds.TombstonesMayGoBelow ?? cleanUpTo);
    }
}
