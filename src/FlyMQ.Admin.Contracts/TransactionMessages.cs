using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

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
)
{
    /// <summary>True if it is unknown whether it hangs: a coordinator did not answer, or the user may not describe all transactional ids.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MayHang { get; init; }
}

/// <summary>Aborts the hanging transaction that begins at an offset.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record AbortTransaction(int Partition, long StartOffset);

/// <summary>The oldest open transaction of a partition. Readers of committed records stop at its first record.</summary>
/// <param name="Offset">That of its first record: the last stable offset.</param>
/// <param name="EndOffset">The high watermark.</param>
/// <param name="CommittedRecords">The records behind it that belong to no open or aborted transaction.</param>
/// <param name="IsExact">False if there was too much to count, and there may be more of those.</param>
/// <param name="Timestamp">The earliest time of a batch from the offset on, in milliseconds since 1970.</param>
/// <param name="TransactionalId">Null if the user may not describe it, or if no coordinator knows it.</param>
/// <param name="AgeMs">Null without an id, as is <paramref name="TimeoutMs"/>.</param>
public sealed record OpenTransactionInfo(
    int Partition,
    long Offset,
    long EndOffset,
    long CommittedRecords,
    bool IsExact,
    long? Timestamp,
    long? ProducerId,
    string? TransactionalId = null,
    long? AgeMs = null,
    int? TimeoutMs = null
);
