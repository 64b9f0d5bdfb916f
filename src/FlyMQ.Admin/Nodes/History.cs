using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker;
using FlyMQ.Broker.Consumption;
using FlyMQ.Http;

namespace FlyMQ.Admin.Nodes;

/// <summary>
/// This node's traffic and lag of the last hour, in memory. One loop takes the samples, at the same clock times on all
/// nodes. Safe to read from any thread.
/// </summary>
public sealed class History : IAsyncDisposable
{
    public const int StepSeconds = 5;

    /// <summary>A sample has the groups that are furthest behind, and those whose history was asked for last.</summary>
    private const int FurthestGroups = 50,
        WatchedGroups = 20;

    /// <summary>The same for the topics with the most bytes.</summary>
    private const int BusiestTopics = 50;

    /// <summary>With more offsets than this, lag is sampled less often, so that the work per second stays the same.</summary>
    private const int OffsetsPerStep = 2000;

    private const int Steps = 3600 / StepSeconds;

    private readonly AdminBackend _backend;
    private readonly TimeProvider _time;
    private readonly AdminEvents _events;
    private readonly Lock _gate = new();
    private readonly Queue<TrafficSample> _traffic = [];
    private readonly Queue<LagSample> _lags = [];
    private readonly Queue<(DateTimeOffset Time, Leadership Leaders)> _leaders = [];
    private readonly Queue<TopicsSample> _topics = [];
    private readonly List<string> _watched = [];
    private readonly List<Guid> _watchedTopics = [];
    private readonly Job _job;
    private volatile Dictionary<Guid, float>? _rates;

    public History(AdminBackend backend, AdminEvents events)
    {
        (_backend, _time, _events) = (backend, backend.Node.Time, events);
        var meter = new TrafficMeter(backend.Broker.Partitions, _time);
        _job = backend.Node.Jobs.New("history of the last hour");
        _job.Start(stopping => SampleAsync(meter, stopping));
    }

    public IReadOnlyList<TrafficSample> Traffic()
    {
        lock (_gate)
        {
            return [.. _traffic];
        }
    }

    /// <summary>The records that were produced to a topic in a second of the last step; null before the first.</summary>
    public double? RateOf(Guid topicId) => _rates is { } rates ? Math.Round(rates.GetValueOrDefault(topicId), 2) : null;

    /// <summary>Samples in which the topic had no place are left out. It has a place in the next ones.</summary>
    public IReadOnlyList<TrafficSample> TrafficOf(Guid topicId)
    {
        lock (_gate)
        {
            Watch(_watchedTopics, topicId);
            return
            [
                .. from sample in _topics
                let rates = Array.Find(sample.Topics, t => t.Id == topicId)
                where rates.Id == topicId || sample.HasAllWithTraffic
                select new TrafficSample(
                    sample.Time,
                    rates.RecordsIn,
                    rates.RecordsOut,
                    rates.BytesIn,
                    rates.BytesOut,
                    [],
                    []
                ),
            ];
        }
    }

    /// <summary>Says whether a sum of samples has all its parts. It is false for a time before this node's start.</summary>
    /// <param name="topics">Their offline partitions count as missing parts.</param>
    public MergedHistory.IsWhole CoverageOf(IReadOnlyList<string> topics)
    {
        Dictionary<DateTimeOffset, Leadership> leaders;
        lock (_gate)
        {
            leaders = _leaders.DistinctBy(l => l.Time).ToDictionary();
        }

        // Another node may have reached a step before this one.
        var newest = leaders.Keys.DefaultIfEmpty(DateTimeOffset.MaxValue).Max();
        return (time, nodes) =>
            leaders.GetValueOrDefault(time > newest ? newest : time)?.IsCoveredBy(nodes, topics) == true;
    }

    /// <summary>Samples in which the group had no place are left out. It has a place in the next ones.</summary>
    public IReadOnlyList<LagPoint> LagOf(string id)
    {
        lock (_gate)
        {
            Watch(_watched, id);
            return
            [
                .. from sample in _lags
                let lag = Array.Find(sample.Groups, g => g.Id == id)
                where lag.Id is not null || sample.HasAllThatLag
                select new LagPoint(
                    sample.Time,
                    lag.Records,
                    float.IsNaN(lag.Seconds) ? null : Math.Round(lag.Seconds, 1)
                ),
            ];
        }
    }

