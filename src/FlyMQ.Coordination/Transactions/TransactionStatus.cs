namespace FlyMQ.Coordination.Transactions;

/// <summary>The states of a transactional id, with Kafka's names and numbers.</summary>
public enum TransactionStatus : sbyte
{
    Empty = 0,
    Ongoing = 1,
    PrepareCommit = 2,
    PrepareAbort = 3,
    CompleteCommit = 4,
    CompleteAbort = 5,
}
