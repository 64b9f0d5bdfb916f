using FlyMQ.Partitions.Replication;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// Bounds the bytes that one connection has appended with acks=all, and that still wait for followers. The bound is
/// about what the followers have taken from this connection in half a second. So the windows of all connections fit a
/// link together, whatever its speed. Time is an input. Any thread.
/// </summary>
/// <remarks>
/// Followers that are given more than their link carries in <c>replica.lag.time.max.ms</c> leave the ISR. The produces
/// then fail after their append, and clients send them again.
/// </remarks>
internal sealed class ReplicationWindow
{
    // Two answers to a follower's fetch, at their smallest and largest: one is under way, and the next is ready.
    private static readonly long MinBytes = 2L * ReplicaFetchHead.BytesOf(ReplicaFetchHead.MaxHalvings);
    private static readonly long MaxBytes = 2L * ReplicaFetchHead.BytesOf(0);

    private readonly Lock _gate = new();
    private long _waitingBytes;
    private double _bytesPerSecond;
    private TimeSpan _measuredAt;
    private TaskCompletionSource? _room;

    private bool IsFull => _waitingBytes >= Math.Max(MinBytes, _bytesPerSecond / 2);

    /// <summary>A produce has appended so many bytes. It is never refused, however large it is.</summary>
    public void Add(long bytes, TimeSpan now)
    {
        lock (_gate)
        {
            Measure(0, now);
            _waitingBytes += bytes;
        }
    }

    /// <summary>The wait of a produce is over.</summary>
    /// <param name="replicatedBytes">Those of its bytes that the followers have. Failures widen no window.</param>
    public void Remove(long bytes, long replicatedBytes, TimeSpan now)
    {
        lock (_gate)
        {
            Measure(replicatedBytes, now);
            _waitingBytes -= bytes;
            if (!IsFull)
            {
                _room?.SetResult();
                _room = null;
            }
        }
    }

    /// <summary>Completes when the next request may start, at the latest when all produces have timed out.</summary>
    public Task WaitForRoomAsync()
    {
        lock (_gate)
        {
            return IsFull
                ? (_room ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task
                : Task.CompletedTask;
        }
    }

    // An exponential average over one second. Its ceiling lets it forget a fast link within seconds.
    private void Measure(long replicatedBytes, TimeSpan now)
    {
        var seconds = Math.Max(0, (now - _measuredAt).TotalSeconds);
        _bytesPerSecond = Math.Min(2 * MaxBytes, (_bytesPerSecond * Math.Exp(-seconds)) + replicatedBytes);
        _measuredAt = now;
    }
}