    public ValueTask DisposeAsync() => _job.DisposeAsync();

    private async Task SampleAsync(TrafficMeter meter, CancellationToken stopping)
    {
        const int stepMs = StepSeconds * 1000;
        (long Version, Leadership Leaders)? known = null;
        for (var skipped = 0; !stopping.IsCancellationRequested; )
        {
            try
            {
                // A timer may end a little early, and the same step must not be sampled twice.
                var now = _time.GetUtcNow();
                var step = DateTimeOffset.FromUnixTimeMilliseconds(
                    (((now.ToUnixTimeMilliseconds() + 100) / stepMs) + 1) * stepMs
                );
                await _job.PauseAsync(step - now);
                var image = _backend.Node.Metadata.Image;
                known = known?.Version == image.Version ? known : (image.Version, Leadership.Of(image));
                Keep(_leaders, (Time: step, known.Value.Leaders), static s => s.Time, step);
                var (all, topics) = meter.Sample(step);
                Keep(_traffic, all, static s => s.Time, step);
                KeepTopics(topics, step);
                if (--skipped < 0 && !_backend.Node.Guard.IsLow)
                {
                    skipped = await SampleLagAsync(step, stopping) / OffsetsPerStep;
                }
            }
            catch (Exception error) when (!(error is OperationCanceledException && stopping.IsCancellationRequested))
            {
                _events.NotSampled(error);
            }
        }
    }

    private static void Watch<T>(List<T> watched, T id)
    {
        watched.Remove(id);
        watched.Add(id);
        watched.RemoveRange(0, Math.Max(0, watched.Count - WatchedGroups));
    }

    private void KeepTopics(List<TopicRates> topics, DateTimeOffset step)
    {
        var byId = topics.DistinctBy(t => t.Id).ToDictionary(t => t.Id);
        _rates = byId.ToDictionary(t => t.Key, t => t.Value.RecordsIn);
        List<Guid> watched;
        lock (_gate)
        {
            watched = [.. _watchedTopics];
        }

        var hasAll = topics.Count <= BusiestTopics;
        TopicRates[] kept =
        [
            .. topics
                .OrderByDescending(t => t.BytesIn + t.BytesOut)
                .Take(BusiestTopics)
                .Union(hasAll ? [] : watched.Select(id => byId.GetValueOrDefault(id) with { Id = id })),
        ];
        Keep(_topics, new TopicsSample(step, kept, hasAll), static s => s.Time, step);
    }

    /// <returns>The number of offsets that were looked at.</returns>
    private async Task<int> SampleLagAsync(DateTimeOffset step, CancellationToken stopping)
    {
        var (own, snapshot) = await _backend.GroupsAsync(stopping);
        HashSet<string> watched;
        lock (_gate)
        {
            watched = [.. _watched];
        }

        var all = snapshot.Groups.Select(SampleOf).OrderByDescending(g => g.Records).ToList();
        GroupSample[] kept = [.. all.Where((g, i) => (i < FurthestGroups && g.Records > 0) || watched.Contains(g.Id))];
        var hasAll = all.Count <= FurthestGroups || all[FurthestGroups].Records == 0;
        Keep(_lags, new LagSample(step, kept, hasAll), static s => s.Time, step);
        return Math.Max(own.Sum(g => g.Committed.Count), snapshot.Groups.Sum(g => 1 + g.Partitions.Count));
    }

    private static GroupSample SampleOf(GroupLag group)
    {
        var lag = Lags.Sum(group.Partitions.Select(Lags.Of));
        return new GroupSample(group.Group, lag.Records, (float)(lag.Seconds ?? double.NaN));
    }

    private void Keep<T>(Queue<T> samples, T sample, Func<T, DateTimeOffset> timeOf, DateTimeOffset now)
    {
        lock (_gate)
        {
            // The count matters when the clock was set back.
            while (
                samples.TryPeek(out var oldest)
                && (samples.Count >= Steps || now - timeOf(oldest) >= TimeSpan.FromHours(1))
            )
            {
                samples.Dequeue();
            }

            samples.Enqueue(sample);
        }
    }

    private sealed record TopicsSample(DateTimeOffset Time, TopicRates[] Topics, bool HasAllWithTraffic);

    private sealed record LagSample(DateTimeOffset Time, GroupSample[] Groups, bool HasAllThatLag);

    private readonly record struct GroupSample(string Id, long Records, float Seconds);
}
