using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>
/// Keeps the seats of one share group's members up to date: decides when the <see cref="ShareAssignor"/> runs, and on
/// whom it counts. Nothing here is stored. Touched by the shard's owner only.
/// </summary>
public sealed class ShareSeats(ShareGroup group)
{
    /// <summary>A plan of this age is made again, because leaders and connections change without notice.</summary>
    private const int PlanMs = 200;

    /// <summary>With several leaders, members send so many heartbeats in the group's interval. Only those can move them.</summary>
    private const int BeatsPerInterval = 5;

    /// <summary>A member is absent when it has been silent for so much longer than the group's interval.</summary>
    private const int OverdueMs = 3000;

    /// <summary>For so many locks after a change of members, records that have failed often may have caused it.</summary>
    private const int WaryLocks = 2;

    private readonly ShareBacklogs _backlogs = new(group);
    private long _plansAtMs = long.MinValue,
        _surveysAtMs = long.MinValue,
        _settledAtMs = long.MinValue,
        _changedMs = long.MinValue;
    private bool _needsSurveys;

    /// <summary>The time between heartbeats under the last plan.</summary>
    public int IntervalMs { get; private set; }

    /// <summary>The partitions of a member now. Topics of which it has none are left out.</summary>
    public List<(string Name, Guid Id, List<int> Partitions)> AssignmentOf(ShareMember member, ShardContext context)
    {
        if (context.NowMs >= _plansAtMs)
        {
            Plan(context);
        }

        return
        [
            .. from name in member.Metadata.SubscribedTopicNames
            let id = context.Topics.IdOf(name)
            let read = context.Topics.LeadersOf(name).Index().Where(leader => member.Seat.Reads(leader.Item))
            let partitions = read.Select(leader => leader.Index).ToList()
            where id is not null && partitions.Count > 0
            select (name, id.Value, partitions),
        ];
    }

    public void NoteOutdated() => _plansAtMs = long.MinValue;

    public void NoteJoin(long nowMs)
    {
        if (group.Members.Values.Count(member => !IsAbsent(member, nowMs)) == 1)
        {
            _backlogs.Forget();
            _surveysAtMs = long.MinValue;
            _settledAtMs = long.MinValue;
        }

        Unsettle(nowMs);
    }

    /// <summary>Takes in that members have left, or have expired.</summary>
    public void NoteLoss(long nowMs)
    {
        Unsettle(nowMs);
        if (group.IsEmpty)
        {
            _backlogs.Forget();
            _needsSurveys = false;
        }
    }

    /// <returns>The partitions whose leaders are to be asked for their logs' bounds; null if no survey is due.</returns>
    public List<TopicIdPartition>? TakeSurvey(ShardContext context)
    {
        if (!_needsSurveys || context.NowMs < _surveysAtMs)
        {
            return null;
        }

        // A heartbeat that comes a little early must not miss its survey.
        _surveysAtMs = context.NowMs + (IntervalMs * 3 / 4);
        return [.. _backlogs.Partitions(context.Topics).Select(partition => partition.Id)];
    }

    public void NoteBounds(IReadOnlyDictionary<TopicIdPartition, SurveyedLog> bounds, ShardContext context)
    {
        _backlogs.Note(bounds, context);
        NoteOutdated();
    }

    private bool IsAbsent(ShareMember member, long nowMs) =>
        member.Connection.IsCancellationRequested
        || nowMs - member.SeenMs > group.Options.HeartbeatIntervalMs.Value + OverdueMs;

    /// <summary>
    /// After a change of members, others may be about to start, and a record may have crashed one. A group has a
    /// settled interval after each unsettled one, so that steady changes keep no leader from its members.
    /// </summary>
    private void Unsettle(long nowMs)
    {
        var intervalMs = group.Options.HeartbeatIntervalMs.Value;
        _changedMs = nowMs;
        if (nowMs >= _settledAtMs + intervalMs)
        {
            _settledAtMs = nowMs + intervalMs;
        }
    }

    private void Plan(ShardContext context)
    {
        var present = FindPresent(context.NowMs);
        var loads = _backlogs.Loads(context.Topics);
        var hasSeveralLeaders = loads.Keys.DistinctBy(source => source.Leader).Count() > 1;
        if (hasSeveralLeaders && context.NowMs < _changedMs + ((long)WaryLocks * group.Options.LockDurationMs.Value))
        {
            _backlogs.MarkSuspects(loads, _changedMs, context);
        }

        var isSettling = context.NowMs < _settledAtMs;
        var seats = ShareAssignor.Assign(present.Select(Seated), loads, isSettling);
        foreach (var (member, seat) in present.Zip(seats))
        {
            member.Seat = seat;
        }

        _needsSurveys = hasSeveralLeaders && (isSettling || present.Count > 1);
        if (!_needsSurveys)
        {
            _backlogs.Forget();
        }

        var intervalMs = group.Options.HeartbeatIntervalMs.Value;
        var wantedMs =
            seats.Exists(seat => seat.IsNarrowed) ? PlanMs
            : hasSeveralLeaders ? Math.Max(PlanMs, intervalMs / BeatsPerInterval)
            : intervalMs;
        IntervalMs = Math.Min(intervalMs, wantedMs);
        _plansAtMs = context.NowMs + Math.Min(PlanMs, IntervalMs);
    }

    /// <summary>An absent member keeps its seat, in case it still fetches. But others get its partitions too.</summary>
    private List<ShareMember> FindPresent(long nowMs)
    {
        foreach (var member in group.Members.Values)
        {
            var isAbsent = IsAbsent(member, nowMs);
            if (isAbsent && !member.IsAbsent)
            {
                Unsettle(nowMs);
            }

            member.IsAbsent = isAbsent;
        }

        return
        [
            .. group.Members.Values.Where(m => !m.IsAbsent).OrderBy(m => m.Record.MemberId, StringComparer.Ordinal),
        ];
    }

    // Clients choose their ids at random.
    private static SeatedMember Seated(ShareMember member) =>
        new(member.Metadata.SubscribedTopicNames, member.Seat, (uint)member.Record.MemberId.Sum(letter => letter));
}
