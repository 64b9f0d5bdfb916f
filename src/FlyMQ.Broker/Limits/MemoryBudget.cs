using FlyMQ.Protocol;

namespace FlyMQ.Broker.Limits;

/// <summary>Limits the memory that requests of one kind hold while they wait for something else. Safe to call from any thread.</summary>
/// <param name="limit">The bytes that all of them may hold.</param>
/// <param name="takesLargerAlone">One request may hold more than that, if no other holds anything. If false, a holder may hold only as much as remains free afterwards.</param>
public sealed class MemoryBudget(long limit, bool takesLargerAlone = true)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<object, long> _ofHolder = [];
    private TaskCompletionSource? _released;
    private long _held;

    public long Held => Volatile.Read(ref _held);

    /// <summary>Completes when a request has given its bytes back. Read it before <see cref="TryHold"/>, so that no release is missed.</summary>
    public Task NextRelease
    {
        get
        {
            lock (_lock)
            {
                return (_released ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }
        }
    }

    /// <summary>Holds the bytes of a request until the result is disposed.</summary>
    /// <param name="bytes">The request's.</param>
    /// <param name="holder">Requests with equal holders get no more once they hold as much as is free. That leaves room for others.</param>
    /// <returns>Null when there is no room.</returns>
    public Share? TryHold(long bytes, object? holder = null)
    {
        lock (_lock)
        {
            var own = holder is null ? 0 : _ofHolder.GetValueOrDefault(holder) + (takesLargerAlone ? 0 : bytes);
            if (bytes > 0 && _held + bytes + own > limit && (_held > 0 || !takesLargerAlone))
            {
                return null;
            }

            Count(bytes, holder);
            return new Share(this, bytes, holder);
        }
    }

    private void Count(long bytes, object? holder)
    {
        _held += bytes;
        if (holder is not null)
        {
            _ofHolder.AddTo(holder, bytes);
        }
    }

    /// <summary>Disposing it twice is harmless.</summary>
    public sealed class Share(MemoryBudget budget, long bytes, object? holder) : IDisposable
    {
        private long _bytes = bytes;

        public void Dispose()
        {
            lock (budget._lock)
            {
                budget.Count(-_bytes, holder);
                _bytes = 0;
                budget._released?.SetResult();
                budget._released = null;
            }
        }
    }
}
