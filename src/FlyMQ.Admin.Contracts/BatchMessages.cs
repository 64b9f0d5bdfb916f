using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>
/// The index of an answer with record batches. The answer has the index's size as four bytes, big-endian, then the
/// index as JSON, and then the batches of each partition in the index's order.
/// </summary>
/// <param name="PartitionCount">The partitions that the topic has now.</param>
public sealed record BatchIndex(string TopicId, int PartitionCount, IReadOnlyList<PartitionBatches> Partitions);

/// <param name="Next">The offset to ask for next.</param>
/// <param name="End">The end of the records that the reader may see now.</param>
/// <param name="Bytes">The size of its batches. The first one may begin before the offset that was asked for.</param>
/// <param name="Until">The offset for the parameter <c>until</c>.</param>
public sealed record PartitionBatches(
    int Partition,
    long Next,
    long End,
    int Bytes,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] long? Until = null
);

/// <param name="Batches">One for each batch of the request, in its order.</param>
public sealed record ProducedBatches(bool DryRun, IReadOnlyList<ProducedBatch> Batches, TopicLimits Topic)
{
    /// <summary>For <c>new_producer</c>, with the epoch 0. Null in a dry run, and if the cluster cannot give one now.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ProducerId { get; init; }
}

/// <param name="Offset">That of its first record. Null in a dry run, and after an error.</param>
/// <param name="Record">The place in the batch, from 0, of the first record that has caused the error.</param>
public sealed record ProducedBatch(
    int Partition,
    long? Offset,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Error = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] int? Record = null
);

/// <summary>What a producer has to know to build a topic's batches.</summary>
/// <param name="Offline">The partitions without a leader.</param>
/// <param name="MaxBatchBytes">The largest batch, as it is sent.</param>
/// <param name="MaxRecordBytes">The largest record, before compression.</param>
/// <param name="Timestamp">The broker's clock, in milliseconds since 1970.</param>
public sealed record TopicLimits(
    int Partitions,
    IReadOnlyList<int> Offline,
    int MaxBatchBytes,
    int MaxRecordBytes,
    long Timestamp
);
