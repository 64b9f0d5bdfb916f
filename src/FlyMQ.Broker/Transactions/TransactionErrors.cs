using FlyMQ.Protocol;

namespace FlyMQ.Broker.Transactions;

/// <summary>Errors of transactions for clients that do not know the newer ones.</summary>
internal static class TransactionErrors
{
    /// <param name="knowsFenced">Whether the request's version has PRODUCER_FENCED (KIP-588).</param>
    /// <param name="knowsAbortable">Whether it has TRANSACTION_ABORTABLE (KIP-890).</param>
    public static ErrorCode ForClient(this ErrorCode error, bool knowsFenced = true, bool knowsAbortable = true) =>
        error switch
        {
            ErrorCode.ProducerFenced when !knowsFenced => ErrorCode.InvalidProducerEpoch,
            ErrorCode.TransactionAbortable when !knowsAbortable => ErrorCode.InvalidTxnState,
            _ => error,
        };
}
