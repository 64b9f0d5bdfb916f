namespace FlyMQ.Broker.Transactions;

/// <summary>
/// Lets a savepoint hold back the commits of this node's transactions for a moment. A commit may slip through, so the
/// holder checks <see cref="Decided"/> afterwards. Any thread.
/// </summary>
public sealed class CommitGate
{
    private volatile Task _opened = Task.CompletedTask;
    private long _decided;

    /// <summary>Completes when commits may go on.</summary>
    public Task Opened => _opened;

    /// <summary>Rises before the first marker of a commit is sent.</summary>
    public long Decided => Volatile.Read(ref _decided);

    public void CloseUntil(Task opened) => _opened = opened;

    public void CountDecision() => Interlocked.Increment(ref _decided);
}
