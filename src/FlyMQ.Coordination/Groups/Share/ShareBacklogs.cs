using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>A leader's answer to a survey, for one partition.</summary>
/// <param name="Held">The records that the group's members have locked.</param>
public readonly record struct SurveyedLog(long Start, long HighWatermark, int Held);

/// <summary>
/// The work that one share group has at each leader. The shard knows what is finished, and surveys tell it the rest.
/// Touched by the shard's owner only.
/// </summary>
internal sealed class ShareBacklogs(ShareGroup group)
{
    /// <summary>Before the first survey any leader may have work.</summary>
    private static readonly LeaderLoad Unknown = new(Waiting: 1, Backlog: 0);

    private Dictionary<(string Topic, int Leader), Sample>? _samples;
    private long _surveyedMs;

    /// <summary>The partitions of the topics that members have subscribed to.</summary>
    public IEnumerable<(string Topic, int Leader, TopicIdPartition Id)> Partitions(ITopicLookup topics) =>
        from name in @group.SubscribedNames.Distinct(StringComparer.Ordinal)
        let id = topics.IdOf(name)
        where id is not null
        from partition in topics.LeadersOf(name).Index()
        select (name, partition.Item, new TopicIdPartition(id.Value, partition.Index));

    public Dictionary<(string Topic, int Leader), LeaderLoad> Loads(ITopicLookup topics) =>
        Partitions(topics)
            .Select(partition => (partition.Topic, partition.Leader))
            .Distinct()
            .ToDictionary(key => key, key => _samples?.GetValueOrDefault(key).Load ?? Unknown);

    /// <summary>Marks the leaders with a waiting record that has used more than half its deliveries.</summary>
    /// <param name="changedMs">The last change of members. Records that were held before it may be waiting now.</param>
    public void MarkSuspects(
        Dictionary<(string Topic, int Leader), LeaderLoad> loads,
        long changedMs,
        ShardContext context
    )
    {
        var half = (group.Options.DeliveryLimit.Value - 1) / 2;
        foreach (var (topic, leader, id) in Partitions(context.Topics))
        {
            var runs = group.Positions.Partitions.GetValueOrDefault(id)?.Pages.SelectMany(page => page.Runs) ?? [];
            if (
                loads.TryGetValue((topic, leader), out var load)
                && (load.Waiting > 0 || _surveyedMs <= changedMs)
                && runs.Any(run => run.Death == 0 && run.Deliveries > half && run.DueMs <= context.UnixMs)
            )
            {
                loads[(topic, leader)] = load with { HasSuspects = true };
            }
        }
    }

    /// <param name="bounds">A leader that has not answered counts as one without work, because members could not help it.</param>
    public void Note(IReadOnlyDictionary<TopicIdPartition, SurveyedLog> bounds, ShardContext context)
    {
        Dictionary<(string Topic, int Leader), (long Lag, long Held, long End)> sums = [];
        foreach (var (topic, leader, id) in Partitions(context.Topics))
        {
            if (bounds.TryGetValue(id, out var log))
            {
                var progress = group.Positions.Partitions.GetValueOrDefault(id)?.ProgressAt(context.UnixMs);
                var lag = progress is { } known
                    ? Math.Max(0, known.LagIn(log.Start, log.HighWatermark) - known.Delayed)
                    : log.HighWatermark - log.Start;
                var sum = sums.GetValueOrDefault((topic, leader));
                sums[(topic, leader)] = (sum.Lag + lag, sum.Held + log.Held, sum.End + log.HighWatermark);
            }
        }

        _surveyedMs = context.NowMs;
        _samples = sums.ToDictionary(
            sum => sum.Key,
            sum => After(_samples?.GetValueOrDefault(sum.Key) ?? default, sum.Value, context.NowMs)
        );
    }

    public void Forget() => _samples = null;

    private Sample After(Sample before, (long Lag, long Held, long End) now, long nowMs)
    {
        var (waiting, finished) = (Math.Max(0, now.Lag - now.Held), now.End - now.Lag);
        var backlog = Math.Clamp(before.Lag - Math.Max(0, finished - before.Finished) - now.Held, 0, waiting);
        var movedMs = backlog == 0 || finished != before.Finished ? nowMs : before.MovedMs;
        var isStalled = nowMs - movedMs >= group.Options.LockDurationMs.Value;
        return new Sample(new LeaderLoad(waiting, backlog, now.Held, isStalled), now.Lag, finished, movedMs);
    }

    /// <param name="Lag">The unfinished records that are due.</param>
    /// <param name="Finished">The offsets that are no lag. Only its change has a meaning.</param>
    /// <param name="MovedMs">When there last was progress, or no backlog.</param>
    private readonly record struct Sample(LeaderLoad Load, long Lag, long Finished, long MovedMs);
}
