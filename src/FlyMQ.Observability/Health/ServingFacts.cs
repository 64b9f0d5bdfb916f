using FlyMQ.Broker.Probing;
using FlyMQ.Metadata.Raft;
using FlyMQ.Observability.Health;
using FlyMQ.Storage;

namespace FlyMQ.Server.Health;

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

    internal const int MaxNames = 5;

    /// <summary>Some of the <see cref="FencedLogs"/>, as <c>topic-partition</c>.</summary>
    internal IReadOnlyList<string> FencedNames { get; init; } = [];

    /// <summary>Logs that take writes, although a file of theirs is missing or damaged.</summary>
    internal int DamagedLogs { get; init; }

    /// <summary>Partitions of <c>__consumer_offsets</c> that this broker leads.</summary>
    public int GroupShards { get; init; }

    /// <summary>Partitions of <c>__consumer_offsets</c> whose groups are unavailable because they cannot be loaded or written.</summary>
    public int FailedGroupShards { get; init; }

    /// <summary>The same for the partitions of <c>__transaction_state</c>.</summary>
    public int FailedTransactionShards { get; init; }

    /// <summary>The configuration key of a limit on the groups' memory that is nearly reached; null if there is none.</summary>
    public string? NearlyFullGroupMemory { get; init; }

    /// <summary>The partitions in which a share group reads no new job, because too many wait that no worker can get.</summary>
    internal int StuckQueues { get; init; }

    /// <summary>Why tiered storage stands still, in a sentence; null if it does not.</summary>
    internal string? TieringStoppage { get; init; }

    /// <summary>The cluster's partitions of which the bucket lacks records.</summary>
    internal int IncompleteTiers { get; init; }

    /// <summary>Tiered storage has had a failure in the last two minutes.</summary>
    internal bool HasTieringFailed { get; init; }

    /// <summary>Says how many records of restored topics retention would take; null if none.</summary>
    internal string? RetentionHold { get; init; }

    /// <summary>This node is the controller, and a mirror has a stopped partition or cannot follow its source.</summary>
    internal bool IsMirrorFailing { get; init; }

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
    internal ClusterFacts? Cluster { get; init; }

    /// <summary>The other nodes have gone on without this one, or it hears none of them.</summary>
    internal bool IsCutOff { get; init; }

    public int Connections { get; init; }

    public int ConnectionLimit { get; init; }

    /// <summary>The next connection would be refused for <c>network.connection_memory_bytes</c>.</summary>
    public bool ConnectionsLackMemory { get; init; }

    /// <summary>A client from a new address would get in even at the limit (decision 0026).</summary>
    public bool CanAdmitNewAddress { get; init; }

    /// <summary>The listeners by which other machines get in without authentication.</summary>
    public IReadOnlyList<string> Anonymous { get; init; } = [];

    /// <summary>The reason why the broker's certificate is not valid now; null if it is, or there is none.</summary>
    internal string? CertificateInvalidity { get; init; }

    /// <summary>A sentence about an advertised host that the certificate is not for; null if there is none.</summary>
    internal string? MissingCertificateName { get; init; }

    /// <summary>The warning that any authority of the machine may issue the certificates of clients; null if there is no need for one.</summary>
    internal string? ForeignCertificates { get; init; }

    /// <summary>The limit of connections follows from that of open files.</summary>
    public bool IsConnectionLimitOfFiles { get; init; }
}
