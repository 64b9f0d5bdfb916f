using System.Net;

namespace FlyMQ.Broker.Dispatch;

/// <summary>
/// Places for work of one kind. Addresses take turns when clients wait: whoever opens a thousand connections from one machine holds up its own requests, and each of the others waits for one of them.
/// Requests of one address are in order. Safe to call from any thread.
/// </summary>
internal sealed class FairPlaces(int places)
{
    private readonly Lock _lock = new();
    private readonly FairQueue<IPAddress, TaskCompletionSource> _waiting = new();
    private int _free = places;

    /// <summary>Waits for a place. <see cref="Release"/> gives it back.</summary>
    public async ValueTask WaitAsync(IPAddress client, CancellationToken aborted)
    {
        var granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_free > 0)
            {
                _free--;
                return;
            }

            _waiting.Enqueue(client, granted);
        }

        // A client that has gone leaves its place in the queue, where it is passed over.
        using var gone = aborted.UnsafeRegister(static state => ((TaskCompletionSource)state!).TrySetCanceled(), granted);
        await granted.Task.ConfigureAwait(false);
    }

    /// <summary>Takes a place if one is free.</summary>
    public bool TryTake()
    {
        lock (_lock)
        {
            var isFree = _free > 0;
            _free -= isFree ? 1 : 0;
            return isFree;
        }
    }

    public void Release()
    {
        lock (_lock)
        {
            while (_waiting.TryDequeue(out var next))
            {
                if (next.TrySetResult())
                {
                    return;
                }
            }

            _free++;
        }
    }
}
