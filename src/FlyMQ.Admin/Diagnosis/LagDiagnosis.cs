using FlyMQ.Admin.Contracts;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>
/// Decides why a group is late. Pure. Each rule sees only the late partitions that no earlier rule has explained, so a
/// member that waits for a quota is not also blamed for being slow.
/// </summary>
internal static class LagDiagnosis
{
    public const string Late = "late",
        Ok = "ok",
        CatchingUp = "catching_up",
        Unclear = "unclear";

    private static readonly Func<GroupFacts, IReadOnlyList<PartitionFacts>, IEnumerable<Cause>>[] Rules =
    [
        LogCauses.Offline,
        LogCauses.Damaged,
        StuckRecords.Repeated,
        StuckRecords.LeftBehindBeforeStop,
        LogCauses.OpenTransactions,
        MemberCauses.NoMembers,
        MemberCauses.Quota,
        RebalanceCauses.Waiting,
        RebalanceCauses.Frequent,
        MemberCauses.Unassigned,
        StuckRecords.LeftBehind,
        MemberCauses.Stalled,
        PaceCauses.HotPartitions,
        PaceCauses.TooSlow,
    ];

    public static GroupDiagnosis Of(GroupFacts facts)
    {
        if (facts.Queue is { } queue)
        {
            return QueueDiagnosis.Of(facts, queue);
        }

        List<PartitionFacts> open =
        [
            .. facts.Partitions.Where(p => p.IsBehind).OrderByDescending(p => p.Log.WaitSeconds),
        ];
        List<Finding> causes = [];
        foreach (var rule in Rules)
        {
            List<Cause> found = [.. rule(facts, open)];
            causes.AddRange(found.Take(Listed).Select(cause => cause.Finding));
            open =
            [
                .. open.Except<PartitionFacts>(found.SelectMany(c => c.Explains), ReferenceEqualityComparer.Instance),
            ];
        }

        var (status, summary) = causes is [var first, ..]
            ? (Late, first.Summary)
            : OfSeenTopics(facts, WithoutCause(facts));
        List<Finding> warnings =
        [
            .. LagWarnings.Retention(facts, isLate: status == Late),
            .. LagWarnings.Deleted(facts),
            .. LagWarnings.BeyondEnd(facts),
            .. RebalanceCauses.Storm(facts).Where(storm => !causes.Exists(cause => cause.Reason == storm.Reason)),
            .. LagWarnings.HiddenTopics(facts),
        ];
        return new GroupDiagnosis(facts.Id, status, summary, causes, warnings, facts.MissingNodes);
    }

    /// <summary>The diagnosis of a group whose partition of <c>__consumer_offsets</c> is offline.</summary>
    public static GroupDiagnosis WithoutCoordinator(string group, OfflinePartition shard)
    {
        var finding = LogCauses.NoCoordinator(shard);
        return new GroupDiagnosis(group, Late, finding.Summary, [finding], [], []);
    }

    /// <summary>A good verdict on some topics is none on the group.</summary>
    public static (string Status, string Summary) OfSeenTopics(
        GroupFacts facts,
        (string Status, string Summary) verdict
    ) =>
        facts.HasHiddenTopics && verdict.Status != Unclear
            ? (Unclear, $"Only some of the group's topics can be judged. In these, t{verdict.Summary[1..]}")
            : verdict;

    private static (string Status, string Summary) WithoutCause(GroupFacts facts)
    {
        if (facts.Partitions.Count == 0)
        {
            return (
                Unclear,
                facts.HasHiddenTopics
                    ? "The group reads no topic that you may describe."
                    : "The group has no offsets and no assigned partitions to judge it by."
            );
        }

        if (facts.Partitions.Any(LagWarnings.IsBeyondEnd))
        {
            return (Unclear, "The lag is not known, because an offset of the group lies beyond its partition's end.");
        }

        List<PartitionFacts> overdue = [.. facts.Partitions.Where(p => PaceCauses.IsOverdue(facts, p))];
        if (overdue.Count == 0)
        {
            return WithinPatience(facts);
        }

        // A member may read one partition after the other, so only the sum of its partitions says how it does.
        var readers = overdue.Select(p => p.Reader).ToHashSet();
        List<PartitionFacts> theirs = [.. facts.Partitions.Where(p => readers.Contains(p.Reader))];
        if (!overdue.TrueForAll(p => p.Log.Rates is not null))
        {
            return (Unclear, "The group is behind, and its pace is being measured. Ask again in 15 seconds.");
        }

        var (arriving, read) = (theirs.Sum(p => p.Arriving), theirs.Sum(p => p.Read));
        var pace = $"it reads {Number(read)} records a second while {Number(arriving)} arrive";
        var seconds = theirs.Sum(p => p.Log.Records) / (read - arriving);
        return read > 1.05 * arriving
                ? (CatchingUp, $"The group is catching up: {pace}, and needs about {Time(seconds)} more.")
            : read > 0 ? (Unclear, $"The group is behind and stays so, with no fault to be seen: {pace}.")
            : (Unclear, "The group is behind, and its next commit is not overdue yet. Ask again in 15 seconds.");
    }

    private static (string Status, string Summary) WithinPatience(GroupFacts facts)
    {
        if (facts.Partitions.FirstOrDefault(p => p is { IsBehind: true, Reader.Activity.Commits: null }) is { } first)
        {
            return (
                Unclear,
                $"The member {first.Reader!.Name} has not committed yet, and a record has waited for "
                    + $"{Time(first.Log.WaitSeconds)}. Some clients commit only once a minute, so ask again then."
            );
        }

        var (records, oldest) = (
            facts.Partitions.Sum(p => p.Log.Records),
            facts.Partitions.Max(p => p.Log.WaitSeconds)
        );
        return records == 0
            ? (Ok, "The group is not late: it has committed all records.")
            : (Ok, $"The group is not late: no record has waited for more than {Time(Math.Ceiling(oldest))}.");
    }
}
