using FlyMQ.Broker.Cluster;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Guarding;
using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Mirroring;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Probing;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Quotas;
using FlyMQ.Broker.Telemetry;
using FlyMQ.Broker.Tiering;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Files.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Nodes;
using FlyMQ.Partitions;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Bearer;
using FlyMQ.Security.Sasl;
using FlyMQ.Storage;
using FlyMQ.Tiering;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker;

/// <summary>The parts that the composition root chooses for a broker.</summary>
public sealed record BrokerParts
{
    public required int NodeId { get; init; }

    public string? Rack { get; init; }

    public required string DataDir { get; init; }

    public required IReadOnlyList<ListenerBinding> Listeners { get; init; }

    /// <summary>The address that clients are told, by listener. Without a port it is the one that the listener got.</summary>
    public required IReadOnlyDictionary<string, (string Host, int? Port)> Advertised { get; init; }

    public required IMetadataQuorum Metadata { get; init; }

    /// <summary>The connections to the other nodes of the cluster; null on a single node.</summary>
    public INodeNetwork? Nodes { get; init; }

    /// <summary>Names the data folder. It is durable, and new when the folder was wiped.</summary>
    public Guid DirectoryId { get; init; }

    /// <summary>What this process registers as; null for a random id.</summary>
    internal Guid? IncarnationId { get; init; }

    /// <summary>Stores the next generation of a cluster node's folder, and returns it; null if the folder keeps none.</summary>
    internal Func<FolderGeneration>? AdvanceGeneration { get; init; }

    public required ILogStore Logs { get; init; }

    public required ConfigResolver Configs { get; init; }

    public required NetworkLimits Network { get; init; }

    public WorkLimits Work { get; init; } = WorkLimits.Plenty;

    public MemoryGuard Guard { get; init; } = MemoryGuard.None;

    /// <summary>The rules of authentication, for listeners that have it.</summary>
    public SaslOptions Sasl { get; init; } = new();

    /// <summary>Checks the tokens of OAUTHBEARER; null where that is not enabled.</summary>
    public BearerTokens? Bearer { get; init; }

    /// <summary>The certificates of listeners that have TLS.</summary>
    public TlsOptions Tls { get; init; } = new();

    /// <summary>Is told who logs in and out; null when nobody wants to know.</summary>
    public IAuthenticationObserver? Authentication { get; init; }

    /// <summary>The time that clients' quotas look back on.</summary>
    public QuotaWindows Quotas { get; init; } = new();

    public ReplicationOptions Replication { get; init; } = new();

    /// <inheritdoc cref="Metadata.Commands.RegisterBroker.MayHaveLostRecords"/>
    public bool MayHaveLostRecords { get; init; }

    /// <summary>The last process has not stopped cleanly, or the folder cannot prove that it has.</summary>
    internal bool HasCrashed { get; init; }

    /// <summary>The age of the health probe's write to the data folder; 0 while there is none.</summary>
    internal Func<long> ProbeMs { get; init; } = static () => 0;

    public required FetchLimits Fetch { get; init; }

    public required TopicDefaults Topics { get; init; }

    public required CoordinatorOptions Groups { get; init; }

    public required ProducerOptions Producers { get; init; }

    /// <summary>The bounds on how many topics, partitions and groups have metrics of their own.</summary>
    public required MeasuringLimits Measuring { get; init; }

    public required TelemetryLimits Telemetry { get; init; }

    /// <summary>Passes clients' own metrics on; null when they go nowhere.</summary>
    public IClientMetricsForwarder? ClientMetrics { get; init; }

    /// <summary>Decides which requests are traced; null when none is.</summary>
    public RequestTracing? Tracing { get; init; }

    /// <summary>The settings by which the broker writes to itself now and then.</summary>
    public CanaryOptions Canary { get; init; } = new() { Enabled = false };

    /// <summary>Decides who may do what; null when everybody may do everything.</summary>
    public Authorizer? Authorizer { get; init; }

    /// <summary>The record of who did what.</summary>
    public IAuditTrail Audit { get; init; } = NoAuditTrail.Instance;

    /// <summary>Wraps the handler of clients' produces; null for the handler as it is.</summary>
    internal ProduceDecorator? AroundProduce { get; init; }

    /// <summary>Checks the records of topics that ask for it; null in a broker without a schema registry.</summary>
    internal NewSchemaCheck? SchemaChecks { get; init; }

    /// <summary>Makes the bucket of tiered storage, at its first use. The broker disposes it. Null without one, and no topic can be tiered then.</summary>
    internal Func<IObjectStore>? NewObjectStore { get; init; }

    /// <summary>That bucket, and the folder of all keys in it.</summary>
    internal BucketAddress BucketAddress { get; init; } = new(StoreKind.S3, "", "");

    /// <summary>Null for the defaults.</summary>
    internal TieringOptions? Tiering { get; init; }

    /// <inheritdoc cref="TierParts.MovedAt"/>
    internal long? MovedAt { get; init; }

    /// <summary>The limits of the log cleaner as they are now. They hold for compaction in the bucket too.</summary>
    internal Func<Storage.Compaction.CleanerOptions>? CleanerNow { get; init; }

    internal TierSettings TierSettings => new(NodeId, NewObjectStore, BucketAddress, Tiering ?? new(), Producers, Time, Loggers.CreateLogger("FlyMQ.Tiering")) { MovedAt = MovedAt, CleanerNow = CleanerNow, Configs = Configs };

    /// <summary>Encrypts the credentials of mirrors.</summary>
    internal SourceSeal SourceSeal { get; init; } = new(clusterSecret: null);

    public required TimeProvider Time { get; init; }

    /// <summary>Makes the background jobs, on the clock of <see cref="Time"/>.</summary>
    public required JobBoard Jobs { get; init; }

    public required ILoggerFactory Loggers { get; init; }

    /// <summary>The levels of <see cref="Loggers"/>, which clients can read and change.</summary>
    public required LogLevels LogLevels { get; init; }

    /// <summary>Told, with the reason, when the broker cannot go on.</summary>
    public required Action<string> Failed { get; init; }
}
