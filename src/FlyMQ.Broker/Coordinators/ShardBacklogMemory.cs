namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Limits the memory of requests that wait for their turn, or for room in their shards' logs, of all shards together. They are decoded, so <c>RequestMemory</c> does not count them any more. Safe
/// to use from any thread.
/// </summary>
internal sealed class ShardBacklogMemory
{
    public const long Limit = 64 << 20;

    /// <summary>Ordinary commits are no larger. There is as much memory again for them alone, so that large requests do not keep them out.</summary>
    private const long SmallBytes = 64 << 10;

    private long _used;

    /// <returns>False when too much waits.</returns>
    public bool TryTake(long bytes)
    {
        bytes = Counted(bytes);
        // A heartbeat takes nothing, and its member would be thrown out if it was refused.
        if (bytes == 0 || Interlocked.Add(ref _used, bytes) <= (bytes <= SmallBytes ? 2 * Limit : Limit))
        {
            return true;
        }

        Interlocked.Add(ref _used, -bytes);
        return false;
    }

    public void GiveBack(long bytes) => Interlocked.Add(ref _used, -Counted(bytes));

    // One request may be larger than the limit, if it is alone.
    private static long Counted(long bytes) => Math.Min(bytes, Limit);
}
