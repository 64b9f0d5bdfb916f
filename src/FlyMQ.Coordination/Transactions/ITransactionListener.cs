namespace FlyMQ.Coordination.Transactions;

/// <summary>The world outside a <see cref="TransactionShard"/>. No member may block.</summary>
public interface ITransactionListener
{
    /// <summary>
    /// The outcome of a transaction is committed. The listener writes the markers, and then has the shard call
    /// <see cref="TransactionShard.Complete"/>. The shard repeats this call until then. Called on any thread.
    /// </summary>
    void Decided(string transactionalId, TransactionState state);

    /// <summary>A transaction has all its markers.</summary>
    void Completed(bool isCommitted);

    /// <summary>A transaction is being aborted, because its time is over.</summary>
    void TimedOut(string transactionalId, TransactionState state);
}
