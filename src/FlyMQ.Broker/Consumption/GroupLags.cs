using System.Runtime.InteropServices;
using FlyMQ.Broker.Limits;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// The lag of groups, in records and in time. The time is that of the batch which holds the first uncommitted record. The batch is remembered until the group has committed
/// past it, so that asking again costs nothing. Batches in memory are looked up at once. One background task looks up those in files; nobody waits long for it, and
/// until it is done the last answer holds.
/// </summary>
/// <remarks>
/// Records below the high watermark never change, so an answer never becomes wrong. It is kept while the group lags there and the group, the topic's id and the partition
/// exist. The lock is held for work in memory.
/// </remarks>
public sealed class GroupLags : IAsyncDisposable
{
    /// <summary>How long it is waited for files. From the page cache thousands of look-ups are done in that time.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(50);

    private readonly PartitionSet _partitions;
    private readonly FetchStarts _starts;
    private readonly Arrivals _arrivals;
    private readonly GroupCounters? _others;
    private readonly int _max;
    private readonly TimeProvider _time;
    private readonly Func<IPartitionLog, Offset, BatchPlace?> _readFiles;
    private readonly LagEvents _events;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Dictionary<TopicIdPartition, Position>> _positions = new(StringComparer.Ordinal);
    private int _known;
    private long _round;
    private Task _reading = Task.CompletedTask;
    private volatile bool _stopping;

    /// <param name="partitions">The partitions that groups read.</param>
    /// <param name="starts">Where members of groups began to fetch.</param>
    /// <param name="arrivals">When records arrived.</param>
    /// <param name="time">The clock.</param>
    /// <param name="events">Log lines.</param>
    /// <param name="readFiles">Looks into files; by default those of the log.</param>
    /// <param name="others">The shared counters of the groups that are counted together.</param>
    /// <param name="max">The most positions that are remembered.</param>
    public GroupLags(
        PartitionSet partitions, FetchStarts starts, Arrivals arrivals, TimeProvider time, LagEvents events, Func<IPartitionLog, Offset, BatchPlace?>? readFiles = null,
        GroupCounters? others = null, int max = WorkLimits.MaxLagPositions)
    {
        _partitions = partitions;
        _starts = starts;
        _arrivals = arrivals;
        _others = others;
        _max = max;
        _time = time;
        _events = events;
        _readFiles = readFiles ?? (static (log, offset) => log.Locate(offset, mayReadFiles: true));
    }

    /// <summary>Answers that are kept.</summary>
    public int Known
    {
        get
        {
            lock (_gate)
            {
                return _known;
            }
        }
    }

    /// <summary>The positions that the tables of all groups have room for.</summary>
    public int Capacity
    {
        get
        {
            lock (_gate)
            {
                return _positions.Values.Sum(positions => positions.Capacity);
            }
        }
    }

    /// <param name="groups">All groups. The positions of others are forgotten.</param>
    /// <param name="image">Says which topics there are.</param>
    /// <param name="cancellation">Abandons the wait for files.</param>
    public async ValueTask<LagSnapshot> TakeAsync(IReadOnlyList<GroupFigures> groups, ClusterImage image, CancellationToken cancellation)
    {
        var (behind, leftOut, reading) = Look(groups, image);
        if (!reading.IsCompleted)
        {
            await Task.WhenAny(reading, Task.Delay(Patience, _time, cancellation)).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }

        return Tell(groups, behind, leftOut, image);
    }

    /// <summary>The pace of a group in a partition, as of the last <see cref="TakeAsync"/>. Null if it had no lag there, or too many positions are remembered.</summary>
    public ReadingPace? PaceOf(string group, TopicIdPartition id)
    {
        lock (_gate)
        {
            return _positions.GetValueOrDefault(group)?.GetValueOrDefault(id)?.Pace;
        }
    }

    public async ValueTask DisposeAsync()
    {
        Task reading;
        lock (_gate)
        {
            _stopping = true;
            reading = _reading;
        }

        await reading.ConfigureAwait(false);
    }

