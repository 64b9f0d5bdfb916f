namespace FlyMQ.Coordination.Transactions;

/// <summary>An id whose transaction is open, or waits for its markers.</summary>
internal sealed class BusyId(TransactionState state, string payer) : StoredId(payer)
{
    /// <summary>Answers read it, on any thread.</summary>
    public volatile bool IsReplaced;

    public override TransactionState State => state;
}
