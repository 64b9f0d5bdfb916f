namespace FlyMQ.Mirroring.Copying;

/// <summary>
/// Orders the readings of a source's share groups, as a hybrid logical clock. A stamp is above all that this node has given
/// or seen, so a clock that is wrong or set back holds back one reading at most. Safe to use from any thread.
/// </summary>
public sealed class ReadingStamps(TimeProvider time)
{
    private readonly Lock _lock = new();
    private long _highest;

    /// <summary>To be taken before the source is asked.</summary>
    public long Next()
    {
        // The time of day orders the readings of nodes that have not heard of each other's.
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        lock (_lock)
        {
            return _highest = Math.Max(_highest + 1, nowMs);
        }
    }

    /// <summary>Takes the stamp of a reading that a coordinator has stored.</summary>
    public void Note(long stamp)
    {
        lock (_lock)
        {
            _highest = Math.Max(_highest, stamp);
        }
    }
}
