using System.Buffers;
using FlyMQ.Protocol;

namespace FlyMQ.Partitions;

/// <summary>The watchers of one partition. A lock of its own, so that long polls coming and going do not contend with the writer.</summary>
internal sealed class Watchers
{
    /// <summary>Consumers come and go with each fetch. The table keeps so many places for them, and is not made anew each time. No limit counts them.</summary>
    private const int KeptPlaces = 20;

    private readonly Lock _gate = new();
    private readonly HashSet<Watch> _watches = [];
    private volatile int _count;

    public int Capacity => _watches.Capacity;

    public void Add(IPartitionWatcher watcher, int place)
    {
        lock (_gate)
        {
            _watches.Add(new Watch(watcher, place));
            _count = _watches.Count;
        }

        // Pairs with the barrier in Notify: whoever looks at the view after Watch sees the new one, or is called.
        Interlocked.MemoryBarrier();
    }

    public void Remove(IPartitionWatcher watcher, int place)
    {
        lock (_gate)
        {
            _watches.Remove(new Watch(watcher, place));
            if (_watches.Capacity > KeptPlaces)
            {
                _watches.ShrinkIfSparse();
            }

            _count = _watches.Count;
        }
    }

    /// <summary>Called outside every lock, after the view was published.</summary>
    public void Notify(Partition partition)
    {
        Interlocked.MemoryBarrier();
        if (_count == 0)
        {
            return;
        }

        Watch[] called;
        int count;
        lock (_gate)
        {
            count = _watches.Count;
            called = ArrayPool<Watch>.Shared.Rent(count);
            _watches.CopyTo(called);
        }

        for (var i = 0; i < count; i++)
        {
            called[i].Watcher.OnAdvanced(partition, called[i].Place);
        }

        ArrayPool<Watch>.Shared.Return(called, clearArray: true);
    }

    /// <param name="Watcher">Compared by reference.</param>
    /// <param name="Place">The watcher's own number for this partition.</param>
    private readonly record struct Watch(IPartitionWatcher Watcher, int Place)
    {
        public bool Equals(Watch other) => ReferenceEquals(Watcher, other.Watcher) && Place == other.Place;

        public override int GetHashCode() => HashCode.Combine(System.Runtime.CompilerServices.RuntimeHelpers.GetHashCode(Watcher), Place);
    }
}
