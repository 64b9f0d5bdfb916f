using FlyMQ.Base.Limits;

namespace FlyMQ.Partitions.Replication;

/// <summary>
/// A token bucket for the bytes that a node's throttled replicas send, or fetch (KIP-73). It saves up for a second at
/// most. Batches are copied whole, so it can get into debt. Any thread.
/// </summary>
public sealed class ReplicationThrottle(TimeProvider time)
{
    /// <summary>A steady refill would be spent in many small fetches, and each costs the follower a flush.</summary>
    private static readonly TimeSpan RefillInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly long _began = time.GetTimestamp();
    private long? _bytesPerSecond;
    private TokenBucket _bytes;

    /// <param name="bytesPerSecond">Null for no limit.</param>
    public void SetRate(long? bytesPerSecond)
    {
        lock (_gate)
        {
            if (_bytesPerSecond != bytesPerSecond)
            {
                (_bytesPerSecond, _bytes) = (bytesPerSecond, new TokenBucket(Tokens: 0, time.GetElapsedTime(_began)));
            }
        }
    }

    /// <summary>The bytes that may be copied now.</summary>
    public int Available()
    {
        lock (_gate)
        {
            if (_bytesPerSecond is not { } rate)
            {
                return int.MaxValue;
            }

            var now = time.GetElapsedTime(_began);
            if (now - _bytes.RefilledAt >= RefillInterval)
            {
                _bytes = _bytes.Refilled(rate, max: rate, now);
            }

            return (int)Math.Clamp(_bytes.Tokens, 0, int.MaxValue);
        }
    }

    public void Spend(int bytes)
    {
        lock (_gate)
        {
            _bytes = _bytes.Less(bytes);
        }
    }
}
