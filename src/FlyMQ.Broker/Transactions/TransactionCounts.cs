namespace FlyMQ.Broker.Transactions;

/// <summary>The transactions that this node's coordinator has ended since the start. Any thread.</summary>
public sealed class TransactionCounts
{
    private long _committed,
        _aborted,
        _timedOut;

    public long Committed => Volatile.Read(ref _committed);

    /// <summary>Includes those that have timed out.</summary>
    public long Aborted => Volatile.Read(ref _aborted);

    public long TimedOut => Volatile.Read(ref _timedOut);

    internal void CountEnd(bool isCommitted) => Interlocked.Increment(ref isCommitted ? ref _committed : ref _aborted);

    internal void CountTimeout() => Interlocked.Increment(ref _timedOut);
}
