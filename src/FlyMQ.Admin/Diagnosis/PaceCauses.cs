using FlyMQ.Admin.Contracts;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>The causes of a group that reads and commits, but not fast enough. Pure.</summary>
internal static class PaceCauses
{
    /// <summary>A hot partition gets this many times the records of the topic's median one.</summary>
    private const int HotFactor = 3;

    /// <summary>The hot partitions have at least this share of their topic's lag.</summary>
    private const double HotLagShare = 0.8;

    /// <summary>A lag that is gone so soon needs no cause.</summary>
    private const double SoonSeconds = 60;

    /// <summary>True if a record has waited for longer than its reader's rhythm of commits explains.</summary>
    public static bool IsOverdue(GroupFacts facts, PartitionFacts p) =>
        p.IsBehind && p.Log.WaitSeconds >= Patience.For(facts.CommitsIn(p));

    /// <summary>The finding's <see cref="Finding.Record"/> names the partition whose keys are worth a look.</summary>
    public static IEnumerable<Cause> HotPartitions(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        var topics = facts.Partitions.ToLookup(p => p.Log.Topic);
        foreach (var behind in late.Where(p => IsOverdue(facts, p)).GroupBy(p => p.Log.Topic))
        {
            List<PartitionFacts> all = [.. topics[behind.Key].OrderBy(p => p.Log.RecentRecords)];
            var (median, total) = (all[(all.Count - 1) / 2].Log.RecentRecords, all.Sum(p => p.Log.RecentRecords));
            List<PartitionFacts> hot =
            [
                .. behind
                    .Where(p =>
                        p.Log.RecentRecords >= Math.Max(1, Math.Max(HotFactor * median, 1.5 * total / all.Count))
                    )
                    .OrderByDescending(p => p.Log.RecentRecords),
            ];
            if (
                hot.Sum(p => p.Log.Records) >= HotLagShare * all.Sum(p => p.Log.Records)
                && hot is [{ Log.Rates: { Read: > 0 } rates } top, ..]
                && (rates.Read - rates.Arriving) * SoonSeconds < top.Log.Records
            )
            {
                yield return new Cause(HotOf(hot, all), [.. behind]);
            }
        }
    }

    public static IEnumerable<Cause> TooSlow(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        var assigned = facts.Partitions.ToLookup(p => p.Reader);
        List<List<PartitionFacts>> slow =
        [
            .. late.Where(p => IsOverdue(facts, p) && (p.Reader is not null || facts.HasLoneConsumers))
                .Select(p => p.Reader)
                .Distinct()
                .Select(member => assigned[member].ToList())
                .Where(partitions => FallsBehind(facts, partitions)),
        ];
        if (slow.Count == 0)
        {
            yield break;
        }

        List<PartitionFacts> theirs = [.. slow.SelectMany(partitions => partitions)];
        var (arriving, read) = (theirs.Sum(p => p.Arriving), theirs.Sum(p => p.Read));
        var busy = assigned.Count(member => member.Key is not null);
        var (who, verb) = (slow.Count < busy, slow) switch
        {
            (true, [var one]) => ($"The member {one[0].Reader!.Name} is", "it reads"),
            (true, _) => ($"{slow.Count} of {busy} members are", "they read"),
            _ => ("The consumers are", "they read"),
        };
        var window = theirs.Max(p => p.Log.Rates?.Seconds)!.Value;
        var finding = new Finding(
            "too_slow",
            $"{who} slower than the producers: {verb} {Number(read)} records a second while {Number(arriving)} arrive.",
            [
                $"In the last {Time(window)} the lag has grown by {Number(arriving - read)} records a second.",
                Waiting(theirs.FindAll(p => p.Log.Records > 0)),
            ],
            busy == 0
                ? $"Make the consumers more than {Number(arriving / read)} times as fast, or spread the partitions over more of them."
                : StepOf(facts, busy, read / slow.Count, slow.Count < busy)
        );
        yield return new Cause(finding, theirs);
    }

