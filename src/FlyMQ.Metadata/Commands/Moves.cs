using System.Collections.Immutable;

namespace FlyMQ.Metadata.Commands;

/// <summary>Begins, cancels and completes the move of a partition to other replicas (KIP-455). Pure.</summary>
/// <remarks>
/// The set of replicas never changes within a leader epoch. So nothing that a replica has said before it left counts
/// after it has come back.
/// </remarks>
internal static class Moves
{
    /// <summary>A move under way gets the new target, and keeps its origin.</summary>
    public static PartitionImage Begin(Leaderships topic, PartitionImage partition, ImmutableArray<int> target)
    {
        var origin = OriginOf(partition);
        // A replica of the former target may be among the few that have all records. Then it stays until the end.
        var removing = partition.Replicas.RemoveAll(id =>
            target.Contains(id) || (partition.Adding.Contains(id) && !Leaderships.MayLead(partition, id))
        );
        var replicas = target.AddRange(removing);
        var next = partition with { Adding = replicas.RemoveRange(origin), Removing = removing };
        return WithReplicas(topic, next with { FormerOrder = next.IsMoving ? origin : [] }, replicas);
    }

    public static PartitionImage Cancel(Leaderships topic, PartitionImage partition) =>
        End(topic, partition, OriginOf(partition));

    /// <summary>Completes a move once its new replicas are in sync, unless that would weaken the ISR.</summary>
    public static PartitionImage CompleteIfDue(Leaderships topic, PartitionImage partition)
    {
        if (!partition.IsMoving || partition.Adding.Except(partition.Removing).Except(partition.Isr).Any())
        {
            return partition;
        }

        var done = End(topic, partition, partition.Target);
        var inSyncAtOrigin = partition.Isr.Except(partition.Adding).Count();
        var needed = Math.Max(topic.MinInSync(done), Math.Min(inSyncAtOrigin, done.Replicas.Length));
        return done.HasLeader && done.Isr.Length >= needed ? done : partition;
    }

    private static ImmutableArray<int> OriginOf(PartitionImage partition) =>
        [.. partition.Replicas.Except(partition.Adding).OrderBy(id => partition.FormerOrder.IndexOf(id))];

    private static PartitionImage End(Leaderships topic, PartitionImage partition, ImmutableArray<int> replicas) =>
        WithReplicas(topic, partition with { Adding = [], Removing = [], FormerOrder = [] }, replicas);

    private static PartitionImage WithReplicas(
        Leaderships topic,
        PartitionImage partition,
        ImmutableArray<int> replicas
    )
    {
        var (added, removed) = (replicas.RemoveRange(partition.Replicas), partition.Replicas.RemoveRange(replicas));
        var next = partition with
        {
            Replicas = replicas,
            Isr = partition.Isr.RemoveRange(removed),
            Eligible = partition.Eligible.RemoveRange(removed),
            Incomplete = partition.Incomplete.RemoveRange(removed).AddRange(added),
        };
        return added.IsEmpty && removed.IsEmpty ? next with { PartitionEpoch = next.PartitionEpoch + 1 }
            : removed.Contains(next.Leader) ? topic.Elect(next)
            : Leaderships.WithLeader(next, next.Leader);
    }
}
