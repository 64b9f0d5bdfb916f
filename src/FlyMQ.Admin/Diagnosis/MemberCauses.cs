using FlyMQ.Admin.Contracts;
using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata.Quotas;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>The causes that lie with the members: there are none, or one is held back or has stopped. Pure.</summary>
internal static class MemberCauses
{
    /// <summary>Even young records count, because nobody will read them.</summary>
    public static IEnumerable<Cause> NoMembers(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        List<PartitionFacts> unread = [.. facts.Partitions.Where(p => p.Log.Records > 0)];
        if (facts.Members.Count > 0 || facts.HasLoneConsumers || unread.Count == 0)
        {
            yield break;
        }

        // A consumer that keeps restarting is between two starts.
        var last = facts.Activity.Changes.LastOrDefault(RebalanceCauses.IsDeparture);
        if (last?.AgeSeconds < Patience.ShortestSeconds && RebalanceCauses.Storm(facts).Any())
        {
            yield break;
        }

        List<string> evidence = [Waiting(unread)];
        if (last is not null)
        {
            evidence.Add(RebalanceCauses.SentenceOf(last, "The last member,", ","));
        }

        if (facts.Partitions.Min(p => p.Committed?.AgeSeconds) is { } seconds)
        {
            evidence.Add($"The last commit was {Time(seconds)} ago.");
        }

        if (facts.Activity.ExpirySeconds is { } expiry)
        {
            evidence.Add($"The group's offsets begin to expire in {Time(expiry)}.");
        }

        yield return new Cause(
            new Finding(
                "no_members",
                "The group has no members, so nobody reads its records.",
                evidence,
                "Start its consumers. If they run, look at their logs: they do not reach the cluster, or use another "
                    + "group.id. If nobody needs the group any more, delete it."
            ),
            late
        );
    }

    public static IEnumerable<Cause> Quota(GroupFacts facts, IReadOnlyList<PartitionFacts> late) =>
        from p in late
        where p is { Reader: not null, Fetches.Quota.EndedSeconds: < Patience.ShortestSeconds }
        group p by (p.Fetches!.Quota!.Key, p.Fetches.Quota.User, p.Fetches.Quota.ClientId) into held
        select new Cause(QuotaOf(facts, [.. held]), [.. held]);

    public static IEnumerable<Cause> Unassigned(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        var read = facts.Partitions.Where(p => p.Reader is not null).Select(p => p.Log.Topic).ToHashSet();
        var left = late.Where(p =>
            p.Reader is null && facts.Members.Count > 0 && StalledSeconds(facts, p) >= Patience.ShortestSeconds
        );
        foreach (var topic in left.GroupBy(p => p.Log.Topic))
        {
            List<string> numbers = [.. topic.Select(p => p.Log.Partition).Order().Select(n => $"{n}")];
            var (summary, step) = read.Contains(topic.Key)
                ? (
                    $"No member has been given partition{(numbers.Count > 1 ? "s" : "")} {List(numbers)} of {topic.Key}.",
                    "Clients notice new partitions within metadata.max.age.ms, 5 minutes by default. Restart a member to assign them now."
                )
                : (
                    $"No member reads the topic {topic.Key}, in which the group has offsets.",
                    "Subscribe to it again. If the group does not need it any more, remove its offsets with kafka-consumer-groups --delete-offsets."
                );
            yield return new Cause(new Finding("unassigned", summary, [Waiting([.. topic])], step), [.. topic]);
        }
    }

    /// <summary>A member moves none of its offsets, or leaves out a partition while it keeps up in another.</summary>
    public static IEnumerable<Cause> Stalled(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        var assigned = facts.Partitions.ToLookup(p => p.Reader);
        foreach (var waiting in late.Where(p => p.Reader is not null).GroupBy(p => p.Reader!))
        {
            var (member, commits) = (waiting.Key, waiting.Key.Activity.Commits);
            var fetches = assigned[member].Select(p => p.Fetches).OfType<FetchReading>().MinBy(f => f.IdleSeconds);
            var isSilent = waiting.All(IsNotFetched);
            // A silent member need not be given the time for its first commit.
            var patience = isSilent && commits is null ? Patience.ShortestSeconds : Patience.For(commits);
            List<PartitionFacts> stalled = [.. waiting.Where(p => StalledSeconds(facts, p) >= patience)];
            var isMoving = assigned[member]
                .Any(p =>
                    p.Log.CommittedWaitSeconds < patience
                    || (p.Log.WaitSeconds >= patience && p.StandingSeconds < patience)
                );
            if (stalled.Count > 0 && !isMoving)
            {
                var seconds = stalled.Min(p => StalledSeconds(facts, p));
                var finding =
                    isSilent && !(fetches?.IdleSeconds < Patience.SilentSeconds)
                        ? NotFetching(member, stalled, fetches, seconds)
                    : isSilent ? LeavesOut(member, stalled)
                    : NotCommitting(member, stalled, seconds);
                yield return new Cause(finding, [.. waiting]);
            }
            else if (stalled.FindAll(IsNotFetched) is [_, ..] left && KeptUp(assigned[member], left[0]) is not null)
            {
                yield return new Cause(LeavesOut(member, left), left);
            }
        }
    }

