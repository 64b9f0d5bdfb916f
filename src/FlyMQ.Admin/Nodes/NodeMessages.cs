using System.Text.Json.Serialization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Offsets;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Groups;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.Tiering.Adopting;

namespace FlyMQ.Admin.Nodes;

/// <summary>Numbers are never reused.</summary>
public enum ReportKind
{
    Status = 1,
    Traffic = 2,
    Topics = 3,
    Groups = 4,
    LagHistory = 5,
    Clients = 6,
    SlowRequests = 7,
    Trail = 8,

    GroupActivity = 20,
    GroupReading = 21,
    TopicTraffic = 22,
    QueuePlaces = 23,
    LedQueue = 24,
    StoredQueue = 25,
    Mirror = 30,

    /// <summary>Commits a source's offsets, and reports what has become of them.</summary>
    MirroredOffsets = 31,

    /// <summary>Like <see cref="Mirror"/>, with the producers' last markers. It needs metadata.version 36.</summary>
    MirroredTransactions = 38,
    Adoption = 40,

    // This needs metadata.version 36.
    RecordCounts = 60,
}

/// <summary>Asks a node for figures that no Kafka request has. The asking node has checked its user's rights.</summary>
/// <param name="Topics">The topics of <see cref="ReportKind.Topics"/>.</param>
/// <param name="Group">One group, with its partitions; null for all groups.</param>
/// <param name="Catalog">The key of the stranger's catalog that <see cref="ReportKind.Adoption"/> is about.</param>
public sealed record ReportRequest(
    ReportKind Kind,
    IReadOnlyList<string>? Topics = null,
    string? Group = null,
    QueueQuestion? Queue = null,
    string? Mirror = null,
    IReadOnlyList<MirroredGroup>? Offsets = null,
    string? Catalog = null,
    IReadOnlyList<RecordRange>? Ranges = null
);

/// <summary>A node's answer. Only the field that was asked for is set.</summary>
public sealed record NodeReport(
    int Node,
    NodeStatus? Status = null,
    IReadOnlyList<TrafficSample>? Traffic = null,
    IReadOnlyList<TopicReport>? Topics = null,
    IReadOnlyList<GroupReport>? Groups = null,
    IReadOnlyList<LagPoint>? LagHistory = null,
    IReadOnlyList<ClientConnectionInfo>? Clients = null,
    IReadOnlyList<SlowRequestInfo>? SlowRequests = null,
    TrailCheck? Trail = null,
    GroupActivity? Activity = null,
    GroupReading? Reading = null,
    IReadOnlyList<QueuePlace>? Places = null,
    QueueReport? Queue = null,
    MirrorNodeReport? Mirror = null,
    IReadOnlyList<MirroredCommit>? Commits = null,
    SurveyReport? Survey = null,
    IReadOnlyList<RecordCount?>? Counts = null
);

/// <summary>The offsets of a partition from one, and before another. Only its leader answers with their records' number.</summary>
public sealed record RecordRange(string Topic, int Partition, long From, long To);

/// <param name="IsUpperBound">True if there may be fewer.</param>
public sealed record RecordCount(long Records, bool IsUpperBound);

/// <summary>A node's tiered replicas beside a stranger's catalog.</summary>
/// <param name="Failure">Why they could not be compared, in a sentence.</param>
public sealed record SurveyReport(IReadOnlyList<ReplicaFinding> Replicas, string? Failure = null);

/// <param name="MinFreeBytes">With less free disk space the node refuses records.</param>
public sealed record NodeStatus(
    string Version,
    double UptimeSeconds,
    long MetadataOffset,
    long MemoryBytes,
    int Connections,
    DiskInfo Disk,
    IReadOnlyList<HealthProblem> Problems,
    long MinFreeBytes = 0
);

/// <summary>A node's traffic during one step, per second.</summary>
public sealed record TrafficSample(
    DateTimeOffset Time,
    double RecordsIn,
    double RecordsOut,
    double BytesIn,
    double BytesOut,
    IReadOnlyList<LatencyBucket> Produce,
    IReadOnlyList<LatencyBucket> Fetch
);

/// <summary>The requests whose latency was between two bounds. Nodes may have different bounds.</summary>
public readonly record struct LatencyBucket(float FromMs, float ToMs, int Count);

/// <param name="RecordsIn">Null for a topic that the metrics count together with others.</param>
/// <param name="Partitions">Those that the node leads.</param>
public sealed record TopicReport(
    string Name,
    long? RecordsIn,
    IReadOnlyList<PartitionReport> Partitions,
    double? RecordsPerSecond = null
);

public readonly record struct PartitionReport(
    int Partition,
    long Start,
    long End,
    long Bytes,
    long Records,
    TierReport? Tier = null
);

/// <summary>What only the leader knows of a tiered partition.</summary>
public sealed record TierReport(long LocalStart, long LagBytes, long LagMs);

/// <param name="Members">0 on nodes that do not coordinate the group.</param>
/// <param name="Lags">One for each topic. In the report of one group, one for each partition that the node leads.</param>
public sealed record GroupReport(string Id, int Members, IReadOnlyList<LagReport> Lags);

/// <param name="Partition">Null for a whole topic.</param>
public sealed record LagReport(string Topic, LagInfo Lag, int? Partition = null);

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
)]
[JsonSerializable(typeof(ReportRequest))]
[JsonSerializable(typeof(NodeReport))]
internal sealed partial class NodeJson : JsonSerializerContext;
