namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>The state of a transactional id; the absence of a value deletes it.</summary>
[WireData(0, 1, FlexibleSince = 1)]
public sealed partial class TransactionLogValue
{
    public long ProducerId { get; set; }

    public short ProducerEpoch { get; set; }

    public int TransactionTimeoutMs { get; set; }

    public sbyte TransactionStatus { get; set; }

    public List<PartitionsSchema>? TransactionPartitions { get; set; }

    public long TransactionLastUpdateTimestampMs { get; set; }

    public long TransactionStartTimestampMs { get; set; }

    [Since(1), Tag(0), Ignorable]
    public long PreviousProducerId { get; set; } = -1;

    [Since(1), Tag(1), Ignorable]
    public long NextProducerId { get; set; } = -1;

    [Since(1), Tag(2), Ignorable]
    public short ClientTransactionVersion { get; set; }

    /// <summary>The epoch that goes with <see cref="PreviousProducerId"/>. FlyMQ's own field, which Kafka skips.</summary>
    [Since(1), Tag(10_000), Ignorable]
    public short PreviousProducerEpoch { get; set; } = -1;

    /// <summary>How many transactions the id has begun. FlyMQ's own field, which Kafka skips.</summary>
    [Since(1), Tag(10_001), Ignorable]
    public long TransactionNumber { get; set; }

    public sealed partial class PartitionsSchema
    {
        public string Topic { get; set; } = "";

        public List<int> PartitionIds { get; set; } = [];
    }
}