    private (List<List<Behind>?> Behind, int LeftOut, Task Reading) Look(IReadOnlyList<GroupFigures> groups, ClusterImage image)
    {
        var all = new List<List<Behind>?>(groups.Count);
        Dictionary<Partition, (long Records, Offset Next)> ofOthers = [];
        var places = new GroupPlaces(_partitions, _starts, image);
        List<Position> unknown = [];
        lock (_gate)
        {
            _round++;
            var seconds = _time.GetElapsedTime(0).TotalSeconds;
            foreach (var group in groups)
            {
                var behind = IsOther(group) ? null : new List<Behind>(group.Committed.Count);
                foreach (var place in places.Of(group))
                {
                    var partition = place.Partition;
                    var (records, beyondEnd, next) = Look(partition, place.Offset);
                    if (!place.IsCommitted && records == 0)
                    {
                        // A topic may have ten thousand partitions, and a group offsets of one.
                        continue;
                    }

                    // A share group's oldest record may lie anywhere. If all its records were delayed, only their due times count.
                    var oldest = group.Oldest?.TryGetValue(partition.Id, out var ofShare) == true ? ofShare : (OldestRecords?)null;
                    var paced = next;
                    next = oldest is null ? next : Look(partition, oldest.Value.Offset).Next;
                    if (behind is not null)
                    {
                        var position = records == 0 || next >= partition.View.HighWatermark ? null : PositionOf(group.GroupId, partition, next, unknown);
                        position?.Pace.Look(seconds, place.Offset, paced.Value, paced.Value + records, group.Members);
                        behind.Add(new Behind(
                            partition, records - beyondEnd, next, position, place.IsCommitted ? place.Offset : null, position?.Pace.Trend, position?.Pace.KeepsUpSeconds, oldest?.DueSinceMs ?? long.MaxValue));
                        continue;
                    }

                    // The group that is furthest behind has the oldest record, which is deleted first.
                    var others = ofOthers.GetValueOrDefault(partition, (0, next));
                    ofOthers[partition] = (others.Records + records, Offset.Min(others.Next, next));
                }

                all.Add(behind);
            }

            all.Add([.. ofOthers.Select(o => new Behind(
                o.Key, o.Value.Records, o.Value.Next, o.Value.Records == 0 ? null : PositionOf(GroupLabels.Other, o.Key, o.Value.Next, unknown)))]);
            ForgetOthers();
            if (unknown.Count > 0 && _reading.IsCompleted && !_stopping)
            {
                _reading = Task.Run(() => Read(unknown));
            }

            return (all, places.LeftOut, unknown.Count > 0 ? _reading : Task.CompletedTask);
        }
    }

    private static (long Records, long BeyondEnd, Offset Next) Look(Partition partition, long offset)
    {
        var view = partition.View;
        var records = view.HighWatermark.Value - offset;
        // A group whose offset lies below the log's start continues at the start.
        var next = Offset.Max(new Offset(offset), view.LogStartOffset);
        return (Math.Clamp(records, 0, view.HighWatermark - view.LogStartOffset) - partition.SkippedBetween(next, view.HighWatermark), Math.Max(0, -records), partition.FirstNotSkipped(next));
    }

    // Under the lock. Null if too many are remembered already.
    private Position? PositionOf(string group, Partition partition, Offset next, List<Position> unknown)
    {
        ref var ofGroup = ref CollectionsMarshal.GetValueRefOrAddDefault(_positions, group, out _);
        ofGroup ??= [];
        if (!ofGroup.TryGetValue(partition.Id, out var position))
        {
            if (_known >= _max)
            {
                return null;
            }

            ofGroup.Add(partition.Id, position = new Position());
            _known++;
        }

        position.Round = _round;
        position.Log = partition.Log;
        position.Next = next.Value;
        if (position.Place?.Holds(next) != true)
        {
            if (partition.Remote is { } remote && next < partition.Log.StartOffset)
            {
                position.Place = remote.Estimate(next);
            }
            else if (partition.Log.Locate(next, mayReadFiles: false) is { } place)
            {
                position.Place = From(next, place);
            }
            else
            {
                unknown.Add(position);
            }
        }

        return position;
    }

    // Under the lock. Groups that have caught up are forgotten too: they will lag behind in another batch next time.
    private void ForgetOthers()
    {
        foreach (var (group, positions) in _positions)
        {
            foreach (var (id, position) in positions)
            {
                if (position.Round != _round)
                {
                    positions.Remove(id);
                    _known--;
                }
            }

            positions.ShrinkIfSparse();
            if (positions.Count == 0)
            {
                _positions.Remove(group);
            }
        }
    }

    // A group that stands in a gap of a compacted log reads the batch after it next.
    private static BatchPlace From(Offset next, BatchPlace place) => place.BaseOffset > next ? place with { BaseOffset = next } : place;

    // The local log of a tiered partition does not know how much the bucket has, so only the time counts.
    private static double? HeadroomSeconds(Partition partition, Offset next, BatchPlace place, long nowMs) =>
        partition.Remote is null ? partition.Log.RetentionHeadroomSeconds(next, place)
        : partition.Log.Config is { Delete: true, RetentionMs: >= 0 } config ? Math.Max(0, place.SegmentMaxTimestampMs + (double)config.RetentionMs - nowMs) / 1000
        : null;

    private bool IsOther(GroupFigures group) => ReferenceEquals(group.Counters, _others);

