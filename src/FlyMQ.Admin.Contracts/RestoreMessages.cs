using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <param name="From">Another cluster in the configured bucket, such as <c>s3://BUCKET/PREFIX/CLUSTER_ID</c>. Null for this cluster.</param>
/// <param name="As">The new topic's name. Null for the same.</param>
/// <param name="Deleted">Takes the deleted topic even if a tiered one has its name now.</param>
/// <param name="At">A time or an age. The topic comes back as the last catalog until then has seen it.</param>
/// <param name="Id">The source topic's, if several have its name.</param>
/// <param name="AllRecords">Also the newest records, even if a transaction then comes back in part.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record RestoreRequest(
    string? From = null,
    string? As = null,
    bool Deleted = false,
    string? At = null,
    string? Id = null,
    bool AllRecords = false
);

/// <summary>The time of a catalog in the bucket, by the store's clock.</summary>
public sealed record RestoreTime(DateTimeOffset Time);

/// <param name="Name">The new topic's.</param>
/// <param name="Source">The folder of the source cluster in the bucket.</param>
/// <param name="DeletedAtMs">Null unless the topic came from the trash.</param>
public sealed record RestoreResult(
    bool DryRun,
    string Name,
    string Source,
    long? DeletedAtMs,
    int ReplicationFactor,
    IReadOnlyList<RestoredPartition> Partitions
)
{
    /// <summary>The time of the catalog that was used. Null unless a time was asked for.</summary>
    public long? AtMs { get; init; }

    /// <summary>What was left out or replaced, and why.</summary>
    public IReadOnlyList<string>? Notes { get; init; }

    /// <inheritdoc cref="TopicInfo.HeldRecords"/>
    public long? HeldRecords { get; init; }

    /// <summary>False if the source has not kept the values that the topic took from its nodes' files.</summary>
    public bool KnowsInherited { get; init; } = true;
}

/// <param name="CompleteUpToMs">The greatest timestamp among its last records. Null without records.</param>
/// <param name="Problem">Names an object that is missing or damaged, without which the records cannot be read.</param>
public sealed record RestoredPartition(
    int Partition,
    long StartOffset,
    long EndOffset,
    long? CompleteUpToMs,
    string? Problem
)
{
    /// <summary>The later offsets that are left out to keep transactions whole.</summary>
    public long LeftOut { get; init; }
}
