using FlyMQ.Admin.Contracts;
using FlyMQ.Coordination.Groups;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>Finds rebalances that last long or come often, and who causes them. Pure.</summary>
internal static class RebalanceCauses
{
    private const string Reason = "rebalancing";
    private const int Often = 3;
    private const double WindowSeconds = 1200;

    /// <summary>A cooperative member asks for a second rebalance after the first (KIP-429).</summary>
    private const double FollowUpSeconds = 10;

    public static IEnumerable<Cause> Waiting(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        List<string> awaited = [.. facts.Members.Where(m => m.Activity.IsAwaited).Select(m => m.Name)];
        // In a consumer group the other members go on reading, and may be late for reasons of their own.
        late = facts.IsConsumerGroup ? [.. late.Where(p => p.Reader?.Activity.IsAwaited != false)] : late;
        if (late.Count == 0 || awaited.Count == 0 || facts.Activity.StateSeconds < Patience.ShortestSeconds)
        {
            yield break;
        }

        var finding = new Finding(
            Reason,
            $"A rebalance has waited for {List(awaited)} for {Time(facts.Activity.StateSeconds)}.",
            [.. facts.Activity.Changes.TakeLast(2).Select(change => SentenceOf(change)), Phrases.Waiting(late)],
            "Look at that member. It is busy between two polls, or it has died and its session is not over. The others "
                + (facts.IsConsumerGroup ? "get its partitions when it gives them up" : "go on when it joins")
                + " or is stopped, and at the latest after max.poll.interval.ms."
        );
        yield return new Cause(finding, late);
    }

    public static IEnumerable<Cause> Frequent(GroupFacts facts, IReadOnlyList<PartitionFacts> late) =>
        late.Count == 0
            ? []
            : Storm(facts).Select(f => new Cause(f with { Evidence = [.. f.Evidence, Phrases.Waiting(late)] }, late));

    /// <summary>A finding if the group keeps rebalancing, whether it is late or not.</summary>
    public static IEnumerable<Finding> Storm(GroupFacts facts)
    {
        var troubles = TroublesIn(facts.Activity.Changes);
        if (troubles.Count < Often)
        {
            yield break;
        }

        var (first, last) = (troubles[0].AgeSeconds, troubles[^1].AgeSeconds);
        if (last > Math.Max(2 * Patience.ShortestSeconds, 2 * (first - last) / (troubles.Count - 1)))
        {
            yield break;
        }

        var (name, byName) = troubles.CountBy(t => Consumer(t.ClientId, t.Host)).MaxBy(count => count.Value);
        var (who, blamed) =
            2 * byName > troubles.Count
                ? (name, troubles.FindAll(t => Consumer(t.ClientId, t.Host) == name))
                : ("its members", troubles);
        var (did, step) = blamed.CountBy(t => t.Kind).MaxBy(count => count.Value).Key switch
        {
            MemberChangeKind.Left => (
                "left",
                "Look at the log of a member that left. Either it restarts, or it takes longer than max.poll.interval.ms "
                    + "between two polls: then lower max.poll.records or raise that limit. With a group.instance.id a "
                    + "member restarts without a rebalance."
            ),
            MemberChangeKind.Expired => (
                "stopped sending heartbeats",
                "Look for crashes, long pauses of the process and a bad network. If the pauses are harmless, raise "
                    + (facts.IsConsumerGroup ? "the group's consumer.session.timeout.ms." : "session.timeout.ms.")
            ),
            MemberChangeKind.MissedRebalance => (
                "missed a rebalance",
                "Make the work between two polls shorter with max.poll.records, or raise max.poll.interval.ms."
            ),
            _ => (
                "asked for a new assignment",
                "Look for code that changes the subscription again and again, and for a pattern whose topics come and go."
            ),
        };
        yield return new Finding(
            Reason,
            $"The group keeps rebalancing, because {who} {did} {blamed.Count} times in the last {Time(first)}.",
            [.. troubles.TakeLast(Listed).Reverse().Select(change => SentenceOf(change))],
            step
        );
    }

    public static bool IsDeparture(MemberChange change) =>
        change.Kind is MemberChangeKind.Left or MemberChangeKind.Expired or MemberChangeKind.MissedRebalance;

    /// <param name="before">The words before the member's name.</param>
    /// <param name="after">What follows the name.</param>
    public static string SentenceOf(MemberChange change, string before = "The member", string after = "")
    {
        var did = change.Kind switch
        {
            MemberChangeKind.Joined => "joined",
            MemberChangeKind.Left => "left",
            MemberChangeKind.Expired => "was removed for missing heartbeats",
            MemberChangeKind.MissedRebalance => "was removed for missing a rebalance",
            _ => "asked for a new assignment",
        };
        var words = change.Reason is null ? "." : $", and said: \"{change.Reason}\"";
        return $"{before} {Consumer(change.ClientId, change.Host)}{after} {did} {Time(change.AgeSeconds)} ago{words}";
    }

    /// <summary>Members that start one after the other are no trouble, and members that stop together are one.</summary>
    private static List<MemberChange> TroublesIn(IReadOnlyList<MemberChange> changes)
    {
        List<MemberChange> troubles = [];
        var (hasJoined, movedSeconds) = (true, double.MaxValue);
        foreach (var change in changes.Where(change => change.AgeSeconds <= WindowSeconds))
        {
            if (change.Kind == MemberChangeKind.Rejoined)
            {
                if (movedSeconds - change.AgeSeconds > FollowUpSeconds)
                {
                    troubles.Add(change);
                }

                continue;
            }

            if (IsDeparture(change) && hasJoined)
            {
                troubles.Add(change);
            }

            (hasJoined, movedSeconds) = (!IsDeparture(change), change.AgeSeconds);
        }

        return troubles;
    }
}
