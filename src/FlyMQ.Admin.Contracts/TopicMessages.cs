using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <param name="Records">Without markers, aborted records and those that compaction has removed. Null if a leader did not answer.</param>
/// <param name="Bytes">The size of the leaders' logs. Null if a leader did not answer.</param>
/// <param name="RecordsIn">All records that the present leaders have taken since they started. Two answers give a rate. Null if a leader did not answer.</param>
/// <param name="Operations">What the user may do with it, such as <c>Read</c> and <c>Delete</c>.</param>
public sealed record TopicInfo(
    string Name,
    string Id,
    bool Internal,
    int Partitions,
    int ReplicationFactor,
    int UnderReplicatedPartitions,
    int OfflinePartitions,
    long? Records,
    long? Bytes,
    long? RecordsIn,
    IReadOnlyList<string> Operations
)
{
    /// <summary>Those that do not count as offline, though their leader did not answer.</summary>
    public int? PartitionsWithLeaderDown { get; init; }

    /// <summary>Those that do not count as under-replicated, though a replica did not answer.</summary>
    public int? PartitionsWithReplicaDown { get; init; }

    /// <summary>The records that were produced in a second, during the last five seconds. Null if that is not known.</summary>
    public double? RecordsPerSecond { get; init; }

    /// <summary>True if <c>cleanup.policy</c> has <c>compact</c>. Null for a user who may not read the topic's configuration.</summary>
    public bool? Compacted { get; init; }

    /// <summary>The most records that retention would take now. Null unless it is held since a restore.</summary>
    public long? HeldRecords { get; init; }

    /// <summary>The size of its records in the bucket. Null unless the topic is tiered.</summary>
    public long? RemoteBytes { get; init; }

    /// <summary>The bytes that wait for their upload. Those of segments that are uploaded in part are estimated.</summary>
    public long? UploadLagBytes { get; init; }

    /// <summary>The time that the oldest committed record has waited for its upload.</summary>
    public double? UploadLagSeconds { get; init; }

    /// <summary>The mirror that copies it, so that it takes no producers. Null if there is none.</summary>
    public string? Mirror { get; init; }
}

/// <summary>The offsets and the size are null if the leader did not answer.</summary>
/// <param name="Leader">Null for an offline partition.</param>
/// <param name="EndOffset">The high watermark.</param>
public sealed record PartitionInfo(
    int Partition,
    int? Leader,
    int LeaderEpoch,
    IReadOnlyList<int> Replicas,
    IReadOnlyList<int> Isr,
    long? StartOffset,
    long? EndOffset,
    long? Bytes
)
{
    /// <summary>Without markers, aborted records and those that compaction has removed.</summary>
    public long? Records { get; init; }

    /// <summary>The size of its records in the bucket. Null unless the topic is tiered.</summary>
    public long? RemoteBytes { get; init; }

    /// <summary>The first offset on the leader's disk, in a tiered topic.</summary>
    public long? LocalStartOffset { get; init; }

    /// <summary>The offset after the last record in the bucket.</summary>
    public long? TieredEndOffset { get; init; }

    /// <summary>The bytes that wait for their upload. Those of a segment that is uploaded in part are estimated.</summary>
    public long? UploadLagBytes { get; init; }

    /// <summary>The time that the oldest committed record has waited for its upload.</summary>
    public double? UploadLagSeconds { get; init; }
}

/// <param name="Value">Null for a secret.</param>
/// <param name="Source">Kafka's name in lower case, such as <c>dynamic_topic_config</c> or <c>default_config</c>.</param>
/// <param name="IsSet">True if the value was set for this very resource.</param>
public sealed record ConfigInfo(
    string Name,
    string? Value,
    string Source,
    bool IsSet,
    bool ReadOnly,
    string? Description
);

/// <param name="Partitions">Null for the broker's default, as is <paramref name="ReplicationFactor"/>.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record CreateTopic(
    string Name,
    int? Partitions = null,
    short? ReplicationFactor = null,
    IReadOnlyDictionary<string, string>? Configs = null
);

public sealed record CreatedTopic(bool DryRun, string Name, int Partitions, int ReplicationFactor);

/// <param name="Configs">The keys to change. A null value goes back to the default.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ChangeConfigs(IReadOnlyDictionary<string, string?> Configs);

/// <param name="Count">The number of partitions that the topic has afterwards.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record AddPartitions(int Count);

/// <summary>Deletes records: all of them, or those before an offset or a time.</summary>
/// <param name="Partitions">Null for all.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record PurgeTopic(
    IReadOnlyList<int>? Partitions = null,
    long? BeforeOffset = null,
    DateTimeOffset? BeforeTime = null
);

/// <param name="Records">The records that are deleted, without markers, aborted and compacted ones.</param>
public sealed record PurgeResult(bool DryRun, long Records, IReadOnlyList<PurgedPartition> Partitions)
{
    /// <summary>How the position was read, as a sentence.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Understood { get; init; }

    /// <summary>True if everything was as the request asks already.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Unchanged { get; init; }

    /// <summary>True if <see cref="Records"/> is not exact, and there may be fewer.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool UpperBound { get; init; }

    /// <summary>Sentences if records from before the time remain behind newer ones, or may.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LeftOut { get; init; }

    /// <summary>How the records can be restored from the bucket, in sentences. Null if they cannot.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? WayBack { get; init; }
}

public sealed record PurgedPartition(int Partition, long OldStartOffset, long NewStartOffset);
