using System.Collections.Concurrent;

namespace FlyMQ.Partitions;

// A replicated partition asks for the node's upkeep when something has happened to it. So an idle one costs nothing.
public sealed partial class Partition
{
    // Under the lock. A partition has at most one place in the queue.
    private ConcurrentQueue<Partition>? _upkeepQueue;
    private bool _awaitsUpkeep;

    /// <summary>Has the next <see cref="PartitionSet.TakeDueForUpkeep"/> return this partition, if it is replicated.</summary>
    public void RequestUpkeep()
    {
        lock (_gate)
        {
            QueueForUpkeep();
        }
    }

    internal void UseUpkeepQueue(ConcurrentQueue<Partition> queue)
    {
        lock (_gate)
        {
            _upkeepQueue = queue;
            QueueForUpkeep();
        }
    }

    /// <returns>False if the partition has closed meanwhile.</returns>
    internal bool LeaveUpkeepQueue()
    {
        lock (_gate)
        {
            _awaitsUpkeep = false;
            return !_closed;
        }
    }

    /// <summary>Under the lock.</summary>
    internal void QueueForUpkeep()
    {
        if (!_awaitsUpkeep && IsReplicated && _upkeepQueue is { } queue)
        {
            queue.Enqueue(this);
            _awaitsUpkeep = true;
        }
    }
}
