using System.Collections.Concurrent;
using FlyMQ.Records;

namespace FlyMQ.Partitions;

/// <summary>The partitions that have a replica on this node. Finding takes no lock.</summary>
/// <param name="measuring">In how much detail they are measured; without it: each for itself.</param>
public sealed class PartitionSet(MeasuringLimits? measuring = null)
{
    private readonly ConcurrentDictionary<TopicIdPartition, Partition> _byId = new();
    private readonly ConcurrentDictionary<(string Topic, int Partition), Partition> _byName = new();
    private readonly ConcurrentQueue<Partition> _dueForUpkeep = new();

    public IEnumerable<Partition> All => _byId.Values;

    /// <summary>Counts the records that clients write and read, by topic.</summary>
    public TopicTraffics Traffic { get; } = new(measuring ?? MeasuringLimits.None);

    /// <summary>Counts idempotent producers, and their duplicate and out-of-order batches.</summary>
    public ProducerFigures ProducerFigures { get; } = new();

    public ProducerRoom ProducerRoom { get; } = new();

    /// <summary>The partitions whose oldest records were deleted.</summary>
    public DeletedRecords Deleted { get; } = new();

    /// <summary>Walks the partitions without the copy and the locks that <see cref="All"/> takes. One that comes or goes meanwhile may be left out.</summary>
    public IEnumerable<Partition> Each() => _byId.Select(static entry => entry.Value);

    public Partition? Find(TopicIdPartition id) => _byId.GetValueOrDefault(id);

    public Partition? Find(string topic, int partition) => _byName.GetValueOrDefault((topic, partition));

    /// <summary>The replicated partitions that have changed since the last call, or whose followers are not at rest.</summary>
    public List<Partition> TakeDueForUpkeep()
    {
        List<Partition> due = [];
        for (var left = _dueForUpkeep.Count; left > 0 && _dueForUpkeep.TryDequeue(out var partition); left--)
        {
            if (partition.LeaveUpkeepQueue())
            {
                due.Add(partition);
            }
        }

        return due;
    }

    public void Add(Partition partition)
    {
        partition.UseUpkeepQueue(_dueForUpkeep);
        _byId[partition.Id] = partition;
        _byName[(partition.Topic, partition.Id.Partition)] = partition;
    }

    public void Remove(Partition partition)
    {
        if (_byId.TryRemove(partition.Id, out _) && ReferenceEquals(partition.Traffic, Traffic.Other))
        {
            Traffic.Other.Depart(partition.Log.Metrics);
        }

        // A topic that was created again has the name already.
        _byName.TryRemove(KeyValuePair.Create((partition.Topic, partition.Id.Partition), partition));
    }
}
