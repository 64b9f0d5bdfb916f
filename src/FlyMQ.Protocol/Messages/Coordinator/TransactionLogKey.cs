namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>The key of a record in <c>__transaction_state</c>.</summary>
[WireData(0, 0)]
public sealed partial class TransactionLogKey
{
    public string TransactionalId { get; set; } = "";
}
