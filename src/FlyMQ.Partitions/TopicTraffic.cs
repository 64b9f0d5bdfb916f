using System.Collections.Concurrent;
using FlyMQ.Protocol;
using FlyMQ.Storage;

namespace FlyMQ.Partitions;

/// <summary>
/// Counts the records that clients have written to one topic and read from it on this node. A topic that is created again starts a new instance.
/// Counting is a few interlocked additions; only the first fetch of a group allocates.
/// </summary>
public sealed class TopicTraffic
{
    /// <summary>The label of all groups that are counted together.</summary>
    public const string OtherGroupsLabel = "<other>";

    private readonly MeasuringLimits _limits;
    private readonly SeriesBudget _series;
    private readonly TopicsOfGroups _topicsOfGroups;
    private readonly Lock _growing = new();
    private readonly long[] _unattributed = new long[Enum.GetValues<UnattributedReason>().Length];
    private volatile ConcurrentDictionary<string, ConsumedTraffic> _byGroup = TableOf([]);
    private int _mostGroups;
    private long _records;
    private long _bytes;
    private long _departedBytesWritten;
    private long _departedBytesRead;
    private int _partitions;
    private long _taken;
    private bool _forgotten;

    public TopicTraffic(Guid topicId)
        : this(topicId, MeasuringLimits.None, new SeriesBudget(long.MaxValue), new TopicsOfGroups(), partitions: 1, taken: 0)
    {
    }

    /// <param name="topicId">The topic's id.</param>
    /// <param name="limits">In how much detail.</param>
    /// <param name="series">The budget of series that all topics share.</param>
    /// <param name="topicsOfGroups">The index that all topics share.</param>
    /// <param name="partitions">The number of the topic's partitions.</param>
    /// <param name="taken">The number of series that was taken from <paramref name="series"/> for the topic.</param>
    internal TopicTraffic(Guid topicId, MeasuringLimits limits, SeriesBudget series, TopicsOfGroups topicsOfGroups, int partitions, long taken)
    {
        TopicId = topicId;
        _limits = limits;
        _series = series;
        _topicsOfGroups = topicsOfGroups;
        _partitions = partitions;
        _taken = taken;
        ProduceLatency = new LatencyHistogram(limits.Buckets);
        Unattributed = new ConsumedTraffic(limits.Buckets);
        OtherGroups = new ConsumedTraffic(limits.Buckets);
    }

    /// <summary><see cref="Guid.Empty"/> for all topics that are rolled up into one.</summary>
    public Guid TopicId { get; }

    public long RecordsProduced => Interlocked.Read(ref _records);

    public long BytesProduced => Interlocked.Read(ref _bytes);

    /// <summary>One entry for each request that appended to the topic.</summary>
    public LatencyHistogram ProduceLatency { get; }

    /// <summary>Fetches of clients that belong to no group, or could belong to several.</summary>
    public ConsumedTraffic Unattributed { get; }

    /// <summary>Fetched by the members of groups that are rolled up, or for which there was no room.</summary>
    public ConsumedTraffic OtherGroups { get; }

    /// <summary>Fetched by the members of groups, by group.</summary>
    public IEnumerable<KeyValuePair<string, ConsumedTraffic>> ByGroup => _byGroup;

    /// <summary>Bytes written to deleted logs whose topic shares these counters with topics that are still there. Keeps the sum from falling.</summary>
    public long DepartedBytesWritten => Interlocked.Read(ref _departedBytesWritten);

    public long DepartedBytesRead => Interlocked.Read(ref _departedBytesRead);

    /// <summary>One batch was appended.</summary>
    public void Produced(int records, int bytes)
    {
        Interlocked.Add(ref _records, records);
        Interlocked.Add(ref _bytes, bytes);
    }

    /// <param name="group">Null when it is not known whose fetch it was.</param>
    public ConsumedTraffic ConsumedBy(string? group) => group switch
    {
        null => Unattributed,
        // Counters of their own would be a second series with the same labels.
        OtherGroupsLabel => OtherGroups,
        _ => _byGroup.TryGetValue(group, out var known) ? known : FirstBy(group),
    };

