using System.Text.Json.Serialization;

namespace FlyMQ.Client.Admin;

/// <param name="State">Kafka's name, such as <c>Ongoing</c> or <c>CompleteCommit</c>.</param>
/// <param name="StartedAt">Null unless a transaction is open.</param>
public sealed record TransactionInfo(
    string Id,
    string State,
    int Coordinator,
    long ProducerId,
    int ProducerEpoch,
    int TimeoutMs,
    DateTimeOffset? StartedAt,
    IReadOnlyList<TopicPartitions> Topics
);

/// <summary>A producer that a partition remembers.</summary>
/// <param name="TransactionStartOffset">The first offset of its open transaction; null if it has none.</param>
/// <param name="Hanging">True if no coordinator knows of that transaction, so that only an abort can end it.</param>
public sealed record ProducerInfo(
    int Partition,
    long ProducerId,
    int ProducerEpoch,
    int LastSequence,
    long LastTimestamp,
    long? TransactionStartOffset,
    bool Hanging
);

/// <summary>Aborts the hanging transaction that begins at an offset.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record AbortTransaction(int Partition, long StartOffset);
