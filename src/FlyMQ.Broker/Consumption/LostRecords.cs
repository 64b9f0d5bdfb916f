using FlyMQ.Base.Jobs;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// Counts the records that are deleted before groups have read them. A task looks at all groups as soon as a partition has lost records: a consumer that finds its next record gone soon commits
/// a later one, and then nothing would show the loss.
/// </summary>
public sealed class LostRecords : IAsyncDisposable
{
    /// <summary>The task rests this many times as long as it took to look, because a client may delete records all the time.</summary>
    private const int RestFactor = 10;

    private readonly PartitionSet _partitions;
    private readonly GroupMetrics _metrics;
    private readonly Func<CancellationToken, ValueTask<IReadOnlyList<GroupFigures>>> _groups;
    private readonly Func<ClusterImage> _image;
    private readonly TimeProvider _time;
    private readonly LagEvents _events;
    private readonly Job _job;

    /// <param name="partitions">Those that groups read.</param>
    /// <param name="metrics">Counts what is lost, and knows where members began to fetch.</param>
    /// <param name="groups">Returns all groups, in numbers.</param>
    /// <param name="image">Says which topics there are.</param>
    /// <param name="jobs">Makes the job that counts.</param>
    /// <param name="events">Log lines.</param>
    public LostRecords(
        PartitionSet partitions, GroupMetrics metrics, Func<CancellationToken, ValueTask<IReadOnlyList<GroupFigures>>> groups, Func<ClusterImage> image, JobBoard jobs, LagEvents events)
    {
        (_partitions, _metrics, _groups, _image, _time, _events) = (partitions, metrics, groups, image, jobs.Time, events);
        _job = jobs.New("count of lost records");
        _job.Start(RunAsync);
    }

    /// <summary>Tells of each group after a deletion of records.</summary>
    public event Action<GroupFigures>? Looked;

    public ValueTask DisposeAsync() => _job.DisposeAsync();

    private async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            var deleted = await _partitions.Deleted.TakeAsync(stopping).ConfigureAwait(false);
            if (!deleted.Keys.Any(static partition => partition.IsMeasuredHere))
            {
                continue;
            }

            var began = _time.GetTimestamp();
            await TryCountAsync(deleted).ConfigureAwait(false);
            await _job.PauseAsync(_time.GetElapsedTime(began) * RestFactor).ConfigureAwait(false);
        }
    }

    private async Task TryCountAsync(IReadOnlyDictionary<Partition, (Offset From, Offset To)> deleted)
    {
        try
        {
            var groups = await _groups(_job.Stopping).ConfigureAwait(false);
            var places = new GroupPlaces(_partitions, _metrics.Owners.Starts, _image());
            foreach (var group in groups)
            {
                Looked?.Invoke(group);
                foreach (var place in places.Of(group))
                {
                    if (deleted.TryGetValue(place.Partition, out var gone) && Offset.Max(new Offset(place.Offset), gone.From) is var from
                        && gone.To - from - place.Partition.SkippedBetween(from, gone.To) is > 0 and var lost)
                    {
                        _metrics.Lost(group.GroupId, place.Partition, lost);
                    }
                }
            }
        }
        catch (Exception error) when (error is not OperationCanceledException)
        {
            // One look that fails must not end the counting.
            _events.CannotCountLost(error, deleted.Count);
        }
    }
}
