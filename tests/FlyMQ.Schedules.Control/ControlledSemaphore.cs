namespace FlyMQ.Schedules.Control;

/// <summary>
/// Stands in for .NET's semaphore. Under Coyote that one's waits end by their time only when no other thread can run. Here they end at any moment: threads that look at
/// something twice a second do so in the middle of what others do.
/// </summary>
public class ControlledSemaphore(int initialCount) : IDisposable
{
    private readonly object _gate = new();
    private int _count = initialCount;
    private TaskCompletionSource? _released;

    public int CurrentCount => Volatile.Read(ref _count);

    public int Release()
    {
        lock (_gate)
        {
            var before = _count++;
            _released?.TrySetResult();
            _released = null;
            return before;
        }
    }

    public bool Wait(TimeSpan timeout) => Wait((int)timeout.TotalMilliseconds);

    public bool Wait(int timeoutMs)
    {
        var naps = timeoutMs > 0 ? Pauses.Naps() : 0;
        while (true)
        {
            Task? released = null;
            lock (_gate)
            {
                if (_count > 0)
                {
                    _count--;
                    return true;
                }

                if (timeoutMs == Timeout.Infinite)
                {
                    released = (_released ??= new TaskCompletionSource()).Task;
                }
                else if (naps-- <= 0)
                {
                    return false;
                }
            }

            if (released is null)
            {
                Pauses.Nap();
            }
            else
            {
                released.Wait();
            }
        }
    }

    public async Task WaitAsync(CancellationToken cancellation)
    {
        while (!Wait(0))
        {
            Task released;
            lock (_gate)
            {
                released = _count > 0 ? Task.CompletedTask : (_released ??= new TaskCompletionSource()).Task;
            }

            await released.WaitAsync(cancellation);
        }
    }

    public void Dispose() => GC.SuppressFinalize(this);
}

/// <summary>Stands in for .NET's event, of which Coyote does not know. For one thread that waits.</summary>
public sealed class ControlledEvent() : ControlledSemaphore(0)
{
    public bool IsSet => CurrentCount > 0;

    public void Set() => Release();
}