    /// <summary>
    /// A partition in which a member has committed records far younger than those of a standing one. There is none while
    /// the member works off a lag, because a busy member may read one partition after the other.
    /// </summary>
    public static PartitionFacts? KeptUp(IEnumerable<PartitionFacts> assigned, PartitionFacts standing) =>
        assigned.Any(p => p.IsBehind && p.StandingSeconds < Patience.ShortestSeconds)
            ? null
            : assigned.FirstOrDefault(p =>
                p.Log.CommittedWaitSeconds
                < Math.Min(Patience.ShortestSeconds, standing.Log.WaitSeconds - Patience.ShortestSeconds)
            );

    /// <summary>How long an offset has stood although the present member could have moved it.</summary>
    public static double StalledSeconds(GroupFacts facts, PartitionFacts p)
    {
        var stable = facts.Activity.State == GroupState.Stable ? facts.Activity.StateSeconds : 0;
        // The records may have just been let through, after a transaction or a quota.
        var delivered =
            p.Fetches is { } fetches && fetches.ResumedOffset <= p.Log.Next && fetches.Position > p.Log.Next
                ? fetches.ResumedSeconds
                : double.MaxValue;
        return Math.Min(
            Math.Min(p.StandingSeconds, delivered),
            Math.Min(stable, p.Reader?.Activity.AgeSeconds ?? stable)
        );
    }

    private static bool IsNotFetched(PartitionFacts p) =>
        p.Log.SeesFetches && !(p.Fetches?.IdleSeconds < Patience.SilentSeconds);

    private static Finding NotFetching(
        MemberFacts member,
        List<PartitionFacts> stalled,
        FetchReading? last,
        double seconds
    ) =>
        new(
            "not_fetching",
            $"The member {member.Name} stays in the group, but does not fetch.",
            [
                last is null || last.IdleSeconds > member.Activity.AgeSeconds
                    ? "The partitions' leaders have not served a fetch of it."
                    : $"Its last fetch was {Time(last.IdleSeconds)} ago.",
                $"Its offsets have not moved for {Time(seconds)}.",
                Waiting(stalled),
            ],
            "Look at its threads and its log. It hangs in its own code, has paused its partitions, cannot reach their "
                + "leaders, or may not read the topic. A restart hands its partitions on."
        )
        {
            Record = stalled[0].NextRecord,
        };

    private static Finding LeavesOut(MemberFacts member, List<PartitionFacts> left) =>
        new(
            "not_fetching",
            $"The member {member.Name} fetches other partitions, but not {List(left.ConvertAll(p => p.Name))}.",
            [Waiting(left)],
            "Look at its log. It has paused that partition, cannot reach its leader, or may not read the topic."
        )
        {
            Record = left[0].NextRecord,
        };

    private static Finding NotCommitting(MemberFacts member, List<PartitionFacts> stalled, double seconds)
    {
        var seen = stalled.Find(p => p.Log.SeesFetches && p.Fetches?.Position > p.Log.Next);
        List<string> evidence = [$"Its offsets have not moved for {Time(seconds)}.", Waiting(stalled)];
        if (seen is not null)
        {
            var committed = seen.Committed is { } offset
                ? $"has committed only {offset.Offset}"
                : "has committed nothing";
            evidence.Insert(
                0,
                $"In {seen.Name} it has fetched up to offset {seen.Fetches!.Position}, and {committed}."
            );
        }
        else if (!stalled.Exists(p => p.Log.SeesFetches))
        {
            evidence.Add("Its fetches cannot be told from those of other clients. A client.id of its own helps.");
        }

        return new Finding(
            "not_committing",
            seen is null
                ? $"The member {member.Name} does not commit."
                : $"The member {member.Name} fetches records, but does not commit them.",
            evidence,
            "Check that it commits or has enable.auto.commit, and look in its log for failed commits. If it hangs on a "
                + "record while its library fetches ahead, that is the first uncommitted record or one soon after."
        )
        {
            Record = (seen ?? stalled[0]).NextRecord,
        };
    }

    private static Finding QuotaOf(GroupFacts facts, List<PartitionFacts> held)
    {
        var quota = held[0].Fetches!.Quota!;
        List<string> members = [.. held.Select(p => p.Reader!).Distinct().Select(member => member.Name)];
        List<string> evidence = [$"The last pause that it gave was {Time(quota.PauseSeconds)} long.", Waiting(held)];
        var who = members is [var only] ? $"the member {only}" : $"{members.Count} members";
        var finding = new Finding(
            "quota",
            $"The quota {quota.Key} slows {who} down.",
            evidence,
            "Raise the quota or remove it."
        );
        if (!facts.ShowsQuotas)
        {
            return finding;
        }

        (string Type, string? Name)[] parts = [("user", quota.User), ("client-id", quota.ClientId)];
        List<(string Type, string? Name)> entity = [.. parts.Where(part => part.Name is not null)];
        var isDefault = (string? name) => name == QuotaEntity.Default;
        var whose = entity.Select(part => isDefault(part.Name) ? $"each {part.Type}" : $"the {part.Type} {part.Name}");
        var unit = quota.Key == QuotaKeys.ConsumerByteRate ? " bytes a second" : "% of a thread";
        evidence.Insert(0, $"It allows {Number(quota.Limit)}{unit} for {string.Join(" with ", whose)}.");
        var options = entity.SelectMany(part =>
            (string[])["--for", isDefault(part.Name) ? part.Type : $"{part.Type}={part.Name}"]
        );
        var doubled = $"{quota.Key}={long.CreateSaturating(Math.Ceiling(2 * quota.Limit))}";
        return finding with { Commands = [.. Command(["quotas", "set"], null, [.. options, doubled])] };
    }
}
