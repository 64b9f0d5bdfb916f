using System.Globalization;
using FlyMQ.Admin.Contracts;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>What a user has to know besides the causes. Pure.</summary>
internal static class LagWarnings
{
    /// <summary>A topic may keep its records for longer than a calendar goes.</summary>
    private const double FarSeconds = 100 * 365 * 86_400.0;

    /// <param name="isLate">True if the group has a cause. Without one, a lag that grows a little is taken for noise.</param>
    public static IEnumerable<Finding> Retention(GroupFacts facts, bool isLate)
    {
        var risks = facts
            .Partitions.GroupBy(p => p.Reader)
            .SelectMany(assigned => RisksOf(facts, [.. assigned], isLate))
            .Where(risk => risk.Seconds < FarSeconds)
            .OrderBy(risk => risk.Seconds);
        foreach (var (p, seconds, isStopped) in risks.Take(1))
        {
            var deadline = DateTimeOffset.FromUnixTimeSeconds(facts.Now.AddSeconds(seconds).ToUnixTimeSeconds());
            var at = deadline.UtcDateTime.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
            yield return new Finding(
                "retention",
                seconds < 1
                    ? $"Retention may delete unread records of {p.Name} at any moment."
                    : $"Retention may delete unread records of {p.Name} in {Time(seconds)}, at {at}.",
                [
                    isStopped
                        ? $"The first of them is at offset {p.Log.Next}."
                        : "That follows from the group's present pace.",
                ],
                "If the group cannot read them by then, raise the topic's retention.ms or retention.bytes."
            )
            {
                Deadline = deadline,
            };
        }
    }

    public static IEnumerable<Finding> Deleted(GroupFacts facts)
    {
        List<PartitionFacts> passed = [.. facts.Partitions.Where(p => p.Committed?.Offset < p.Log.Start)];
        if (passed is [var first, ..])
        {
            var records = passed.Sum(p => p.Log.Start - p.Committed!.Value.Offset);
            yield return new Finding(
                "records_deleted",
                $"Retention or a purge has deleted up to {Count(records, "record")} that the group had not committed.",
                [
                    $"In {first.Name} the group's offset is {first.Committed!.Value.Offset}, and the log starts at {first.Log.Start}.",
                ],
                "Check the consumers' auto.offset.reset before they start: with latest they skip the remaining records too."
            );
        }
    }

    public static bool IsBeyondEnd(PartitionFacts p) => p.Committed?.Offset > p.Log.End;

    public static IEnumerable<Finding> BeyondEnd(GroupFacts facts) =>
        from p in facts.Partitions.Where(IsBeyondEnd).Take(Listed)
        select new Finding(
            "offset_beyond_end",
            $"The group's offset lies beyond the end of {p.Name}, so its lag there reads 0.",
            [$"The offset is {p.Committed!.Value.Offset}, and the partition ends at {p.Log.End}."],
            "Stop the group, and set the offset to where it should go on."
        )
        {
            Commands = [.. Reset(facts.Id, p.Log.Topic, p.Log.Partition, "latest")],
        };

    public static IEnumerable<Finding> HiddenTopics(GroupFacts facts) =>
        facts.HasHiddenTopics
            ?
            [
                new Finding(
                    "hidden_topics",
                    "The group has topics that you may not describe, and this answer leaves them out.",
                    [],
                    "Ask as a user who may describe all of its topics."
                ),
            ]
            : [];

    /// <summary>The time until retention overtakes one member, in each partition in which it does.</summary>
    private static IEnumerable<(PartitionFacts Partition, double Seconds, bool IsStopped)> RisksOf(
        GroupFacts facts,
        List<PartitionFacts> assigned,
        bool isLate
    )
    {
        var isDeserted = facts.Members.Count == 0 && !facts.HasLoneConsumers;
        var behind = assigned.FindAll(p => isDeserted ? p.Log.Records > 0 : p.IsBehind);
        var (arriving, read) = (behind.Sum(p => p.Arriving), behind.Sum(p => p.Read));
        var isStopped = isDeserted || (isLate && behind.TrueForAll(p => p.StandingSeconds >= Patience.ShortestSeconds));
        var isMeasured = read > 0 && behind.TrueForAll(p => p.Log.Rates is not null);
        var backlogSeconds = behind.Sum(p => p.Log.Records) / read;
        foreach (var p in behind)
        {
            if (p.Log.HeadroomSeconds is not { } headroom)
            {
                continue;
            }

            if (isStopped || (isMeasured && backlogSeconds > headroom))
            {
                yield return (p, headroom, isStopped);
            }
            else if (isLate && isMeasured && read < arriving)
            {
                // The oldest unread record grows older only by the share of the records that the member misses.
                yield return (p, headroom / (1 - (read / arriving)), false);
            }
        }
    }
}
