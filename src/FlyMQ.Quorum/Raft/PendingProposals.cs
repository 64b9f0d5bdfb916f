namespace FlyMQ.Quorum.Raft;

/// <summary>The proposals of this node that have no answer yet, in the order of their arrival. Safe to call from any thread.</summary>
internal sealed class PendingProposals
{
    private readonly Lock _lock = new();
    private readonly LinkedList<(long Number, TaskCompletionSource Ended)> _pending = [];
    private long _lastNumber;

    /// <returns>The call that ends the proposal.</returns>
    public Action Add()
    {
        lock (_lock)
        {
            var node = _pending.AddLast((++_lastNumber, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)));
            return () =>
            {
                lock (_lock)
                {
                    _pending.Remove(node);
                }

                node.Value.Ended.SetResult();
            };
        }
    }

    /// <summary>Completes when the proposals that are pending now have ended. Later ones do not count.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellation)
    {
        var last = Volatile.Read(ref _lastNumber);
        while (OldestUpTo(last) is { } ended)
        {
            await ended.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    private Task? OldestUpTo(long last)
    {
        lock (_lock)
        {
            return _pending.First?.Value is var (number, ended) && number <= last ? ended.Task : null;
        }
    }
}