    // A reading of the offset may lack the progress of one gap between commits.
    private static bool FallsBehind(GroupFacts facts, List<PartitionFacts> partitions)
    {
        if (
            partitions.Exists(p => p.IsBehind && p.Log.Rates is null)
            || partitions.Where(p => p.IsBehind).Min(p => p.Log.Rates?.Seconds) is not { } seconds
        )
        {
            return false;
        }

        var gap = facts.CommitsIn(partitions[0])?.GapSeconds ?? 0;
        var read = partitions.Sum(p => p.Read);
        return read > 0 && read * (1.05 + (gap / seconds)) < partitions.Sum(p => p.Arriving);
    }

    /// <param name="busy">The members that have partitions.</param>
    /// <param name="ofMember">The records that a member reads in a second when it has no time to spare.</param>
    private static string StepOf(GroupFacts facts, int busy, double ofMember, bool othersKeepUp)
    {
        List<PartitionFacts> read = [.. facts.Partitions.Where(p => p.Reader is not null)];
        // The range assignor gives a member the same partition number of every topic.
        var units = facts.Assignor == "range" ? read.CountBy(p => p.Log.Topic).Max(topic => topic.Value) : read.Count;
        var arriving = read.Sum(p => p.Arriving);
        var each = $"A member reads about {Number(ofMember)} records a second";
        // A member takes whole partitions, and needs time to spare for the lag.
        var unitsOfMember = Math.Ceiling(ofMember / (arriving / units)) - 1;
        if (unitsOfMember < 1)
        {
            return $"Make the consumers faster, or add partitions and members. {each}, so the group needs "
                + $"{Math.Floor(arriving / ofMember) + 1} members, but it has partitions for only {units}.";
        }

        var needed = (int)Math.Ceiling(units / unitsOfMember);
        return needed > busy ? $"Add {Count(needed - busy, "member")}. {each}, so {needed} would catch up."
            : othersKeepUp
                ? "Look at what sets the slow members apart: their hosts, or busier partitions. The other members keep up."
            : "Make the consumers faster, or spread the records more evenly over the partitions.";
    }

    private static Finding HotOf(List<PartitionFacts> hot, List<PartitionFacts> all)
    {
        var (top, rates) = (hot[0], hot[0].Log.Rates!);
        var share = Percent(top.Log.RecentRecords, all.Sum(p => p.Log.RecentRecords));
        List<string> evidence =
        [
            $"It has got {share} of the recent records of the topic's {all.Count} partitions.",
            $"Its reader does {Number(rates.Read)} records a second there, while {Number(rates.Arriving)} arrive.",
            Waiting([top]),
        ];
        if (hot.Count > 1)
        {
            evidence.Add($"Also hot: {List([.. hot.Skip(1).Select(p => p.Name)])}.");
        }

        const string OneReader = "More members do not help, because one member reads a partition.";
        if (top.TopKey is { Key: { } key } keyed && 2 * keyed.Records >= keyed.Sampled)
        {
            evidence.Insert(1, $"{keyed.Records} of its last {keyed.Sampled} records have this key.");
            return new Finding(
                "hot_key",
                $"The key \"{key}\" sends more records to {top.Name} than one member can read.",
                evidence,
                $"{OneReader} Split that key in the producer, or make the consumer faster."
            )
            {
                Record = top.NextRecord,
            };
        }

        var step = top.TopKey switch
        {
            null => "Look at how the producers choose keys and partitions.",
            { Key: null } none when 2 * none.Records >= none.Sampled =>
                "Most of its records have no key, so look at how the producers choose the partition.",
            _ => "No single key is to blame, so look at the producers' partitioner, or use more distinct keys.",
        };
        return new Finding(
            "hot_partition",
            $"{Capital(top.Name)} gets {share} of the topic's records, more than one member can read.",
            evidence,
            $"{OneReader} {step}"
        )
        {
            Record = top.NextRecord,
        };
    }
}
