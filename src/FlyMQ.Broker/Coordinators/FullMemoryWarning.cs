namespace FlyMQ.Broker.Coordinators;

/// <summary>Logs that groups or transactional ids are refused for lack of memory, once a minute at most. Safe to call from any thread.</summary>
/// <param name="key">The configuration key of the limit.</param>
/// <param name="limit">Its value.</param>
public sealed class FullMemoryWarning(string key, long limit, Action<string, long> warn, TimeProvider time)
{
    private long _quietUntil = long.MinValue;

    public void Refused()
    {
        var (now, quietUntil) = (time.GetTimestamp(), Volatile.Read(ref _quietUntil));
        if (now >= quietUntil && Interlocked.CompareExchange(ref _quietUntil, now + (60 * time.TimestampFrequency), quietUntil) == quietUntil)
        {
            warn(key, limit);
        }
    }
}
