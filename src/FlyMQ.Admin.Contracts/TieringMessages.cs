using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <param name="HasBucket">The settings of the node that answers name a bucket.</param>
/// <param name="CatalogTime">The time of the newest copy of the metadata in the bucket. Null before the first.</param>
/// <param name="Stranger">The key of another cluster's catalog, which stops tiering. Null without one.</param>
/// <param name="RestoringPartitions">Those that still read from the source of their restore.</param>
/// <param name="Problems">Those of the nodes' health that concern the bucket.</param>
/// <param name="Losses">The first 1,000 partitions of which the bucket lacks records.</param>
public sealed record TieringInfo(
    bool HasBucket,
    long TrashHours,
    DateTimeOffset? CatalogTime,
    string? Stranger,
    int RestoringPartitions,
    IReadOnlyList<HealthProblem> Problems,
    IReadOnlyList<int> MissingNodes,
    IReadOnlyList<BucketLoss>? Losses = null
);

/// <summary>The records of a partition that the bucket lacks. Whole ones may lie between the first and the last.</summary>
/// <param name="Offsets">The number of lost offsets.</param>
/// <param name="State">mending; lost, if the leader has no copy or the topic is deleted; or giving_up.</param>
public sealed record BucketLoss(
    string Topic,
    int Partition,
    long FirstOffset,
    long LastOffset,
    long Offsets,
    string State
);

/// <summary>A deleted topic whose records are still in the bucket.</summary>
public sealed record TrashInfo(
    string Name,
    string Id,
    int Partitions,
    long RemoteBytes,
    DateTimeOffset DeletedAt,
    DateTimeOffset ExpiresAt
);

/// <param name="Plan">The field of a dry run's answer. It agrees to that answer's losses. Only a dry run needs none.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record AdoptStranger(string? Plan = null);

/// <param name="Plan">Changes with the catalog, with the partitions that are reset, and with the losses.</param>
/// <param name="Catalog">The key of the other cluster's newest catalog. Empty if the bucket has lost all of the cluster's objects.</param>
/// <param name="CatalogTime">By the store's clock. What the other cluster has uploaded since is deleted.</param>
/// <param name="Partitions">Those that change.</param>
/// <param name="Trash">The catalog's tiered topics that this cluster lacks. They go to its trash.</param>
public sealed record AdoptionResult(
    bool DryRun,
    string Plan,
    string Catalog,
    DateTimeOffset CatalogTime,
    IReadOnlyList<AdoptedOffsets> Partitions,
    IReadOnlyList<LostOffsets> Losses,
    IReadOnlyList<TrashInfo> Trash
);

/// <summary>A partition's offsets after an adoption.</summary>
/// <param name="Reset">Its replicas are emptied, and begin again at the tiered end.</param>
public sealed record AdoptedOffsets(string Topic, int Partition, long StartOffset, long TieredEndOffset, bool Reset);

/// <summary>Records that an adoption gives up, and of which no other copy is known.</summary>
public sealed record LostOffsets(string Topic, int Partition, long FirstOffset, long LastOffset, string Reason);

/// <param name="Time">A restore has all records that the backed-up topics had committed then.</param>
/// <param name="LeftOutTopics">The number of topics that the backup lacks, without the brokers' own.</param>
/// <param name="LeftOut">The first 1,000 of them.</param>
public sealed record BackupResult(
    bool DryRun,
    DateTimeOffset Time,
    int Topics,
    int Partitions,
    int LeftOutTopics,
    IReadOnlyList<LeftOutTopic> LeftOut
);

public sealed record LeftOutTopic(string Name, string Reason);
