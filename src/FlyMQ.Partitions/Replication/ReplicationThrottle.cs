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
    private long? _bytesPerSecond;
    private double _bytes;
    private long _refilledAt;

    /// <param name="bytesPerSecond">Null for no limit.</param>
    public void SetRate(long? bytesPerSecond)
    {
        lock (_gate)
        {
            if (_bytesPerSecond != bytesPerSecond)
            {
                (_bytesPerSecond, _bytes, _refilledAt) = (bytesPerSecond, 0, time.GetTimestamp());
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

            var now = time.GetTimestamp();
            if (time.GetElapsedTime(_refilledAt, now) is var elapsed && elapsed >= RefillInterval)
            {
                (_bytes, _refilledAt) = (Math.Min(rate, _bytes + (rate * elapsed.TotalSeconds)), now);
            }

            return (int)Math.Clamp(_bytes, 0, int.MaxValue);
        }
    }

    public void Spend(int bytes)
    {
        lock (_gate)
        {
            _bytes -= bytes;
        }
    }
}
