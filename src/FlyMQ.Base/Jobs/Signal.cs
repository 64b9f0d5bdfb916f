namespace FlyMQ.Base.Jobs;

/// <summary>
/// Wakes one loop. A signal that comes while the loop works ends its next wait at once, and that wait allocates nothing.
/// Any thread may set it.
/// </summary>
public sealed class Signal(TimeProvider time)
{
    private static readonly object IsSet = new();

    // IsSet, the source that the loop waits for, or null.
    private object? _state;

    public void Set()
    {
        if (Volatile.Read(ref _state) != IsSet)
        {
            (Interlocked.Exchange(ref _state, IsSet) as TaskCompletionSource)?.SetResult();
        }
    }

    /// <summary>Ends quietly when the time is over. The caller then looks at whatever the signal stands for.</summary>
    public async Task WaitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (Volatile.Read(ref _state) is null)
        {
            var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (Interlocked.CompareExchange(ref _state, woken, null) is null)
            {
                await woken
                    .Task.WaitAsync(timeout, time, cancellation)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        Interlocked.Exchange(ref _state, null);
        cancellation.ThrowIfCancellationRequested();
    }
}
