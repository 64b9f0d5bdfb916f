using FlyMQ.Admin.Contracts;
using FlyMQ.ShareGroups.Reports;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>The causes of a share group's lag that lie with its workers. Pure.</summary>
internal sealed class WorkerCauses(GroupFacts facts, QueueFacts queue)
{
    private readonly ILookup<(string, int), PartitionFacts> _logs = facts.Partitions.ToLookup(p =>
        (p.Log.Topic, p.Log.Partition)
    );

    /// <summary>True if a member has had the time to fetch.</summary>
    private bool HasSettledMembers =>
        facts.Members.Any(member => member.Activity.AgeSeconds >= Patience.ShortestSeconds);

    /// <summary>Even young records count, because nobody will take them.</summary>
    public IEnumerable<Finding> None()
    {
        List<PartitionFacts> waiting = [.. WithWaitingRecords()];
        if (facts.Members.Count > 0 || waiting.Count == 0)
        {
            yield break;
        }

        var last = facts.Activity.Changes.LastOrDefault(RebalanceCauses.IsDeparture);
        yield return new Finding(
            "no_members",
            "The group has no workers, so nobody takes its records.",
            last is null
                ? [Waiting(waiting)]
                : [Waiting(waiting), RebalanceCauses.SentenceOf(last, "The last worker,", ",")],
            "Start its workers. If they run, look at their logs: they do not reach the cluster, or use another "
                + "group.id. If nobody needs the group any more, delete it."
        );
    }

    public IEnumerable<Finding> NotAnswering()
    {
        var patience = Math.Min(Patience.ShortestSeconds, queue.Rules.LockMs / 1000.0);
        var silent =
            from p in queue.Partitions
            from held in p.Content.Holders
            where held.SilentSeconds >= patience && held.First.Member is not null
            orderby held.SilentSeconds descending
            group (Partition: p, Held: held) by held.First.Member!;
        foreach (var own in silent)
        {
            var (p, held) = own.First();
            var name = facts.Members.FirstOrDefault(member => member.Activity.Id == own.Key)?.Name ?? own.Key;
            yield return new Finding(
                "not_answering",
                $"The worker {name} holds {Count(own.Sum(one => one.Held.Count), "record")}, and has not answered for {Time(held.SilentSeconds)}.",
                [
                    $"It has offset {held.First.Offset} in {p.Name}, as delivery {held.First.Deliveries} of {queue.Rules.DeliveryLimit}.",
                    $"That lock ends in {Time(held.First.LockSeconds ?? 0)}, unless the worker renews it.",
                ],
                "Look at the worker's log and threads. If it hangs, stop it, and its records go to others at once. "
                    + "If jobs do take so long, add workers, and have them renew their locks."
            )
            {
                Commands = [.. Command(["groups", "records"], facts.Id, "--state", "in_flight")],
                Record = p.PlaceOf(held.First),
            };
        }
    }

    public IEnumerable<Finding> Unassigned()
    {
        var read = facts.Partitions.Where(p => p.Reader is not null).Select(p => p.Log.Topic).ToHashSet();
        return from p in WithWaitingRecords()
            where HasSettledMembers && p.IsBehind && !read.Contains(p.Log.Topic)
            group p by p.Log.Topic into topic
            select new Finding(
                "unassigned",
                $"No worker reads the topic {topic.Key}, in which the group has a position.",
                [Waiting([.. topic])],
                "Subscribe to it again. If the group does not need it any more, remove its position with kafka-share-groups --delete-offsets."
            );
    }

    public IEnumerable<Finding> NotFetching()
    {
        List<PartitionFacts> waiting = [.. WithWaitingRecords().Where(p => p.IsBehind)];
        var isActive = queue.CountOf(JobState.InFlight) > 0 || queue.IdleSeconds < Patience.ShortestSeconds;
        if (waiting.Count == 0 || isActive || !HasSettledMembers)
        {
            yield break;
        }

        yield return new Finding(
            "not_fetching",
            "The group has workers, but none of them takes records.",
            [
                Waiting(waiting),
                queue.IdleSeconds is { } seconds
                    ? $"A worker last got or answered a record {Time(seconds)} ago."
                    : "No worker has got a record over its present connection.",
                $"These still send heartbeats: {List([.. facts.Members.Select(member => member.Name)])}.",
            ],
            "Look at their logs and threads: they hang between two polls, may not read the topic, or wait for a quota."
        );
    }

    public IEnumerable<Finding> TooSlow(List<PartitionFacts> late)
    {
        var (arriving, finished) = (late.Sum(p => p.Arriving), late.Sum(p => p.Read));
        if (
            facts.Members.Count == 0
            || late.Exists(p => p.Log.Rates is null)
            || finished <= 0
            || arriving <= 1.05 * finished
        )
        {
            yield break;
        }

        var more = (long)Math.Ceiling(facts.Members.Count * ((arriving / finished) - 1));
        yield return new Finding(
            "too_slow",
            $"The group finishes {Number(finished)} records a second, while {Number(arriving)} arrive.",
            [Waiting(late), $"It has {Count(facts.Members.Count, "worker")}."],
            $"Add at least {Count(more, "worker")}, or make the jobs faster. A queue may have more workers than partitions."
        );
    }

    private IEnumerable<PartitionFacts> WithWaitingRecords() =>
        from p in queue.Partitions
        where p.Waiting + p.Content.CountOf(JobState.Blocked) > 0
        from log in _logs[(p.Topic, p.Partition)]
        select log with
        {
            Log = log.Log with { Records = p.Waiting + p.Content.CountOf(JobState.Blocked) },
        };
}
