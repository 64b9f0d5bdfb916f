using FlyMQ.Broker;
using FlyMQ.Broker.Probing;
using FlyMQ.Quorum.Raft;
using FlyMQ.Storage;

namespace FlyMQ.Observability.Health;

/// <summary>Facts about a broker that serves clients. Reading them takes no lock of the message path and never waits.</summary>
public sealed record ServingFacts
{
    /// <summary>The names of the background jobs that have failed.</summary>
    public IReadOnlyList<string> FailedJobs { get; init; } = [];

    /// <summary>Why the store takes no more writes until a restart.</summary>
    public string? StoreFailure { get; init; }

    /// <summary>Produces are refused, or will soon wait, for want of free space.</summary>
    public bool StorageFull { get; init; }

    /// <summary>The journal or the segments could not be written for lack of room, whatever <c>storage.min_free_bytes</c> is.</summary>
    public bool StorageLacksRoom { get; init; }

    /// <summary>Logs that take no more writes.</summary>
    public int FencedLogs { get; init; }

    public const int MaxNames = 5;

    /// <summary>Some of the <see cref="FencedLogs"/>, as <c>topic-partition</c>.</summary>
    public IReadOnlyList<string> FencedNames { get; init; } = [];

    /// <summary>Logs that take writes, although a file of theirs is missing or damaged.</summary>
    public int DamagedLogs { get; init; }

    /// <summary>Partitions of <c>__consumer_offsets</c> that this broker leads.</summary>
    public int GroupShards { get; init; }

    /// <summary>Partitions of <c>__consumer_offsets</c> whose groups are unavailable because they cannot be loaded or written.</summary>
    public int FailedGroupShards { get; init; }

    /// <summary>The same for the partitions of <c>__transaction_state</c>.</summary>
    public int FailedTransactionShards { get; init; }

    /// <summary>The configuration key of a limit on the groups' memory that is nearly reached; null if there is none.</summary>
    public string? NearlyFullGroupMemory { get; init; }

    /// <inheritdoc cref="IFeature.Problems"/>
    public IReadOnlyList<FeatureProblem> FeatureProblems { get; init; } = [];

    /// <summary>Work was refused in the last minute, because it found no memory.</summary>
    public bool RefusedForMemory { get; init; }

    /// <summary>Null when the canary is turned off.</summary>
    public CanaryFacts? Canary { get; init; }

    public StorageProgress Storage { get; init; }

    public MetadataProgress Metadata { get; init; }

    /// <summary>Null while the metadata quorum has no leader.</summary>
    public int? LeaderId { get; init; }

    /// <summary>The cluster has fenced this broker.</summary>
    public bool Fenced { get; init; }

    /// <summary>Null on a single node.</summary>
    public ClusterFacts? Cluster { get; init; }

    /// <summary>The other nodes have gone on without this one, or it hears none of them.</summary>
    public bool IsCutOff { get; init; }

    public int Connections { get; init; }

    public int ConnectionLimit { get; init; }

    /// <summary>The next connection would be refused for <c>network.connection_memory_bytes</c>.</summary>
    public bool ConnectionsLackMemory { get; init; }

    /// <summary>A client from a new address would get in even at the limit (decision 0026).</summary>
    public bool CanAdmitNewAddress { get; init; }

    /// <summary>The listeners by which other machines get in without authentication.</summary>
    public IReadOnlyList<string> Anonymous { get; init; } = [];

    /// <summary>The reason why the broker's certificate is not valid now; null if it is, or there is none.</summary>
    public string? CertificateInvalidity { get; init; }

    /// <summary>A sentence about an advertised host that the certificate is not for; null if there is none.</summary>
    public string? MissingCertificateName { get; init; }

    /// <summary>The warning that any authority of the machine may issue the certificates of clients; null if there is no need for one.</summary>
    public string? ForeignCertificates { get; init; }

    /// <summary>The limit of connections follows from that of open files.</summary>
    public bool IsConnectionLimitOfFiles { get; init; }
}
