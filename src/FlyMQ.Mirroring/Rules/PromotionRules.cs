using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Rules;

/// <summary>The ends of a source's partitions and the offsets of its groups, at about one moment.</summary>
public sealed record SourcePositions(
    Dictionary<(string Topic, int Partition), long> Ends,
    IReadOnlyList<SourceGroup> Groups
);

/// <summary>Decides what a promotion waits for, and what it warns of. Pure.</summary>
public static class PromotionRules
{
    private const string MayBeMissing = "records_may_be_missing";

    /// <summary>Why the source does not stand still, or is not copied yet. Empty if the topics can be promoted.</summary>
    public static List<MirrorFinding> WaitingFor(
        IEnumerable<TopicImage> topics,
        SourcePositions before,
        SourcePositions after,
        CopiedEnds copied
    )
    {
        var findings = new Findings();
        foreach (var ends in after.Ends.GroupBy(end => end.Key.Topic).OrderBy(t => t.Key, StringComparer.Ordinal))
        {
            if (ends.Any(end => before.Ends.GetValueOrDefault(end.Key, -1) != end.Value))
            {
                findings.Problem("source_moves", $"Producers still write to {ends.Key} at the source.", ends.Key);
            }
        }

        foreach (var topic in topics.ExceptBy(findings.Problems.Select(p => p.Topic).ToList(), topic => topic.Name))
        {
            var unequal = Enumerable
                .Range(0, topic.Partitions.Length)
                .Select(p =>
                    (Index: p, Led: copied.Of(topic.Name, p), End: after.Ends.GetValueOrDefault((topic.Name, p), -1))
                )
                // A leader that cannot read the source has not compared its log with it.
                .Where(p => p.Led?.Copied != p.End || p.Led.Error is not null || p.Led.IsCompared == false)
                .ToList();
            if (unequal is [var (index, led, end), ..])
            {
                var state =
                    led is null ? "has no leader here that answers."
                    : end < 0 ? "is not at the source."
                    : led.Copied == end && led.Error is null ? "has not been compared with the source yet."
                    : $"is copied up to offset {led.Copied}, and the source ends at {end}. {led.Error}";
                var summary = $"{StatusRules.Name(topic, index, unequal.Count)} {state}".TrimEnd();
                findings.Problem("not_copied", summary, topic.Name);
            }
        }

        var earlier = before.Groups.ToDictionary(group => group.Id, group => group.Offsets);
        foreach (var group in after.Groups.Where(g => !g.Offsets.SequenceEqual(earlier.GetValueOrDefault(g.Id, []))))
        {
            findings.Problem("group_moves", $"The group {group.Id} still commits at the source.", group: group.Id);
        }

        // A group that changes its coordinator may be listed by neither.
        foreach (var id in earlier.Keys.Except(after.Groups.Select(group => group.Id)))
        {
            findings.Problem("group_moves", $"The source has just stopped listing the group {id}.", group: id);
        }

        return [.. findings.Problems];
    }

    /// <param name="ends">The source's in the topics that are not promoted, asked for after the groups' offsets.</param>
    public static List<MirrorFinding> WaitingForOutput(
        Dictionary<(string Topic, int Partition), long> ends,
        CopiedEnds copied
    ) =>
        SavepointRules.FirstBehind(copied, ends) is var (topic, partition)
            ?
            [
                new(
                    "offsets_held",
                    $"The groups' offsets wait until partition {partition} of {topic} has caught up, because it may have their output."
                ),
            ]
            : [];

    /// <summary>A source that is a copy itself may have transactions in part.</summary>
    public static IEnumerable<MirrorFinding> WaitingForProof(
        Dictionary<(string Topic, int Partition), SourceSavepoint> savepoints
    ) =>
        from partition in savepoints
        where !partition.Value.IsProven || partition.Value.End < partition.Value.LogEnd
        group partition by partition.Key.Topic into topic
        select new MirrorFinding(
            "source_unproven",
            $"The source copies {topic.Key} itself, and may have its last transactions in part. Let it catch up, or promote it first.",
            topic.Key
        );

    /// <summary>What the leaders have stored that no wait can mend. Only a forced promotion goes on with it.</summary>
    public static void AddUnproven(IEnumerable<TopicImage> topics, Findings findings)
    {
        var stored = new Findings();
        foreach (var topic in topics)
        {
            StatusRules.AddStored(topic, stored);
        }

        foreach (var finding in stored.Problems.Concat(stored.Notes))
        {
            findings.Problem(finding.Reason, finding.Summary, finding.Topic);
        }
    }

