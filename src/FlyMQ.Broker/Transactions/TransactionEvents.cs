using FlyMQ.Protocol;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Transactions;

/// <summary>Log lines of the transaction coordinator (ids 6100–6199).</summary>
public sealed partial class TransactionEvents(ILogger logger)
{
    [LoggerMessage(
        6100,
        LogLevel.Information,
        "The transaction of {TransactionalId} (producer {ProducerId}) is aborted: it was open for longer than its "
            + "transaction.timeout.ms of {TimeoutMs}."
    )]
    public partial void TimedOut(string transactionalId, long producerId, int timeoutMs);

    [LoggerMessage(
        6101,
        LogLevel.Warning,
        "The transaction of {TransactionalId} cannot end yet: {Topic}-{Partition} takes no marker ({Error}). "
            + "The coordinator keeps trying, and the producer cannot begin another transaction meanwhile."
    )]
    public partial void MarkerDelayed(string transactionalId, string topic, int partition, ErrorCode error);

    [LoggerMessage(6102, LogLevel.Error, "Writing the markers of {TransactionalId} has failed, and begins again.")]
    public partial void MarkersFailed(Exception exception, string transactionalId);

    [LoggerMessage(6103, LogLevel.Debug, "Node {Node} did not answer a request about a transaction: {Reason}")]
    public partial void NoAnswer(int node, string reason);

    [LoggerMessage(
        6104,
        LogLevel.Warning,
        "{Principal} has ended the transaction of producer {ProducerId} with WriteTxnMarkers ({Outcome})."
    )]
    public partial void EndedByHand(string principal, long producerId, string outcome);

    [LoggerMessage(
        6105,
        LogLevel.Warning,
        "A new transactional id does not fit into {Key} ({Limit} bytes), and has to wait. Raise that setting, or lower "
            + "transactions.id_expiration_ms."
    )]
    public partial void NoRoomForId(string key, long limit);

    [LoggerMessage(
        6106,
        LogLevel.Warning,
        "Open transactions fill their share of {Key} ({Limit} bytes), and further ones have to wait. Raise that setting."
    )]
    public partial void NoRoomForTransaction(string key, long limit);

    /// <summary>Clients choose these names, and some are longer than a log line should be.</summary>
    public static string Short(string id) =>
        id.Length > 100 ? $"{id[..(char.IsHighSurrogate(id[99]) ? 99 : 100)]}…" : id;
}
