using FlyMQ.Base.Files;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Tiering;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Replication.Local;

namespace FlyMQ.Broker;

/// <summary>
/// The services of a broker that its handlers and features share: partitions, coordinators, and the work behind produces
/// and fetches. Building it starts nothing. <see cref="KafkaBroker"/> starts and ends it.
/// </summary>
public sealed class BrokerCore
{
    private readonly LagEvents _lagEvents;

    public BrokerCore(NodeContext node, BrokerSettings settings, NodeStart start)
    {
        (Node, Settings, Start) = (node, settings, start);
        var (id, metadata, work, time, loggers) = (node.NodeId, node.Metadata, node.Work, node.Time, node.Loggers);
        Heavy = new HeavyWork(work.HeavyPlaces) { Guard = node.Guard, OpenedBytes = work.OpenedBytes };
        Partitions = new PartitionSet(settings.Measuring);
        Local = new LocalPartitions(
            id,
            metadata,
            node.Logs,
            Partitions,
            node.Configs,
            settings.Producers,
            time,
            loggers,
            node.Failed
        );
        Readers = new GroupMetrics(Partitions.Traffic)
        {
            Owners = new PartitionOwners
            {
                Starts = new FetchStarts(work.FirstOffsets),
                Trails = new FetchTrails(work.FirstOffsets),
            },
        };
        var groupMetrics = node.Nodes is null ? Readers : new GroupMetrics(Partitions.Traffic);
        Groups = new GroupCoordinator(metadata, node.Logs, settings.Groups, work, groupMetrics, time, loggers)
        {
            NodeId = id,
        };
        Transactions = new TransactionServices(
            id,
            settings.Groups,
            Partitions,
            Groups,
            metadata,
            node.Nodes,
            node.Logs,
            work.GroupBacklogBytes / 4,
            time,
            loggers
        );
        _lagEvents = new LagEvents(loggers.CreateLogger("FlyMQ.Lag"));
        Arrivals = new Arrivals(
            Partitions,
            () => metadata.Image,
            OsFiles.Instance,
            node.DataDir,
            node.Jobs,
            _lagEvents
        );
        Cluster = node.Nodes is { } nodes ? new ClusterServices(this, nodes) : null;
        Lags = new GroupLags(
            Partitions,
            Readers.Owners.Starts,
            Arrivals,
            time,
            _lagEvents,
            others: Readers.Measured.Other,
            max: work.LagPositions
        );
        Lost = new LostRecords(
            Partitions,
            Readers,
            Cluster is null ? Groups.FiguresAsync : Cluster.Positions.GroupsAsync,
            () => metadata.Image,
            node.Jobs,
            _lagEvents
        );
        Local.LeadershipChanged += Groups.OnLeadershipChanged;
        Local.LeadershipChanged += Transactions.Coordinator.OnLeadershipChanged;
        Local.TopicDeleted += Groups.OnTopicDeleted;
        Telemetry = new ClientTelemetry(
            metadata,
            settings.Telemetry,
            id,
            settings.ClientMetrics,
            Heavy,
            time,
            Guid.NewGuid,
            loggers
        );
        Memory = new ConnectionMemory(settings.Network, work, node.Guard);
        var lookup = new PartitionLookup(Partitions, metadata);
        Producing = new ProduceServices(lookup, node.Logs, Heavy, time, settings.Tracing)
        {
            NodeId = id,
            Codecs = new CodecWork(time, work),
            Limits = work,
            Guard = node.Guard,
            Threads = Memory.Requests.Turns.Wide,
            Transactions = Transactions.Verifier,
            SchemaChecks = settings.SchemaChecks,
            Events = new ProduceEvents(loggers.CreateLogger("FlyMQ.Schemas")),
            ChecksDelays = node.Configs.HonoursDelays,
        };
        Fetching = new FetchServices(lookup, Readers.Owners, settings.Fetch, new WaitingPartitions(Memory), time)
        {
            Racks = node.Nodes is null ? null : new RackReplicas(id, metadata),
        };
        Sessions = new FetchSessions(settings.Fetch.MaxSessions, time, Random.Shared)
        {
            MaxPartitions = work.SessionPartitions,
        };
        Access = new AccessControl(node.Authorizer, node.Audit);
        Changes = new AuditedChanges(metadata, node.Audit);
        Proposals = new TopicProposals(metadata, Changes, Local, Guid.NewGuid);
        Creation = new TopicCreation(
            metadata,
            Proposals,
            settings.Topics,
            loggers.CreateLogger("FlyMQ.Topics"),
            Guid.NewGuid
        );
    }

    public NodeContext Node { get; }

    public BrokerSettings Settings { get; }

    public NodeStart Start { get; }

    public PartitionSet Partitions { get; }

    public LocalPartitions Local { get; }

    /// <summary>Null on a single node.</summary>
    public ClusterServices? Cluster { get; }

    public GroupCoordinator Groups { get; }

    public TransactionServices Transactions { get; }

    /// <summary>Who reads this node's partitions. On a single node these are the coordinator's own metrics.</summary>
    public GroupMetrics Readers { get; }

    public Arrivals Arrivals { get; }

    public GroupLags Lags { get; }

    public LostRecords Lost { get; }

    public ClientTelemetry Telemetry { get; }

    public HeavyWork Heavy { get; }

    public ConnectionMemory Memory { get; }

    public ProduceServices Producing { get; }

    public FetchServices Fetching { get; }

    public FetchSessions Sessions { get; }

    public AccessControl Access { get; }

    public AuditedChanges Changes { get; }

    public TopicProposals Proposals { get; }

    public TopicCreation Creation { get; }

    /// <summary>What deletions wait for. A feature sets it before the broker is built.</summary>
    public BackupsBeforeDeletion? Backups { get; set; }

    /// <summary>Gives the rules that DescribeAcls adds for the cluster with this id. A feature sets it before the start.</summary>
    public Func<string, CancellationToken, Task<List<AclRule>>> FurtherAcls { get; set; } =
        static (_, _) => Task.FromResult<List<AclRule>>([]);

    /// <summary>Measures each group by itself, also those that the metrics count together. The caller disposes it.</summary>
    public GroupLags NewLags(int maxPositions) =>
        new(Partitions, Readers.Owners.Starts, Arrivals, Node.Time, _lagEvents, max: maxPositions);
}
