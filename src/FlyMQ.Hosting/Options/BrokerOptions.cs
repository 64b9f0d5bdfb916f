using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Topics;
using FlyMQ.Observability.Health;
using FlyMQ.Observability.Otlp;
using FlyMQ.Partitions;
using FlyMQ.Quorum.Raft;
using FlyMQ.Replication.Cluster;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Bearer;
using FlyMQ.Security.Sasl;
using FlyMQ.Storage;
using FlyMQ.Tiering;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

/// <summary>The configuration of a broker, as the records that its layers take. <c>new()</c> has every default.</summary>
public sealed record BrokerOptions
{
    public BrokerOptions()
        : this(OptionValues.None, _ => false)
    {
    }

    /// <param name="isSet">Whether a key has a value from outside.</param>
    internal BrokerOptions(OptionValues values, Func<OptionKey, bool> isSet)
    {
        Listeners = ListenerOptions.Of(values);
        Sasl = SecurityKeys.Read(values);
        AdminPassword = values.Get(SecurityKeys.AdminPassword);
        AllowAnonymousMonitoring = values.Get(SecurityKeys.AllowAnonymousMonitoring);
        Tls = TlsKeys.Read(values);
        OAuth = OAuthKeys.Read(values);
        Node = NodeOptions.From(values);
        Cluster = ClusterKeys.Read(values);
        Metadata = MetadataKeys.Read(values);
        Storage = StorageKeys.Read(values);
        Tiering = TieringKeys.Read(values);
        Bucket = BucketKeys.Read(values);
        Audit = AuditKeys.Read(values);
        Network = NetworkKeys.Read(values);
        Quotas = QuotaKeys.Read(values);
        Authorization = AuthorizationKeys.Read(values);
        Fetch = FetchKeys.Read(values);
        Topics = TopicKeys.Read(values);
        Replication = ReplicationKeys.Read(values);
        Producers = ProducerKeys.Read(values);
        Groups = GroupKeys.Read(values);
        Logging = LoggingOptions.From(values);
        Metrics = MetricsOptions.From(values);
        ClientMetrics = ClientMetricsOptions.From(values);
        OtlpMetrics = OtlpMetricsKeys.Read(values);
        Tracing = TracingKeys.Read(values);
        Shutdown = ShutdownOptions.From(values);
        Health = HealthKeys.Read(values);
        Admin = AdminOptions.From(values);
        Schemas = SchemaKeys.Read(values, isSet);
        KafkaBrokerConfigs = KafkaNames.Of(values, isSet);
    }

    /// <summary>The folder of all data, in which <see cref="Storage"/>, <see cref="Metadata"/> and <see cref="Audit"/> have their places.</summary>
    public string DataDir
    {
        get => Storage.DataDir;
        init
        {
            Storage = Storage with { DataDir = value };
            Metadata = Metadata with { Folder = MetadataKeys.FolderIn(value) };
            Audit = Audit with { Folder = AuditKeys.FolderIn(value) };
        }
    }

    /// <summary>The memory that the process may have. Limits without a key follow it.</summary>
    public long MemoryBytes { get; init; } = long.MaxValue;

    internal StateLimits State => new(MemoryBytes);

    /// <summary>At least one; names are unique, whatever their case.</summary>
    public IReadOnlyList<ListenerOptions> Listeners { get; init; }

    public SaslOptions Sasl { get; init; }

    /// <summary>Whether other machines are meant to read metrics and health checks.</summary>
    public bool AllowAnonymousMonitoring { get; init; }

    public TlsOptions Tls { get; init; }

    public BearerOptions OAuth { get; init; }

    /// <summary>For the first start; null to have one made.</summary>
    public string? AdminPassword { get; init; }

    public NodeOptions Node { get; init; }

    public ClusterOptions Cluster { get; init; }

    public RaftOptions Metadata { get; init; }

    public LogStoreOptions Storage { get; init; }

    internal TieringOptions Tiering { get; init; }

    public BucketOptions Bucket { get; init; }

    /// <summary>Reaches <see cref="Bucket"/>. The program supplies it, so that a library needs no SDK. Null if it cannot.</summary>
    public Func<BucketOptions, IObjectStore>? OpenBucket { get; init; }

    public AuditOptions Audit { get; init; }

    public NetworkLimits Network { get; init; }

    public QuotaWindows Quotas { get; init; }

    /// <summary>Null when everybody can do everything.</summary>
    public AuthorizerOptions? Authorization { get; init; }

    public FetchLimits Fetch { get; init; }

    public TopicDefaults Topics { get; init; }

    public ReplicationOptions Replication { get; init; }

    public ProducerOptions Producers { get; init; }

    public CoordinatorOptions Groups { get; init; }

    public LoggingOptions Logging { get; init; }

    public MetricsOptions Metrics { get; init; }

    public ClientMetricsOptions ClientMetrics { get; init; }

    public OtlpMetricsOptions OtlpMetrics { get; init; }

    public TracingOptions Tracing { get; init; }

    public ShutdownOptions Shutdown { get; init; }

    public HealthOptions Health { get; init; }

    public AdminOptions Admin { get; init; }

    public SchemaOptions Schemas { get; init; }

    /// <summary>This configuration under Kafka's names, for DescribeConfigs: what was set, and where our default is not Kafka's.</summary>
    public IReadOnlyDictionary<string, string> KafkaBrokerConfigs { get; init; }
}

public static class BrokerKeys
{
    public static readonly OptionSection Section = new("", "The broker itself.");

    public static readonly OptionKey<string> DataDir = Section.Key(
        "data_dir", Text("a folder's path", p => p.Length > 0 && !p.Contains('\0', StringComparison.Ordinal)), "/var/lib/flymq",
        "The folder of all data. A user who may not write to the default gets ~/.local/share/flymq. Only one broker at a time can use it. To survive a power loss, it needs a file system such as XFS, btrfs, or ext4 with its journal.", "log.dirs");

    public static readonly OptionKey<IReadOnlyDictionary<string, ListenAddress>> Listeners = Section.Key(
        "listeners", OptionTypes.Listeners, new Dictionary<string, ListenAddress> { ["clients"] = new("localhost", 9092) },
        "The named addresses on which clients connect. A host name is resolved at the start. A listener of IPv4 and one of IPv6 may have the same port. An address that other machines can reach needs authentication (security.protocols) or security.allow_anonymous.", "listeners");

    public static readonly OptionKey<IReadOnlyDictionary<string, AdvertisedAddress>> Advertised = Section.Key(
        "advertised_listeners", OptionTypes.Advertised, new Dictionary<string, AdvertisedAddress>(),
        "The address that clients are told to connect to, by listener. A listener without one advertises the address it binds, so a listener that binds every address needs one.", "advertised.listeners");

    public static readonly OptionKey<string?> InterBroker = Section.Key(
        "inter_broker_listener", OptionalText("the name of a listener", _ => true), null,
        "The listener on which brokers reach each other; the first one when unset.", "inter.broker.listener.name");
}
