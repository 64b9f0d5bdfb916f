namespace FlyMQ.Replication;

/// <summary>Wakes one waiting loop. A signal that comes while nobody waits ends the next wait at once. Any thread.</summary>
public sealed class Signal(TimeProvider time)
{
    private volatile TaskCompletionSource _set = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Set() => _set.TrySetResult();

    /// <summary>Ends quietly when the time is over. The caller then looks at whatever the signal stands for.</summary>
    public async ValueTask WaitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        await _set.Task.WaitAsync(timeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
        if (_set.Task.IsCompleted)
        {
            _set = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.MemoryBarrier();
        }
    }
}
