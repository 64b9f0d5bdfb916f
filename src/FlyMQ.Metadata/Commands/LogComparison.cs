using System.Collections.Immutable;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// Finds the replicas that are complete among those that have not stopped cleanly (KIP-966's recovery). Pure.
/// </summary>
/// <remarks>
/// Each of them had all committed records when it stopped. If one folder is damaged or old, the longer of any two logs
/// still has them all.
/// </remarks>
internal static class LogComparison
{
    /// <summary>The unverified replicas that may lead; none while that is not known.</summary>
    /// <param name="isActive">A broker may die after its report. It is awaited no longer than one that never reports.</param>
    public static ImmutableArray<int> Complete(PartitionImage partition, Func<int, bool> isActive)
    {
        if (partition is { Isr: [], Eligible: [var last] })
        {
            // No other replica has more.
            return [last];
        }

        var reported = Reported(partition, static _ => true);
        var isOverdue = reported.Exists(r => r.Log!.IsOverdue) && !IsAmongAll(partition);
        if (reported.Count < 2 || !(isOverdue || reported.Count == partition.Unverified.Length))
        {
            return [];
        }

        var (longest, active) = (LongestOf(reported), Reported(partition, isActive));
        var committed = reported.Max(replica => replica.Log!.Committed.Value);
        return isOverdue && !longest.Any(isActive) && active.Count >= 2
            ? LongestOf(active.FindAll(replica => replica.Log!.End.Value >= committed))
            : longest;
    }

    /// <summary>No replica is complete, so the comparison waits for every log. Only old folders bring that about.</summary>
    public static bool IsAmongAll(PartitionImage partition) =>
        partition.Unverified.Any(replica => partition.Incomplete.Contains(replica.Id));

    /// <summary>The best that an unclean election can do, among some of the replicas.</summary>
    public static ImmutableArray<int> Longest(PartitionImage partition, Func<int, bool> among) =>
        LongestOf(Reported(partition, among));

    private static List<UnverifiedReplica> Reported(PartitionImage partition, Func<int, bool> among) =>
        [.. partition.Unverified.Where(r => r.Log is not null && partition.Eligible.Contains(r.Id) && among(r.Id))];

    private static ImmutableArray<int> LongestOf(List<UnverifiedReplica> replicas)
    {
        if (replicas.Count == 0)
        {
            return [];
        }

        // An old folder may end in a later epoch than the others, with records that were never committed.
        var committed = replicas.Max(replica => replica.Log!.Committed.Value);
        var best = replicas.Max(RankOf);
        return [.. replicas.Where(replica => RankOf(replica) == best).Select(replica => replica.Id)];

        (bool, int, long, long) RankOf(UnverifiedReplica replica)
        {
            var log = replica.Log!;
            return (log.End.Value >= committed, log.LastEpoch.Value, log.End.Value, log.Start.Value);
        }
    }
}
