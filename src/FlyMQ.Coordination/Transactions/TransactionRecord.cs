using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Transactions;

/// <summary>A record of <c>__transaction_state</c>, in Kafka's format.</summary>
public sealed record TransactionRecord(string Id, TransactionState? State) : CoordinatorRecord
{
    private const short KeyVersion = 0,
        ValueVersion = 1,
        RaisingVersion = 2;

    /// <summary>The numbers of a state, and what a batch adds to each record.</summary>
    private const int MinBytes = 100;

    /// <summary>The host that the id's memory is charged to. The log does not keep it.</summary>
    internal string Payer { get; init; } = "";

    public override long Bytes
    {
        get
        {
            var (bytes, last) = ((long)MinBytes + Id.Length, "");
            foreach (var (topic, _) in State?.Partitions ?? TransactionState.NoPartitions)
            {
                (bytes, last) = (bytes + sizeof(int) + (topic == last ? 0 : topic.Length + sizeof(int)), topic);
            }

            return bytes;
        }
    }

    public override bool IsTombstone => State is null;

    /// <returns>Null for records of other kinds.</returns>
    /// <exception cref="Protocol.Wire.MalformedMessageException">The bytes are not what their version says.</exception>
    public static TransactionRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value) =>
        VersionPrefixed.PeekVersion(key) == KeyVersion
            ? new TransactionRecord(
                VersionPrefixed.Decode<TransactionLogKey>(key).TransactionalId,
                value is { } bytes ? StateOf(VersionPrefixed.Decode<TransactionLogValue>(bytes)) : null
            )
            : null;

    public override (byte[] Key, byte[]? Value) Encode() =>
        (
            VersionPrefixed.Encode(new TransactionLogKey { TransactionalId = Id }, KeyVersion),
            State is null ? null : VersionPrefixed.Encode(ValueOf(State), ValueVersion)
        );

    private static TransactionLogValue ValueOf(TransactionState state) =>
        new()
        {
            ProducerId = state.Producer.Id,
            ProducerEpoch = state.Producer.Epoch,
            TransactionTimeoutMs = state.TimeoutMs,
            TransactionStatus = (sbyte)state.Status,
            TransactionPartitions =
            [
                .. state.Partitions.GroupBy(
                    partition => partition.Topic,
                    partition => partition.Partition,
                    (topic, indexes) =>
                        new TransactionLogValue.PartitionsSchema { Topic = topic, PartitionIds = [.. indexes] }
                ),
            ],
            TransactionLastUpdateTimestampMs = state.UpdatedMs,
            TransactionStartTimestampMs = state.StartedMs,
            PreviousProducerId = state.Previous.Id,
            PreviousProducerEpoch = state.Previous.Epoch,
            NextProducerId = state.NextProducerId,
            ClientTransactionVersion = state.RaisedEpoch ? RaisingVersion : (short)0,
            TransactionNumber = state.Number,
        };

    private static TransactionState StateOf(TransactionLogValue value) =>
        new(
            new ProducerIdentity(value.ProducerId, value.ProducerEpoch),
            value.TransactionTimeoutMs,
            (TransactionStatus)value.TransactionStatus,
            value.TransactionLastUpdateTimestampMs
        )
        {
            Partitions = TransactionState.NoPartitions.Union(
                (value.TransactionPartitions ?? []).SelectMany(
                    topic => topic.PartitionIds,
                    (topic, index) => (topic.Topic, index)
                )
            ),
            StartedMs = value.TransactionStartTimestampMs,
            Number = value.TransactionNumber,
            Previous = new ProducerIdentity(value.PreviousProducerId, value.PreviousProducerEpoch),
            NextProducerId = value.NextProducerId,
            RaisedEpoch = value.ClientTransactionVersion >= RaisingVersion,
        };
}
