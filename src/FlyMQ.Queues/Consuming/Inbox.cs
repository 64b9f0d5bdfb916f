using System.Runtime.CompilerServices;
using FlyMQ.Queues.Sessions;

namespace FlyMQ.Queues.Consuming;

/// <summary>
/// The jobs that are fetched and not yet read, and the readers that wait for them. Sessions fetch only what
/// <see cref="DemandOf"/> allows, which bounds the queue. One lock guards all state.
/// </summary>
internal sealed class Inbox(int prefetch, Lifetime lifetime)
{
    private readonly Lock _gate = new();
    private readonly Queue<QueueJob> _jobs = [];
    private readonly Dictionary<ShareSession, int> _unread = [];
    private TaskCompletionSource _arrival = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _readers,
        _waiting;

    public void Register(ShareSession session)
    {
        lock (_gate)
        {
            _unread.Add(session, 0);
        }
    }

    /// <summary>How many jobs a session may fetch now. It fills its part of the queue when half of that is read.</summary>
    public int DemandOf(ShareSession session)
    {
        lock (_gate)
        {
            var unread = _unread[session];
            var ahead = _readers > 0 && unread <= prefetch / 2 ? prefetch - unread : 0;
            return Math.Max(ahead, _waiting - _jobs.Count);
        }
    }

    public void Add(ShareSession session, List<QueueJob> jobs)
    {
        lock (_gate)
        {
            jobs.ForEach(_jobs.Enqueue);
            _unread[session] += jobs.Count;
            _arrival.SetResult();
            _arrival = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    public async IAsyncEnumerable<QueueJob> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, lifetime.Stopping);
        CountReader(1);
        try
        {
            while (await TakeAsync(ending.Token).ConfigureAwait(false) is { } job)
            {
                // A job whose lock was lost while it waited is another worker's by now.
                if (job.Session.TryHandOut(job.Lock))
                {
                    yield return job;
                }
            }
        }
        finally
        {
            CountReader(-1);
        }

        if (lifetime.Failure is { } failure)
        {
            throw new QueueException(failure.Error, failure.Message, failure.InnerException);
        }

        cancellation.ThrowIfCancellationRequested();
    }

    private void CountReader(int change)
    {
        lock (_gate)
        {
            _readers += change;
        }
    }

    /// <returns>Null when the token is cancelled.</returns>
    private async ValueTask<QueueJob?> TakeAsync(CancellationToken ending)
    {
        for (var hasWaited = false; ; hasWaited = true)
        {
            Task arrival;
            lock (_gate)
            {
                _waiting -= hasWaited ? 1 : 0;
                if (ending.IsCancellationRequested)
                {
                    return null;
                }

                if (_jobs.TryDequeue(out var job))
                {
                    _unread[job.Session]--;
                    return job;
                }

                _waiting++;
                arrival = _arrival.Task;
                foreach (var session in _unread.Keys)
                {
                    session.Wake();
                }
            }

            await arrival.WaitAsync(ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ending.IsCancellationRequested)
            {
                // Otherwise the reader's code would go on in the thread that cancels, which may be one of the loops.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            }
        }
    }
}
