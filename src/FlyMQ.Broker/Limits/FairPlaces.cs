using System.Net;
using FlyMQ.Base.Limits;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Places for work of one kind. Addresses take turns when clients wait: whoever opens a thousand connections from one machine holds up its own requests, and each of the others waits for one of them.
/// Requests of one address are in order. Safe to call from any thread.
/// </summary>
public sealed class FairPlaces(int places)
{
    private readonly Lock _lock = new();
    private readonly FairQueue<IPAddress, TaskCompletionSource> _waiting = new();
    private int _free = places;

    /// <summary>True while a client waits for a place.</summary>
    public bool IsAwaited
    {
        get
        {
            lock (_lock)
            {
                return !_waiting.IsEmpty;
            }
        }
    }

    /// <summary>Waits for a place. <see cref="Release"/> gives it back.</summary>
    public async ValueTask WaitAsync(IPAddress client, CancellationToken aborted)
    {
        LinkedListNode<TaskCompletionSource> waiting;
        lock (_lock)
        {
            if (_free > 0)
            {
                _free--;
                return;
            }

            waiting = _waiting.Enqueue(client, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        // Clients may come and go much faster than places become free.
        using var gone = aborted.UnsafeRegister(_ => Leave(client, waiting), null);
        await waiting.Value.Task.ConfigureAwait(false);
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
            if (_waiting.TryDequeue(out var next))
            {
                next.SetResult();
            }
            else
            {
                _free++;
            }
        }
    }

    // A client that has its place keeps it, even if it goes at the same moment.
    private void Leave(IPAddress client, LinkedListNode<TaskCompletionSource> waiting)
    {
        lock (_lock)
        {
            if (_waiting.TryRemove(client, waiting))
            {
                waiting.Value.SetCanceled();
            }
        }
    }
}
