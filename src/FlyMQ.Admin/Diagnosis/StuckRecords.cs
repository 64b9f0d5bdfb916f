using FlyMQ.Admin.Contracts;
using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>Finds a record that a group never gets past. Pure.</summary>
internal static class StuckRecords
{
    private const int Attempts = 3,
        ShownRecords = 10;

    /// <summary>The group comes back to one record again and again: a member seeks back, or crashes and restarts.</summary>
    public static IEnumerable<Cause> Repeated(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        foreach (var p in late)
        {
            if (p.Fetches?.Repeated is not { } repeated || !IsStuckAt(facts, p, repeated))
            {
                continue;
            }

            var departures = ChangesSince(facts, repeated).Count(RebalanceCauses.IsDeparture);
            var again = $"The group has fetched it {repeated.Deliveries} times in {Time(repeated.FirstSeconds)}";
            yield return CauseOf(
                facts,
                p,
                Math.Max(repeated.Offset, p.Log.Next),
                departures > 1 && !HasStayed(p, repeated)
                    ? $"{again}, and has lost {Count(departures, "member")} meanwhile."
                    : $"{again}, and has not committed it."
            );
        }
    }

    /// <summary>A member has fetched a record and stands there, while it keeps up in another partition.</summary>
    public static IEnumerable<Cause> LeftBehind(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        var assigned = facts.Partitions.ToLookup(p => p.Reader);
        foreach (var p in late.Where(p => p.Reader is not null && p.Fetches?.Position > p.Log.Next))
        {
            if (
                MemberCauses.StalledSeconds(facts, p) >= Patience.For(facts.CommitsIn(p))
                && MemberCauses.KeptUp(assigned[p.Reader], p) is { } other
            )
            {
                var evidence =
                    $"The member {p.Reader!.Name} has fetched it and not committed it, while it keeps up in {other.Name}.";
                yield return CauseOf(facts, p, p.Log.Next, evidence);
            }
        }
    }

    /// <summary>The same was so when the group was stopped, which a skip needs.</summary>
    public static IEnumerable<Cause> LeftBehindBeforeStop(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        if (
            facts.Members.Count > 0
            || facts.HasLoneConsumers
            || facts.Partitions.Min(p => p.Fetches?.IdleSeconds) is not { } stop
        )
        {
            yield break;
        }

        var lateBeforeStop = stop + Patience.ShortestSeconds;
        var keptUp = facts
            .Partitions.Where(p => p.Log.WaitSeconds < lateBeforeStop)
            .MinBy(p => p.Log.CommittedWaitSeconds);
        foreach (var p in late.Where(p => p.Fetches?.Position > p.Log.Next && p.StandingSeconds >= lateBeforeStop))
        {
            if (keptUp?.Log.CommittedWaitSeconds < p.Log.WaitSeconds - Patience.ShortestSeconds)
            {
                var evidence = $"The group had fetched it and not committed it, while it kept up in {keptUp.Name}.";
                yield return CauseOf(facts, p, p.Log.Next, evidence);
            }
        }
    }

    private static bool IsStuckAt(GroupFacts facts, PartitionFacts p, RepeatedRecord repeated)
    {
        // Every rebalance makes a member fetch from the committed offset again. Only a departure may be the record's work.
        var changes = ChangesSince(facts, repeated).ToList();
        var excused = HasStayed(p, repeated)
            ? changes.Count
            : Math.Max(0, changes.Count - (2 * changes.Count(RebalanceCauses.IsDeparture)));
        var period = (repeated.FirstSeconds - repeated.LastSeconds) / (repeated.Deliveries - 1);
        var usualGap = Math.Max(Patience.ShortestSeconds, 3 * period);
        // A skip needs a stopped group. An offset that was set after the last fetch is a new beginning.
        var idle = p.Fetches!.IdleSeconds;
        var wasStuckAtStop = repeated.LastSeconds - idle <= usualGap && p.StandingSeconds >= idle;
        return repeated.Deliveries - excused >= Attempts
            // The coordinator may have forgotten the first rebalances of a long storm.
            && !(HasStayed(p, repeated) && RebalanceCauses.Storm(facts).Any())
            && repeated.Offset >= Math.Max(p.Committed?.Offset ?? 0, p.Log.Start)
            && Math.Min(p.StandingSeconds, repeated.FirstSeconds) >= Patience.ShortestSeconds
            && (repeated.LastSeconds <= usualGap || wasStuckAtStop);
    }

    private static bool HasStayed(PartitionFacts p, RepeatedRecord repeated) =>
        p.Reader?.Activity.AgeSeconds > repeated.FirstSeconds;

    private static IEnumerable<MemberChange> ChangesSince(GroupFacts facts, RepeatedRecord repeated) =>
        facts.Activity.Changes.Where(change => change.AgeSeconds < repeated.FirstSeconds);

    private static Cause CauseOf(GroupFacts facts, PartitionFacts p, long offset, string evidence)
    {
        var (topic, partition) = (p.Log.Topic, p.Log.Partition);
        // Consumers fetch and commit many records at once, so the broker cannot tell which of them fails.
        var last = Math.Max(offset, p.Log.LastRecord ?? p.Log.End - 1);
        var shown = Math.Min(last - offset + 1, ShownRecords);
        var finding = new Finding(
            "stuck_record",
            $"The group does not get past the record at offset {offset} in {p.Name}.",
            [evidence, Waiting([p])],
            last == offset
                ? "Look at the record and at the consumer's log. Mend the consumer, or stop the group and skip the record."
                : "Find the bad record in the consumer's log: it is this one, or a later one of the same batch. Mend the "
                    + "consumer, or stop the group and move it to the offset after that record. This skips the records "
                    + "before it too."
        )
        {
            Commands =
            [
                .. ShowRecord(topic, partition, offset, shown),
                .. Reset(facts.Id, topic, partition, last == offset ? $"{offset + 1}" : "OFFSET"),
            ],
            LastOffset = last,
            Record = new RecordPlace(topic, partition, offset),
        };
        return new Cause(finding, [p]);
    }
}