    /// <summary>The part of <see cref="Unattributed"/>'s records that belongs to no group for the given reason.</summary>
    public long UnattributedRecords(UnattributedReason reason) => Interlocked.Read(ref _unattributed[(int)reason]);

    public void CountUnattributed(UnattributedReason reason, long records) => Interlocked.Add(ref _unattributed[(int)reason], records);

    public void ForgetGroup(string group)
    {
        lock (_growing)
        {
            _mostGroups = Math.Max(_mostGroups, _byGroup.Count);
            _topicsOfGroups.Remove(group, this);
            if (_byGroup.TryRemove(group, out var consumed) && !_forgotten)
            {
                _taken -= consumed.Series;
                _series.Give(consumed.Series, pairs: 1);
            }

            if (SparseTables.IsSparse(_byGroup.Count, _mostGroups))
            {
                // This kind of table cannot shrink.
                _byGroup = TableOf(_byGroup);
                _mostGroups = 0;
            }
        }
    }

    /// <summary>The topic has more partitions now. It takes the series that it needs from the budget, even if there is no room.</summary>
    internal void Grow(int partitions)
    {
        lock (_growing)
        {
            var more = _limits.SeriesOfTopic(partitions) - _limits.SeriesOfTopic(_partitions);
            if (more > 0 && !_forgotten)
            {
                _partitions = partitions;
                _taken += more;
                _series.Take(more);
            }
        }
    }

    /// <summary>The topic is gone. A fetch of it that is still being answered takes nothing more.</summary>
    internal void Forget()
    {
        lock (_growing)
        {
            _series.Give(_taken, _forgotten ? 0 : _byGroup.Count);
            (_forgotten, _taken) = (true, 0);
            foreach (var (group, _) in _byGroup)
            {
                _topicsOfGroups.Remove(group, this);
            }
        }
    }

    // One writer at a time changes the table, so one lock in it is enough.
    private static ConcurrentDictionary<string, ConsumedTraffic> TableOf(IEnumerable<KeyValuePair<string, ConsumedTraffic>> groups) => new(concurrencyLevel: 1, groups, StringComparer.Ordinal);

    private ConsumedTraffic FirstBy(string group)
    {
        // A group without room comes here for each partition that it fetches, so it must not take the lock.
        if (!_series.HasRoomForPair(_limits.SeriesOfGroup(Volatile.Read(ref _partitions))))
        {
            return _byGroup.GetValueOrDefault(group, OtherGroups);
        }

        lock (_growing)
        {
            if (_byGroup.TryGetValue(group, out var known))
            {
                return known;
            }

            var series = _limits.SeriesOfGroup(_partitions);
            if (_forgotten || !_series.TryTakePair(series))
            {
                // The refusal is not remembered, because all groups times all topics would fill the memory.
                return OtherGroups;
            }

            _taken += series;
            _topicsOfGroups.Add(group, this);
            return _byGroup[group] = new ConsumedTraffic(_limits.Buckets) { Series = series };
        }
    }

    internal void Depart(PartitionLogMetrics log)
    {
        Interlocked.Add(ref _departedBytesWritten, log.BytesWritten);
        Interlocked.Add(ref _departedBytesRead, log.BytesRead);
    }
}

/// <summary>Counts the records of a topic that one group has fetched, or all clients that belong to no known group.</summary>
public sealed class ConsumedTraffic(LatencyBuckets? buckets = null)
{
    private long _records;
    private long _bytes;

    public long Records => Interlocked.Read(ref _records);

    /// <summary>The number of series that was taken from the budget for these counters.</summary>
    internal long Series { get; init; }

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>One entry for each fetch that was answered with records of the topic, without the time in which there was nothing to answer with.</summary>
    public LatencyHistogram Latency { get; } = new(buckets);

    public void Fetched(long records, long bytes)
    {
        Interlocked.Add(ref _records, records);
        Interlocked.Add(ref _bytes, bytes);
    }
}
