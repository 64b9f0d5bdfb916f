namespace FlyMQ.Broker.Dispatch;

/// <summary>Limits the memory that requests of one kind hold while they wait for something else. Nobody waits for this memory. Safe to call from any thread.</summary>
/// <param name="limit">The bytes that all of them may hold.</param>
/// <param name="takesLargerAlone">One request may hold more than that, if no other holds anything.</param>
internal sealed class MemoryBudget(long limit, bool takesLargerAlone = true)
{
    private readonly Lock _lock = new();
    private long _held;

    /// <summary>Holds the bytes of a request until the result is disposed.</summary>
    /// <returns>Null when there is no room.</returns>
    public Share? TryHold(long bytes)
    {
        lock (_lock)
        {
            if (bytes > 0 && _held + bytes > limit && (_held > 0 || !takesLargerAlone))
            {
                return null;
            }

            _held += bytes;
            return new Share(this, bytes);
        }
    }

    /// <summary>Disposing it twice is harmless.</summary>
    internal sealed class Share(MemoryBudget budget, long bytes) : IDisposable
    {
        private long _bytes = bytes;

        public void Dispose()
        {
            lock (budget._lock)
            {
                budget._held -= _bytes;
                _bytes = 0;
            }
        }
    }
}
