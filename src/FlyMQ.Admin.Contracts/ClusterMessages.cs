using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>The user of a request, and that user's rights.</summary>
/// <param name="Authorization">False if the broker checks no rights.</param>
/// <param name="Cluster">The operations that the user may do on the cluster, such as <c>Alter</c>.</param>
/// <param name="CanCreateTopics">True if there is a name under which the user may create a topic.</param>
/// <param name="Audit">True if the broker keeps an audit trail.</param>
/// <param name="NodeId">The node that answered.</param>
public sealed record Me(
    string User,
    bool Authorization,
    IReadOnlyList<string> Cluster,
    bool CanCreateTopics,
    bool Audit,
    int NodeId,
    string Version
);

/// <param name="Status"><c>healthy</c>, <c>degraded</c> or <c>unhealthy</c>.</param>
/// <param name="NodeId">The node that answered.</param>
/// <param name="Controller">The leader of the metadata quorum; null while there is none.</param>
/// <param name="UnderReplicatedPartitions">By the metadata, which stands still while there is no controller.</param>
/// <param name="OfflinePartitions">By the metadata, which stands still while there is no controller.</param>
/// <param name="Problems">The reasons of the status, of all nodes.</param>
/// <param name="MetadataVersion">The finalised <c>metadata.version</c>.</param>
/// <param name="LatestMetadataVersion">The highest that the answering node reads.</param>
public sealed record ClusterInfo(
    string ClusterId,
    string Status,
    int NodeId,
    int? Controller,
    int Topics,
    int Partitions,
    int UnderReplicatedPartitions,
    int OfflinePartitions,
    IReadOnlyList<NodeInfo> Nodes,
    IReadOnlyList<HealthProblem> Problems,
    int? MetadataVersion = null,
    int? LatestMetadataVersion = null
)
{
    /// <summary>Those that do not count as offline, though their leader did not answer.</summary>
    public int? PartitionsWithLeaderDown { get; init; }

    /// <summary>Those that do not count as under-replicated, though a replica did not answer.</summary>
    public int? PartitionsWithReplicaDown { get; init; }
}

/// <summary>One node. The fields from <paramref name="Version"/> on are null if it did not answer.</summary>
/// <param name="Address">Where Kafka clients reach it; null if it has never registered.</param>
/// <param name="State"><c>up</c>, <c>fenced</c> (it answers, but serves no clients) or <c>down</c>.</param>
/// <param name="Status"><c>healthy</c>, <c>degraded</c> or <c>unhealthy</c>.</param>
/// <param name="QuorumRole"><c>leader</c>, <c>follower</c> or <c>observer</c>.</param>
/// <param name="Leaders">The partitions that it leads.</param>
/// <param name="MetadataOffset">The last change of the metadata that it has applied.</param>
public sealed record NodeInfo(
    int Id,
    string? Address,
    string? Rack,
    string State,
    string Status,
    string QuorumRole,
    int Leaders,
    int Replicas,
    string? Version,
    double? UptimeSeconds,
    long? MetadataOffset,
    long? MemoryBytes,
    int? Connections,
    DiskInfo? Disk
)
{
    /// <summary>It gets no new replicas.</summary>
    public bool Cordoned { get; init; }
}

/// <param name="LogBytes">The size of the node's partitions.</param>
public sealed record DiskInfo(string Path, long TotalBytes, long FreeBytes, long LogBytes);

/// <param name="Node">Null for a problem of the whole cluster.</param>
/// <param name="Reason">A code that does not change between versions, as in <c>/health</c>.</param>
/// <param name="Severe">True if some work is not being done.</param>
public sealed record HealthProblem(int? Node, string Reason, string Message, bool Severe);

/// <summary>The traffic of the whole cluster, or of one topic. That of a topic has no latencies.</summary>
/// <param name="History">The last hour, oldest first. The last point is the present rate.</param>
public sealed record Overview(int StepSeconds, IReadOnlyList<TrafficPoint> History, IReadOnlyList<int> MissingNodes);

/// <summary>Rates per second during the step that ends at <paramref name="Time"/>.</summary>
/// <param name="Produce">Null if no produce request was answered.</param>
/// <param name="Fetch">Without the wait for records. Null if no fetch returned any.</param>
public sealed record TrafficPoint(
    DateTimeOffset Time,
    double RecordsIn,
    double RecordsOut,
    double BytesIn,
    double BytesOut,
    Percentiles? Produce,
    Percentiles? Fetch
)
{
    /// <summary>True if the part of a node is missing. The rates are lower bounds then.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Incomplete { get; init; }
}

public sealed record Percentiles(double P50Ms, double P99Ms, double P999Ms);

/// <summary>One connection of a Kafka client.</summary>
/// <param name="Software">The name and version of its library.</param>
public sealed record ClientConnectionInfo(
    int Node,
    long Connection,
    string Listener,
    string Address,
    string User,
    string? ClientId,
    string Software
);

/// <param name="TookMs">Without the stage <c>purgatory</c>, in which there was nothing to answer with.</param>
/// <param name="Stages">In the order in which the request passed them.</param>
public sealed record SlowRequestInfo(
    int Node,
    DateTimeOffset Time,
    string Api,
    int Version,
    int Bytes,
    double TookMs,
    IReadOnlyList<StageTime> Stages,
    string? ClientId,
    string ClientAddress,
    string ClientSoftware,
    string? Topic,
    string? Error,
    string? TraceId
);

public sealed record StageTime(string Stage, double Ms);

/// <param name="Intact">True if every node answered, and no trail has a problem.</param>
public sealed record AuditVerification(bool Intact, IReadOnlyList<TrailCheck> Trails, IReadOnlyList<int> MissingNodes);

/// <param name="Problem">The first place where the trail is not as it was written; null if there is none.</param>
public sealed record TrailCheck(int Node, long Lines, long FirstSeq, long LastSeq, string LastHash, string? Problem);
