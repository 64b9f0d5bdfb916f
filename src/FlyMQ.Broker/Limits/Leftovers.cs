namespace FlyMQ.Broker.Limits;

/// <summary>
/// Has the runtime collect what large requests leave behind. By itself the runtime waits until the heap has grown by a part of what it held at its last look. That may have
/// been in the middle of a request of a million names, and then the heap keeps twice as much. Safe to call from any thread.
/// </summary>
/// <param name="heapBytes">The size of the heap, garbage included.</param>
/// <param name="allocatedBytes">The bytes that were allocated since the start.</param>
/// <param name="collect">Collects the whole heap.</param>
public sealed class Leftovers(Func<long> heapBytes, Func<long> allocatedBytes, Action collect)
{
    private const long MinBytes = 32L << 20;

    /// <summary>
    /// A heap up to this size is collected and compacted at once, which stops all threads for 10 to 150 ms and gives free pages back to the system. A collection in the background takes long on a
    /// busy machine, and requests go on allocating meanwhile.
    /// </summary>
    private const long QuicklyCollectedBytes = 512L << 20;

    private long _allocatedBefore;

    public Leftovers()
        : this(
            static () => GC.GetTotalMemory(forceFullCollection: false),
            static () => GC.GetTotalAllocatedBytes(precise: false),
            Collect)
    {
    }

    /// <summary>Never collects. For a heap that is not the broker's.</summary>
    public static Leftovers Uncollected => new(static () => 0, static () => 0, static () => { });

    /// <summary>Called before a large request is decoded, and when it is answered. Collects when as much as a quarter of the heap was allocated since the last time. So the work is worth what it frees, and the heap grows by a third at most.</summary>
    public void Look()
    {
        var before = Volatile.Read(ref _allocatedBefore);
        var allocated = allocatedBytes();
        if (allocated - before >= MinBytes && allocated - before >= heapBytes() / 4 && Interlocked.CompareExchange(ref _allocatedBefore, allocated, before) == before)
        {
            collect();
        }
    }

    private static void Collect()
    {
        if (GC.GetTotalMemory(forceFullCollection: false) <= QuicklyCollectedBytes)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
        else
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }
    }
}
