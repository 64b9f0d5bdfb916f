using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>Collects what this node knows of one group's reading, for a diagnosis. Safe to call from any thread.</summary>
internal sealed class GroupReadings(
    PartitionSet partitions,
    PartitionOwners owners,
    Arrivals arrivals,
    GroupLags lags,
    TimeProvider time
)
{
    private static readonly TimeSpan Recent = TimeSpan.FromMinutes(5);

    /// <param name="lag">The group's lag, as the same <see cref="GroupLags"/> has just measured it.</param>
    public GroupReading Of(
        string group,
        IEnumerable<string> topics,
        IReadOnlyList<PartitionLag> lag,
        ClusterImage image
    )
    {
        var measured = lag.DistinctBy(l => l.Partition.Id).ToDictionary(l => l.Partition.Id);
        List<PartitionReading> led = [];
        List<FetchReading> fetches = [];
        foreach (var topic in topics.Select(name => image.TopicOrNull(name)).OfType<TopicImage>())
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                if (partitions.Find(new TopicIdPartition(topic.Id, index)) is not { } partition)
                {
                    continue;
                }

                var trail = owners.Trails.Find(group, partition.Id);
                if (partition.View.IsLeader)
                {
                    led.Add(
                        ReadingOf(group, partition, measured.TryGetValue(partition.Id, out var l) ? l : null, trail)
                    );
                }

                if (trail is { Client: not null })
                {
                    fetches.Add(FetchesOf(partition, trail, image));
                }
            }
        }

        return new GroupReading(led, fetches);
    }

    private PartitionReading ReadingOf(string group, Partition partition, PartitionLag? lag, FetchTrail? trail)
    {
        var (id, view) = (partition.Id, partition.View);
        var place = lag is null
            ? view.HighWatermark
            : new Offset(lag.Value.Committed ?? owners.Starts.Of(group, id)?.Value ?? 0);
        var (pace, recent) = (lags.PaceOf(group, id), arrivals.Within(id, Recent));
        var isOpen = view.LastStableOffset < view.HighWatermark;
        var isDoubted = trail?.DoubtedAt is { } doubted && (trail.Client is null || doubted > trail.FetchedAt);
        return new PartitionReading(
            partition.Topic,
            id.Partition,
            view.LogStartOffset.Value,
            view.HighWatermark.Value,
            partition.FirstNotSkipped(Offset.Max(place, view.LogStartOffset)).Value,
            lag?.Records ?? 0,
            lag?.ArrivalSeconds ?? 0
        )
        {
            LastRecord = partition.LastNotSkipped(view.HighWatermark),
            CommittedWaitSeconds =
                lag?.Committed is { } committed && place > view.LogStartOffset && place <= view.HighWatermark
                    ? arrivals.AgeOf(id, new Offset(committed - 1))
                    : null,
            StandingSeconds = pace?.StandingSeconds,
            Rates = pace?.Rates,
            RecentRecords = recent.Records,
            RecentSeconds = recent.Seconds,
            OpenOffset = isOpen ? view.LastStableOffset.Value : null,
            OpenSeconds = isOpen ? arrivals.AgeOf(id, view.LastStableOffset) ?? 0 : 0,
            HeadroomSeconds = lag?.HeadroomSeconds,
            IsFenced = partition.Log.FenceReason is not null,
            SeesFetches = !isDoubted && owners.SeesFetchesOf(group, partition.Topic, id.Partition),
        };
    }

    private FetchReading FetchesOf(Partition partition, FetchTrail trail, ClusterImage image)
    {
        var client = trail.Client!;
        return new FetchReading(
            partition.Topic,
            partition.Id.Partition,
            Math.Max(0, AgeOf(trail.FetchedAt) - (client.IsGone ? 0 : client.MaxWaitMs / 1000.0)),
            trail.Position,
            client.ReadsCommitted
        )
        {
            ResumedOffset = trail.Resumed.Offset,
            ResumedSeconds = AgeOf(trail.Resumed.At),
            Repeated =
                trail.Deliveries == 0
                    ? null
                    : new RepeatedRecord(
                        trail.RepeatedOffset,
                        trail.Deliveries,
                        AgeOf(trail.FirstDeliveredAt),
                        AgeOf(trail.LastRepeatedAt)
                    ),
            Quota = client.Pause is { } pause ? HoldOf(pause, image) : null,
        };
    }

    /// <returns>Null if the quota has been removed since.</returns>
    private QuotaHold? HoldOf(QuotaPause pause, ClusterImage image) =>
        QuotaLookup.FindEntity(image.Quotas, pause.Kind, pause.User, pause.ClientId) is var (entity, limit)
            ? new QuotaHold(
                QuotaLookup.KeyOf(pause.Kind),
                limit,
                entity.User,
                entity.ClientId,
                pause.PauseMs / 1000.0,
                Math.Max(0, AgeOf(pause.BeganAt) - (pause.PauseMs / 1000.0))
            )
            : null;

    private double AgeOf(long timestamp) => time.GetElapsedTime(timestamp).TotalSeconds;
}