    private void Read(List<Position> unknown)
    {
        foreach (var position in unknown)
        {
            if (_stopping)
            {
                return;
            }

            try
            {
                var next = new Offset(position.Next);
                if (_readFiles(position.Log, next) is { } place)
                {
                    position.Place = From(next, place);
                }
            }
            catch (Exception error)
            {
                // One log that cannot be read must not keep the others from being looked at. It is tried again with every scrape, and told once.
                if (!position.IsTold)
                {
                    position.IsTold = true;
                    _events.CannotLocate(error, position.Log.Topic, position.Log.Id.Partition, position.Next);
                }
            }
        }
    }

    private LagSnapshot Tell(IReadOnlyList<GroupFigures> groups, List<List<Behind>?> behind, int leftOut, ClusterImage image)
    {
        var pending = leftOut;
        var lags = new List<GroupLag>(groups.Count);
        int? uncommittedByOthers = null;
        for (var i = 0; i < groups.Count; i++)
        {
            var uncommitted = groups[i].Uncommitted.Count(u => image.TopicOrNull(u.Topic)?.PartitionOrNull(u.Partition) is not null);
            if (behind[i] is { } ofGroup)
            {
                lags.Add(new GroupLag(groups[i].GroupId, Tell(ofGroup, ref pending), uncommitted));
                // There may be millions, and what is told replaces them.
                behind[i] = null;
            }
            else
            {
                uncommittedByOthers = (uncommittedByOthers ?? 0) + uncommitted;
            }
        }

        if (uncommittedByOthers is { } sum)
        {
            lags.Add(new GroupLag(GroupLabels.Other, Tell(behind[^1]!, ref pending), sum));
        }

        return new LagSnapshot(lags, pending);
    }

    private List<PartitionLag> Tell(List<Behind> behind, ref int pending)
    {
        var nowMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        var partitions = new List<PartitionLag>(behind.Count);
        foreach (var (partition, records, next, position, committed, trend, keepsUpSeconds, dueSinceMs) in behind)
        {
            if (records <= 0)
            {
                partitions.Add(new PartitionLag(partition, records, committed, seconds: 0, arrivalSeconds: 0, headroomSeconds: null, trend: 0, keepsUp: true));
                continue;
            }

            var dueSeconds = dueSinceMs == long.MaxValue ? 0 : Math.Max(0, nowMs - dueSinceMs) / 1000.0;
            if (dueSinceMs != long.MaxValue && next >= partition.View.HighWatermark)
            {
                partitions.Add(new PartitionLag(partition, records, committed, dueSeconds, dueSeconds, headroomSeconds: null, trend, keepsUp: dueSeconds <= ReadingPace.TwoCommitsSeconds));
                continue;
            }

            var place = position?.Place;
            pending += place?.Holds(next) == true ? 0 : 1;
            // The last answer is about an older record, so the lag is at most too large. For a group that went back it would be too small.
            place = place?.BaseOffset <= next ? place : null;
            var arrivalSeconds = _arrivals.AgeOf(partition.Id, next);
            arrivalSeconds = arrivalSeconds < dueSeconds ? dueSeconds : arrivalSeconds;
            partitions.Add(new PartitionLag(
                partition,
                records,
                committed,
                place?.TimestampMs >= 0 ? Math.Max(dueSeconds, (nowMs - place.TimestampMs) / 1000.0) : null,
                arrivalSeconds,
                place is null ? null : HeadroomSeconds(partition, next, place, nowMs),
                trend,
                keepsUp: arrivalSeconds <= (keepsUpSeconds ?? ReadingPace.TwoCommitsSeconds)));
        }

        return partitions;
    }

    /// <param name="Records">Negative where the committed offset lies beyond the end, by so many records.</param>
    private readonly record struct Behind(Partition Partition, long Records, Offset Next, Position? Position, long? Committed = null, double? Trend = null, double? KeepsUpSeconds = null, long DueSinceMs = long.MaxValue);

    /// <summary>A group's position in a partition that it lags behind in. Written under the lock, except for the place, which the thread that reads files writes as well.</summary>
    private sealed class Position
    {
        private volatile BatchPlace? _place;
        private long _next;
        private ReadingPace _pace;

        public ref ReadingPace Pace => ref _pace;

        public long Round { get; set; }

        /// <summary>True once the log says that the batch cannot be looked up. Used by the task that reads files.</summary>
        public bool IsTold { get; set; }

        public IPartitionLog Log { get; set; } = null!;

        public long Next
        {
            get => Volatile.Read(ref _next);
            set => Volatile.Write(ref _next, value);
        }

        public BatchPlace? Place
        {
            get => _place;
            set => _place = value;
        }
    }
}