    /// <summary>Compares the first offsets. Records that only the source still has become a problem.</summary>
    /// <param name="starts">The source's, asked for after the copy's.</param>
    /// <returns>The topics in which the source's last deletions have yet to follow.</returns>
    public static List<MirrorFinding> CompareStarts(
        IEnumerable<TopicImage> topics,
        Dictionary<(string Topic, int Partition), long> starts,
        CopiedEnds copied,
        Findings findings
    )
    {
        var waiting = new Findings();
        foreach (var topic in topics)
        {
            var all = Enumerable
                .Range(0, topic.Partitions.Length)
                .Where(p => starts.ContainsKey((topic.Name, p)))
                .Select(p => (Index: p, Here: copied.Of(topic.Name, p)?.Start, There: starts[(topic.Name, p)]))
                .ToList();
            // The start does not follow while the bucket holds records, nor always without topic ids.
            var follows =
                topic.Pointers.All(pointer => pointer?.Hold is null) && topic.Mirror!.SourceTopicId != Guid.Empty;
            if (all.FindAll(p => p.Here > p.There) is [var first, ..] lacking)
            {
                var summary =
                    $"{StatusRules.Name(topic, first.Index, lacking.Count)} begins at offset {first.Here} here, and at "
                    + $"{first.There} at the source. To copy it anew, delete it here, and name it in mirror retry.";
                findings.Problem("records_missing", summary, topic.Name);
            }
            else if (follows && all.FindAll(p => p.Here < p.There) is [var longer, ..] behind)
            {
                var summary =
                    $"{StatusRules.Name(topic, longer.Index, behind.Count)} still has records that the source has deleted.";
                waiting.Problem("not_copied", summary, topic.Name);
            }
        }

        return [.. waiting.Problems];
    }

    /// <summary>Whether the mirror is no longer the one that was checked. It may have taken topics that are not copied yet.</summary>
    public static List<MirrorFinding> ChangesOf(MirrorImage before, MirrorImage? now, bool isWhole) =>
        now?.Revision == before.Revision && (!isWhole || now.TopicIds.IsSubsetOf(before.TopicIds))
            ? []
            : [new MirrorFinding("not_followed", "The mirror has been changed meanwhile.")];

    /// <summary>What the source's clients may notice after any promotion.</summary>
    public static void Warn(IEnumerable<TopicImage> topics, CopiedEnds copied, Findings warnings)
    {
        foreach (var topic in topics)
        {
            var open = Enumerable
                .Range(0, topic.Partitions.Length)
                .Where(p => copied.Of(topic.Name, p) is { } led && led.Stable < led.Copied)
                .ToList();
            if (open is [var first, ..])
            {
                var summary =
                    $"{StatusRules.Name(topic, first, open.Count)} has an open transaction, which is aborted.";
                warnings.Note("transaction_aborted", summary, topic.Name);
            }

            StatusRules.AddStored(topic, warnings);
        }
    }

    /// <summary>What may be missing after a promotion that has not asked the source.</summary>
    public static void WarnOfForce(
        IEnumerable<TopicImage> topics,
        CopiedEnds copied,
        bool copiesGroups,
        Findings warnings
    )
    {
        List<(string Name, long Seconds)> level = [];
        foreach (var topic in topics)
        {
            var led = Enumerable.Range(0, topic.Partitions.Length).Select(p => copied.Of(topic.Name, p)).ToList();
            var lacking = led.Sum(p => Math.Max(0, p?.SourceEnd - p?.Copied ?? 0));
            if (led.Exists(p => p?.SourceEnd is null || p.LagMs is null))
            {
                var summary =
                    $"{topic.Name} lacks {lacking} records or more. The source's end is not known for all its partitions.";
                warnings.Note(MayBeMissing, summary, topic.Name);
                continue;
            }

            var seconds = Math.Max(1, (long)Math.Ceiling(led.Max(p => p!.LagMs!.Value) / 1000.0));
            if (lacking == 0)
            {
                level.Add((topic.Name, seconds));
                continue;
            }

            warnings.Note(
                MayBeMissing,
                $"{topic.Name} lacks {lacking} records that the source is known to have, and may lack all that it took in the last {seconds} s.",
                topic.Name
            );
        }

        // One line for these, so that they do not hide the topics that are known to lack records.
        if (level is [var (first, _), ..])
        {
            var subject = level.Count == 1 ? $"{first} has" : $"{first} and {level.Count - 1} more have";
            warnings.Note(
                MayBeMissing,
                $"{subject} all records that the source is known to have, and may lack what it took in the last {level.Max(t => t.Seconds)} s."
            );
        }

        if (copiesGroups)
        {
            var age = copied.Check?.AgeMs is { } ms ? $"{(ms + 999) / 1000} s ago" : "at an unknown time";
            warnings.Note(
                "offsets_may_be_old",
                $"The groups' offsets were last copied {age}. Consumers repeat what they have read since, "
                    + "and write its output again, also those that commit their offsets in transactions."
            );
        }
    }
}
