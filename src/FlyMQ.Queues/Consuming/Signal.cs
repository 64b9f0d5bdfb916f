using System.Diagnostics.CodeAnalysis;

namespace FlyMQ.Queues.Consuming;

/// <summary>Wakes one loop. A signal that comes while the loop works ends its next wait.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle has nothing to dispose.")]
internal sealed class Signal
{
    private readonly SemaphoreSlim _set = new(0);

    public void Set()
    {
        // Two callers may both release. That only wakes the loop once more.
        if (_set.CurrentCount == 0)
        {
            _set.Release();
        }
    }

    public Task WaitAsync(long timeoutMs, CancellationToken cancellation) =>
        _set.WaitAsync((int)Math.Clamp(timeoutMs, 0, int.MaxValue), cancellation);
}
