using FlyMQ.Admin.Contracts;
using FlyMQ.ShareGroups.Reports;
using static FlyMQ.Admin.Diagnosis.LagDiagnosis;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>Decides why a share group is late. Pure. Its records fail one by one, so a partition can have several causes.</summary>
internal static class QueueDiagnosis
{
    private static readonly (JobState State, string Words)[] States =
    [
        (JobState.InFlight, "in flight"),
        (JobState.Blocked, "behind their keys"),
        (JobState.Delayed, "delayed"),
        (JobState.Backoff, "in back-off"),
        (JobState.Dying, "given up"),
    ];

    /// <summary>Gives a partition the offsets that the rules for logs and retention expect of a consumer group.</summary>
    public static PartitionFacts AsOfConsumer(PartitionFacts facts, QueuePartitionFacts? place, bool readsCommitted)
    {
        var open = readsCommitted && place?.NextOffset >= facts.Log.OpenOffset ? facts.Log.OpenOffset : null;
        return facts with
        {
            Log = facts.Log with { OpenOffset = open, Next = open ?? place?.StartOffset ?? facts.Log.Next },
        };
    }

    public static GroupDiagnosis Of(GroupFacts facts, QueueFacts queue)
    {
        List<PartitionFacts> late =
        [
            .. facts.Partitions.Where(p => p.IsBehind).OrderByDescending(p => p.Log.WaitSeconds),
        ];
        var (workers, records) = (new WorkerCauses(facts, queue), new JobCauses(facts, queue));
        IEnumerable<Finding>[] rules =
        [
            LogCauses.Offline(facts, late).Select(cause => cause.Finding),
            LogCauses.Damaged(facts, late).Select(cause => cause.Finding),
            records.DeadLetters(),
            LogCauses.OpenTransactions(facts, late).Select(cause => cause.Finding),
            workers.None(),
            workers.NotAnswering(),
            workers.Unassigned(),
            records.Backoff(isLong: true),
            records.BlockedKeys(),
            records.FullWindows(),
        ];
        List<Finding> causes = [.. rules.SelectMany(found => found.Take(Listed))];
        if (causes.Count == 0)
        {
            causes.AddRange(workers.NotFetching().Concat(workers.TooSlow(late)).Take(1));
        }

        var (status, summary) = causes is [var first, ..]
            ? (Late, first.Summary)
            : LagDiagnosis.OfSeenTopics(facts, WithoutCause(facts, queue, late));
        List<Finding> warnings =
        [
            .. records.DeadJobs(),
            .. records.Backoff(isLong: false),
            .. queue.Warnings.Where(warning =>
                warning.Reason != JobCauses.UnfitTopic || !causes.Exists(cause => cause.Reason == "dead_letters")
            ),
            .. LagWarnings.Retention(
                facts with
                {
                    Partitions = [.. facts.Partitions.Select(p => p with { Reader = null })],
                },
                status == Late
            ),
            .. LagWarnings.HiddenTopics(facts),
        ];
        return new GroupDiagnosis(facts.Id, status, summary, causes, warnings, facts.MissingNodes);
    }

    private static (string Status, string Summary) WithoutCause(
        GroupFacts facts,
        QueueFacts queue,
        List<PartitionFacts> late
    )
    {
        if (queue.Partitions.Count == 0)
        {
            return (
                Unclear,
                facts.HasHiddenTopics
                    ? "The group reads no topic that you may describe."
                    : "The group has no position to judge it by, because no worker has fetched yet."
            );
        }

        if (late.Count == 0)
        {
            List<string> counts =
            [
                .. States
                    .Select(one => (Count: queue.CountOf(one.State), one.Words))
                    .Prepend((Count: queue.Partitions.Sum(p => p.Waiting), Words: "waiting"))
                    .Where(one => one.Count > 0)
                    .Select(one => $"{Count(one.Count, "record")} {one.Words}"),
            ];
            return (
                Ok,
                $"The group is not late: it has {(counts.Count == 0 ? "no unfinished records" : List(counts))}."
            );
        }

        if (!late.TrueForAll(p => p.Log.Rates is not null))
        {
            return (Unclear, "The group is behind, and its pace is being measured. Ask again in 15 seconds.");
        }

        var (arriving, finished) = (late.Sum(p => p.Arriving), late.Sum(p => p.Read));
        var pace = $"it finishes {Number(finished)} records a second while {Number(arriving)} arrive";
        var seconds = late.Sum(p => p.Log.Records) / (finished - arriving);
        return finished > 1.05 * arriving
            ? (CatchingUp, $"The group is catching up: {pace}, and needs about {Time(seconds)} more.")
            : (Unclear, $"The group is behind and stays so, with no fault to be seen: {pace}.");
    }
}
