using System.Net;
using System.Security.Cryptography;
using FlyMQ.Broker.Administration;
using FlyMQ.Broker.Apis.Cluster;
using FlyMQ.Broker.Apis.Configs;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Apis.Groups;
using FlyMQ.Broker.Apis.Security;
using FlyMQ.Broker.Apis.ShareGroups;
using FlyMQ.Broker.Apis.Telemetry;
using FlyMQ.Broker.Apis.Topics;
using FlyMQ.Broker.Apis.Transactions;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Cluster;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Lag;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Mirroring;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Positions;
using FlyMQ.Broker.Probing;
using FlyMQ.Broker.Producing;
using FlyMQ.Broker.Quotas;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Sharing;
using FlyMQ.Broker.Telemetry;
using FlyMQ.Broker.Tiering;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Groups;
using FlyMQ.Files;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Records;
using FlyMQ.Security;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Sasl;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace FlyMQ.Broker;

/// <summary>
/// Everything between the clients' sockets and the partitions: wires handlers, local partitions and listeners, registers the broker, and takes it all down in order.
/// </summary>
public sealed class KafkaBroker : IAsyncDisposable
{
    /// <summary>How long requests that were appended may take to be acknowledged before their partitions close.</summary>
    private static readonly TimeSpan AppendsInFlight = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the end waits for the groups to be counted once more.</summary>
    private static readonly TimeSpan GroupsAtStop = TimeSpan.FromSeconds(1);

    private readonly BrokerParts _parts;
    private readonly PartitionSet _partitions;
    private readonly Registration _registration;

    // Null on a single node.
    private readonly ClusterServices? _cluster;

    // Who reads this node's partitions. On a single node these are the coordinator's own metrics.
    private readonly GroupMetrics _readers;
    private readonly LocalPartitions _local;
    private readonly GroupCoordinator _groups;
    private readonly TransactionServices _transactions;
    private readonly Arrivals _arrivals;
    private readonly GroupLags _lags;
    private readonly LostRecords _lost;
    private readonly QueueRisks _risks;
    private readonly ApiRegistry _apis;
    private readonly AccessControl _accessControl;
    private readonly Authenticator _authenticator;
    private readonly ConnectionMemory _memory;
    private readonly ClientListeners _listeners;
    private readonly HeavyWork _heavy;
    private readonly ProduceServices _producing;
    private readonly FetchServices _fetching;
    private readonly FetchSessions _sessions;
    private readonly ShareServices _sharing;
    private readonly Canary? _canary;
    private volatile IReadOnlyList<GroupFigures>? _groupsAtStop;
    private volatile TierServices? _tiering;
    private volatile MirrorServices? _mirroring;
    private bool _stopped;

    public KafkaBroker(BrokerParts parts)
    {
        _parts = parts;
        _heavy = new HeavyWork(parts.Work.HeavyPlaces) { Guard = parts.Guard, OpenedBytes = parts.Work.OpenedBytes };
        _partitions = new PartitionSet(parts.Measuring);
        _local = new LocalPartitions(
            parts.NodeId, parts.Metadata, parts.Logs, _partitions, parts.Configs, parts.Producers, parts.Time, parts.Loggers, parts.Failed)
        {
            StartTiering = () => (_tiering = NewTiering(parts)).Tiers,
            MirrorsChanged = () => (_mirroring ??= NewMirroring(parts)).OnChanged(),
        };
        Backups = new BackupsBeforeDeletion(parts.Metadata, _local, () => _tiering?.Tiers, parts.Tiering ?? new());
        _readers = new GroupMetrics(_partitions.Traffic) { Owners = new PartitionOwners { Starts = new FetchStarts(parts.Work.FirstOffsets), Trails = new FetchTrails(parts.Work.FirstOffsets) } };
        var groupMetrics = parts.Nodes is null ? _readers : new GroupMetrics(_partitions.Traffic);
        _groups = new GroupCoordinator(parts.Metadata, parts.Logs, parts.Groups, parts.Work, groupMetrics, parts.Time, parts.Loggers) { NodeId = parts.NodeId };
        _transactions = new TransactionServices(parts.NodeId, parts.Groups, _partitions, _groups, parts.Metadata, parts.Nodes, parts.Logs, parts.Work.GroupBacklogBytes / 4, parts.Time, parts.Loggers);
        var lagEvents = new LagEvents(parts.Loggers.CreateLogger("FlyMQ.Lag"));
        _registration = new Registration(parts.Metadata, parts.Jobs, new TopicEvents(parts.Loggers.CreateLogger("FlyMQ.Topics")));
        _arrivals = new Arrivals(_partitions, () => parts.Metadata.Image, OsFiles.Instance, parts.DataDir, parts.Jobs, lagEvents);
        _cluster = parts.Nodes is { } nodes ? new ClusterServices(parts, nodes, _partitions, _local, _groups, _readers, _arrivals) : null;
        _lags = new GroupLags(_partitions, _readers.Owners.Starts, _arrivals, parts.Time, lagEvents, others: OtherKnownGroups, max: parts.Work.LagPositions);
        _risks = new QueueRisks(_partitions, new GroupLags(_partitions, _readers.Owners.Starts, _arrivals, parts.Time, lagEvents, max: parts.Work.LagPositions / 4));
        _lost = new LostRecords(_partitions, _readers, _cluster is null ? _groups.FiguresAsync : _cluster.Positions.GroupsAsync, () => parts.Metadata.Image, parts.Jobs, lagEvents)
        {
            Overtaken = group =>
            {
                foreach (var partition in _risks.Overtaken(group))
                {
                    Sharing.Leaders.Remind(new ShareKey(group.GroupId, partition));
                }
            },
        };
        _local.LeadershipChanged += _groups.OnLeadershipChanged;
        _local.LeadershipChanged += _transactions.Coordinator.OnLeadershipChanged;
        _local.LeadershipChanged += (_, _) => _mirroring?.OnChanged();
        _local.TopicDeleted += _groups.OnTopicDeleted;
        Telemetry = new ClientTelemetry(parts.Metadata, parts.Telemetry, parts.NodeId, parts.ClientMetrics, _heavy, parts.Time, Guid.NewGuid, parts.Loggers);
        _memory = new ConnectionMemory(parts.Network, parts.Work, parts.Guard);
        var lookup = new PartitionLookup(_partitions, parts.Metadata);
        _producing = new ProduceServices(lookup, parts.Logs, _heavy, parts.Time, parts.Tracing)
        {
            NodeId = parts.NodeId, Codecs = new CodecWork(parts.Time, parts.Work), Limits = parts.Work, Guard = parts.Guard, Threads = _memory.Requests.Turns.Wide,
            Transactions = _transactions.Verifier, SchemaChecks = parts.SchemaChecks, Events = new ProduceEvents(parts.Loggers.CreateLogger("FlyMQ.Schemas")),
            ChecksDelays = parts.Configs.HonoursDelays,
        };
        _fetching = new FetchServices(lookup, _readers.Owners, parts.Fetch, new WaitingPartitions(_memory), parts.Time) { Racks = parts.Nodes is null ? null : new RackReplicas(parts.NodeId, parts.Metadata) };
        _sessions = new FetchSessions(parts.Fetch.MaxSessions, parts.Time, Random.Shared) { MaxPartitions = parts.Work.SessionPartitions };
        _accessControl = new AccessControl(parts.Authorizer, parts.Audit);
        _sharing = NewSharing(parts);
        _apis = Apis(parts);
        SlowRequests = new SlowRequests(parts.Time);
        Quotas = new ClientQuotas(() => parts.Metadata.Image, parts.Quotas, parts.Time);
        _authenticator = new Authenticator(parts.Sasl, () => parts.Metadata.Image, parts.Authentication, RandomNumberGenerator.GetBytes, parts.Time, parts.Bearer);
        var logins = _apis.Only(ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate);
        var gate = new AuthenticationGate(_authenticator, new RequestDispatcher(logins, _accessControl, parts.Time) { Refusal = "needs a login. The client has none, or its session is over" });
        var dispatcher = new RequestDispatcher(_apis, _accessControl, parts.Time, Quotas) { MaxElements = parts.Work.RequestElements };
        _listeners = new ClientListeners(dispatcher, SlowRequests, Limits, _memory, parts.Time, parts.Loggers, gate, parts.Tls, Quotas)
        {
            Sockets = new SocketMemory(parts.Work.MemoryBytes, parts.Network.Sendfile),
            EncryptedHosts = [.. parts.Listeners.Where(l => l.Protocol.IsEncrypted).Select(l => parts.Advertised[l.Name].Host)],
        };
        _canary = parts.Canary.Enabled ? NewCanary(parts) : null;
    }

    /// <summary>The addresses of each listener once it is started, in the order of the parts.</summary>
    public IReadOnlyList<IReadOnlyList<IPEndPoint>> Bound { get; private set; } = [];

    /// <summary>The advertised address of each listener, once the broker is started.</summary>
    public IReadOnlyList<BrokerEndpoint> Endpoints { get; private set; } = [];

    /// <summary>The limits of connections as they are now. No lock.</summary>
    public NetworkLimits NetworkLimits => Limits();

    /// <summary>The partitions of this node, with their counters.</summary>
    public PartitionSet Partitions => _partitions;

    /// <summary>Partitions of <c>__consumer_offsets</c> that this node leads.</summary>
    public int GroupShards => _groups.ShardCount;

    /// <summary>Partitions of <c>__consumer_offsets</c> whose groups are unavailable because they cannot be loaded or written.</summary>
    public int FailedGroupShards => _groups.FailedShards;

    /// <summary>Partitions of <c>__transaction_state</c> whose ids are unavailable because they cannot be loaded or written.</summary>
    public int FailedTransactionShards => _transactions.Coordinator.FailedShards;

    public TransactionCounts Transactions => _transactions.Coordinator.Counts;

    internal ShareServices Sharing => _sharing;

    internal MirrorChecks MirrorChecks { get; } = new();

    internal SchemaCopies SchemaCopies { get; } = new();

    /// <summary>Gives the rules that wait for a promotion, for the mirror of the cluster with this id. It is set before the start.</summary>
    internal Func<string, CancellationToken, Task<List<AclRule>>> WaitingAcls { get; set; } = static (_, _) => Task.FromResult<List<AclRule>>([]);

    /// <summary>Null until the cluster tiers a topic.</summary>
    internal TierServices? Tiering => _tiering;

    internal BackupsBeforeDeletion Backups { get; }

    /// <summary>Null until the cluster has a mirror.</summary>
    internal MirrorServices? Mirroring => _mirroring;

    internal TransactionMemory TransactionMemory => _transactions.Coordinator.Memory;

    /// <inheritdoc cref="GroupCoordinator.NearlyFullMemory"/>
    public string? NearlyFullGroupMemory => _groups.NearlyFullMemory;

    /// <summary>The state of the broker's writes to itself; null when they are turned off. No lock.</summary>
    public CanaryFacts? Canary => _canary?.Facts;

    /// <inheritdoc cref="ClusterServices.IsCutOff"/>
    internal bool IsCutOff => _cluster?.IsCutOff == true;

    /// <summary>Clients' own metrics.</summary>
    public ClientTelemetry Telemetry { get; }

    /// <summary>Holds clients to their quotas.</summary>
    internal ClientQuotas Quotas { get; }

    /// <summary>The time that clients had to pause for a quota since the start, by the quota's key.</summary>
    public IEnumerable<(string Quota, TimeSpan Paused)> PausedByQuota => Enum.GetValues<QuotaKind>().Select(kind => (QuotaLookup.KeyOf(kind), Quotas.Paused(kind)));

    /// <summary>Clients that are connected.</summary>
    public int ActiveConnections => _listeners.ActiveConnections;

    /// <inheritdoc cref="ClientListeners.CanAdmitNewAddress"/>
    public bool CanAdmitNewAddress => _listeners.CanAdmitNewAddress;

    /// <summary>True while no listener has memory for one more connection. No lock.</summary>
    public bool ConnectionsLackMemory => !_memory.HasRoomForConnection(isEncrypted: _parts.Listeners.All(l => l.Protocol.IsEncrypted));

    /// <summary>Lets go of memory that is only kept for the next request.</summary>
    public void GiveBackMemory()
    {
        _listeners.GiveBackMemory();
        _tiering?.Tiers.Cache.Trim(isShort: true);
    }

    /// <inheritdoc cref="ClientListeners.AbortAll"/>
    internal void AbortConnections() => _listeners.AbortAll();

    /// <summary>Connections of clients since the start.</summary>
    public long TotalConnections => _listeners.TotalConnections;

    /// <summary>Connections and the memory of requests, beside their limits.</summary>
    public NetworkLoad NetworkLoad => new()
    {
        ConnectionsLimit = Limits().EffectiveMaxConnections,
        RefusedByLimit = _listeners.Refused.MaxConnections,
        RefusedByAddress = _listeners.Refused.MaxConnectionsPerIp,
        RefusedByMemory = _listeners.Refused.ConnectionMemory,
        ConnectionMemoryBytes = _memory.Used,
        ConnectionMemoryLimitBytes = _memory.Limit,
        RequestsInFlight = _listeners.InFlight,
        RequestsWaiting = _memory.Requests.Waiting,
        RequestMemoryBytes = _memory.Requests.Used,
        RequestMemoryLimitBytes = _memory.Requests.Limit,
    };

    /// <summary>The number of concurrent activities: two sides of each connection, each unanswered request, the groups' shards, the loop of the local partitions.</summary>
    public int Activities => (2 * _listeners.ActiveConnections) + _listeners.InFlight + _groups.ShardCount + 1;

    /// <summary>The numbers of successful and failed logins since the start.</summary>
    public (long Succeeded, long Failed) Authentications => _authenticator.Counts;

    /// <summary>Takes a client that has connected to the admin API.</summary>
    /// <param name="listener">The name by which the audit trail knows the API's address.</param>
    public AdminClient NewAdminClient(string listener, IPEndPoint remote) => new(_accessControl, _authenticator, listener, remote);

    /// <summary>Gives the admin API its way into the broker. The caller disposes it before the broker.</summary>
    internal AdminBackend NewAdminBackend()
    {
        var lags = new GroupLags(_partitions, _readers.Owners.Starts, _arrivals, _parts.Time, new LagEvents(_parts.Loggers.CreateLogger("FlyMQ.Lag")), max: _parts.Work.LagPositions / 2);
        var proposals = new TopicProposals(_parts.Metadata, new AuditedChanges(_parts.Metadata, _parts.Audit), _local, Guid.NewGuid);
        var creation = new TopicCreation(_parts.Metadata, proposals, _parts.Topics, _parts.Loggers.CreateLogger("FlyMQ.Topics"), Guid.NewGuid);
        return new(this, _parts, _listeners, _accessControl, _heavy, _groups, lags, new GroupReadings(_partitions, _readers.Owners, _arrivals, lags, _parts.Time))
        {
            Local = _local, MirroredGroups = new MirroredGroups(_groups, creation, _parts.Metadata, _parts.Time),
        };
    }

    /// <summary>Adds TLS to the listener of the admin API. Only once the broker is started, and with <see cref="TlsOptions.ForAdmin"/>.</summary>
    public void UseAdminTls(ListenOptions listen) => _listeners.UseTlsForHttp(listen);

    /// <summary>When the certificate of the listeners with TLS expires; null when no listener has one.</summary>
    public DateTimeOffset? CertificateExpiry => _listeners.CertificateExpiry;

    /// <summary>The reason why that certificate is not valid now; null if it is, or there is none.</summary>
    internal string? CertificateInvalidity => _listeners.CertificateInvalidity;

    /// <inheritdoc cref="ClientListeners.MissingCertificateName"/>
    internal string? MissingCertificateName => _listeners.MissingCertificateName;

    /// <summary>The request metrics of each API.</summary>
    public IEnumerable<ApiMetrics> Requests => _apis.Metrics;

    public SlowRequests SlowRequests { get; }

    /// <summary>The names and versions of the connected clients' software, as they report them, the most frequent first.</summary>
    public IReadOnlyList<ClientSoftware> ClientSoftware => _listeners.Software();

    /// <summary>Every group that this node coordinates, in numbers; once it stops, as they were then. Cancellation abandons the counting.</summary>
    public async ValueTask<IReadOnlyList<GroupFigures>> GroupsAsync(CancellationToken cancellation) =>
        _groupsAtStop ?? await _groups.FiguresAsync(cancellation).ConfigureAwait(false);

    /// <summary>The shared counters of all groups beyond <c>observability.metrics.max_groups</c>, shown as <see cref="GroupLabels.Other"/>.</summary>
    public GroupCounters OtherGroups => _groups.Metrics.Measured.Other;

    /// <summary>The groups of all nodes by their ids, as far as this node knows them; null on a single node.</summary>
    internal async ValueTask<IReadOnlyList<GroupFigures>?> KnownGroupsAsync(CancellationToken cancellation) =>
        _cluster is null ? null : await _cluster.Positions.GroupsAsync(cancellation).ConfigureAwait(false);

    /// <summary>The same as <see cref="OtherGroups"/>, for <see cref="KnownGroupsAsync"/>.</summary>
    internal GroupCounters OtherKnownGroups => _readers.Measured.Other;

    /// <summary>How far groups are behind. Cancellation abandons the wait for files.</summary>
    /// <param name="groups">The result of <see cref="GroupsAsync"/>.</param>
    /// <param name="image">Says which topics there are.</param>
    /// <param name="cancellation">The asker is gone.</param>
    public ValueTask<LagSnapshot> LagsAsync(IReadOnlyList<GroupFigures> groups, ClusterImage image, CancellationToken cancellation) =>
        _lags.TakeAsync(groups, image, cancellation);

    /// <inheritdoc cref="QueueRisks.TakeAsync"/>
    internal ValueTask<List<QueueRisk>> QueueRisksAsync(IReadOnlyList<GroupFigures> groups, ClusterImage image, CancellationToken cancellation) =>
        _risks.TakeAsync(groups, OtherKnownGroups, image, cancellation);

    /// <summary>How often a group has committed offsets, by topic id; <see cref="Guid.Empty"/> stands for all topics that are counted together.</summary>
    public IReadOnlyList<(Guid TopicId, long Commits)> CommitsOf(string group) => _groups.Metrics.Commits.Of(group);

    /// <summary>How many records were deleted before a group had read them. The default id stands for the partitions that are counted together.</summary>
    public IReadOnlyList<(TopicIdPartition Partition, long Records)> LostBy(string group) => _readers.Losses.Of(group);

    /// <summary>Binds, registers, leads its partitions, then serves.</summary>
    /// <exception cref="IOException">A listener cannot be bound.</exception>
    /// <exception cref="InvalidOperationException">The cluster does not take this broker; the message says why.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        Bound = await _listeners.StartAsync(_parts.Listeners, cancellation).ConfigureAwait(false);
        Endpoints =
        [
            .. _parts.Listeners.Select((listener, i) =>
            {
                var (host, port) = _parts.Advertised[listener.Name];
                return new BrokerEndpoint(listener.Name, host, port ?? Bound[i][0].Port, (short)listener.Protocol);
            }),
        ];
        var isNew = _parts.Metadata.Image.BrokerOrNull(_parts.NodeId) is null;
        var registration = new RegisterBroker(Guid.NewGuid(), _parts.NodeId, _parts.IncarnationId ?? Guid.NewGuid(), [.. Endpoints], _parts.Rack, StartFenced: _cluster is not null)
        {
            DirectoryId = _parts.DirectoryId,
            MinInSyncReplicas = _parts.Configs.TopicConfig(ClusterImage.Empty, topic: null).MinInsyncReplicas,
            MayHaveLostRecords = _parts.MayHaveLostRecords
                || (_parts.HasCrashed && _cluster is not null),
        };
        await (_cluster?.RegisterAsync(registration, cancellation) ?? _registration.StartAsync(registration, cancellation)).ConfigureAwait(false);
        if (isNew && _cluster is null)
        {
            await _parts.Audit.RecordOnDiskAsync(new AuditEvent(AuditType.ClusterJoin, AuditOrigin.Broker, $"Broker:{_parts.NodeId}", "Register")).ConfigureAwait(false);
        }

        Task rules = _parts.Authorizer?.CatchUpAsync() ?? Task.CompletedTask;
        await _local.StartAsync(cancellation).ConfigureAwait(false);
        await rules.WaitAsync(cancellation).ConfigureAwait(false);
        _arrivals.Start();
        await (_cluster?.JoinAsync(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        _listeners.Open();
        // Where a listener of IPv4 has the same port, the canary's connection arrives there.
        _canary?.Start(Bound.Select(b => b[0]).Where(b => b.Port == Bound[0][0].Port).MinBy(b => b.AddressFamily)!);
    }

    /// <summary>Hands over its leaderships, answers the requests in flight, then closes the partitions. Cancellation ends the wait for clients.</summary>
    public async Task StopAsync(CancellationToken cancellation)
    {
        _stopped = true;
        await (_cluster?.LeaveAsync(() => ActiveConnections > 0, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        var canaryEnded = EndCanaryAsync();
        var drained = _listeners.DrainAsync(cancellation);
        await KeepGroupsAsync().ConfigureAwait(false);
        _sharing.Dispose();
        await _transactions.DisposeAsync().ConfigureAwait(false);
        // Members that wait for a rebalance could wait for minutes, and fetches as long as they ask to. Both are answered now.
        await _groups.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAny(drained, Task.Delay(AppendsInFlight, _parts.Time, cancellation)).ConfigureAwait(false);
        await _arrivals.DisposeAsync().ConfigureAwait(false);
        await _local.DisposeAsync().ConfigureAwait(false);
        await EndMirroringAsync().ConfigureAwait(false);
        await EndTieringAsync().ConfigureAwait(false);
        await canaryEnded.ConfigureAwait(false);
        await drained.ConfigureAwait(false);
        if (_cluster is null)
        {
            _parts.Audit.Record(new AuditEvent(AuditType.ClusterLeave, AuditOrigin.Broker, $"Broker:{_parts.NodeId}", "Shutdown"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await EndCanaryAsync().ConfigureAwait(false);
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
        await _registration.DisposeAsync().ConfigureAwait(false);
        await _lost.DisposeAsync().ConfigureAwait(false);
        await _lags.DisposeAsync().ConfigureAwait(false);
        await _risks.DisposeAsync().ConfigureAwait(false);
        if (!_stopped)
        {
            _sharing.Dispose();
            await _transactions.DisposeAsync().ConfigureAwait(false);
            await _groups.DisposeAsync().ConfigureAwait(false);
            await _arrivals.DisposeAsync().ConfigureAwait(false);
            await _local.DisposeAsync().ConfigureAwait(false);
            await EndMirroringAsync().ConfigureAwait(false);
            await EndTieringAsync().ConfigureAwait(false);
        }

        await _listeners.DisposeAsync().ConfigureAwait(false);
        _producing.Codecs.End();
        _memory.Threads.End();
    }

    private ShareServices NewSharing(BrokerParts parts)
    {
        var shared = new ShareParts
        {
            NodeId = parts.NodeId, Nodes = parts.Nodes, Metadata = parts.Metadata, Configs = parts.Configs, Options = parts.Groups.Groups.Share, Partitions = _partitions,
            Memory = new GroupMemory(parts.Groups.ShareWindowBytes), Work = parts.Work, Heavy = _heavy, FileReaders = _memory.Threads.FileReaders, Time = parts.Time,
            Events = new ShareEvents(parts.Loggers.CreateLogger("FlyMQ.Groups")), Access = _accessControl,
        };
        return new ShareServices(shared, _groups, _fetching, parts.Logs, _readers.Measured.LabelOf);
    }

    private TierServices NewTiering(BrokerParts parts) => new(
        parts.Metadata,
        _local,
        _partitions,
        _groups,
        _transactions.Coordinator,
        parts.Nodes,
        parts.TierSettings with { AgeMsOf = (id, offset) => (long)(_arrivals.AgeOf(id, offset) * 1000 ?? 0) },
        parts.Jobs);

    private ValueTask EndTieringAsync() => _tiering?.DisposeAsync() ?? ValueTask.CompletedTask;

    private MirrorServices NewMirroring(BrokerParts parts) => new(
        new MirrorParts(parts.Metadata, _partitions, parts.Logs, parts.SourceSeal, parts.Work, parts.Guard, _memory.Threads.FileReaders, parts.Jobs, new MirrorEvents(parts.Loggers.CreateLogger("FlyMQ.Mirrors")), SchemaCopies));

    private ValueTask EndMirroringAsync() => _mirroring?.DisposeAsync() ?? ValueTask.CompletedTask;

    private Task EndCanaryAsync() => _canary?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    // The canary's handlers share everything with those of clients but partitions, counters, rights, quotas and traces.
    private Canary NewCanary(BrokerParts parts)
    {
        var logger = parts.Loggers.CreateLogger("FlyMQ.Canary");
        var topic = new CanaryTopic(parts.Logs, parts.Canary.SegmentBytes, parts.Time, logger);
        var lookup = new PartitionLookup(topic.Partitions, parts.Metadata);
        var apis = new ApiRegistry(parts.Time, parts.Measuring.Buckets)
            .Add(new ProduceHandler(_producing with { Lookup = lookup, Tracing = null }))
            .Add(new FetchHandler(_fetching with { Lookup = lookup }, _sessions, tracing: null));
        return new Canary(parts.Canary, topic, new RequestDispatcher(apis, AccessControl.AllowAll, parts.Time), _listeners, parts.Logs, parts.Jobs, new CanaryEvents(logger));
    }

    // Metrics are read until the very end, and groups are gone before it. A shard that does not answer is not worth a late stop.
    private async Task KeepGroupsAsync()
    {
        using var bound = new CancellationTokenSource(GroupsAtStop, _parts.Time);
        try
        {
            _groupsAtStop = await _groups.FiguresAsync(bound.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The end is told without them.
        }
    }

    // One line per API. An API without a line is not advertised.
    private ApiRegistry Apis(BrokerParts parts)
    {
        var apis = new ApiRegistry(parts.Time, parts.Measuring.Buckets);
        var changes = new AuditedChanges(parts.Metadata, parts.Audit);
        var proposals = new TopicProposals(parts.Metadata, changes, _local, Guid.NewGuid);
        var creation = new TopicCreation(parts.Metadata, proposals, parts.Topics, parts.Loggers.CreateLogger("FlyMQ.Topics"), Guid.NewGuid);
        var logLevels = new LoggerConfigs(parts.LogLevels);
        var alteration = new ConfigAlteration(parts.Metadata, changes, _local, parts.Configs, logLevels, parts.Loggers, Guid.NewGuid) { HasBucket = parts.NewObjectStore is not null, Backups = Backups };
        var aclChanges = new AclChanges(changes);
        var produce = new ProduceHandler(_producing);
        return apis
            .Add(parts.AroundProduce?.Invoke(produce, _producing.Lookup) ?? produce)
            .Add(new FetchHandler(_fetching, _sessions, parts.Tracing))
            .Add(new ListOffsetsHandler(_partitions, _heavy, parts.Metadata))
            .Add(new DeleteRecordsHandler(_partitions, parts.Metadata, parts.Audit) { Backups = Backups })
            .Add(new InitProducerIdHandler(_transactions.Ids, _transactions.Coordinator))
            .Add(new AddPartitionsToTxnHandler(_transactions.Coordinator, parts.Metadata))
            .Add(new AddOffsetsToTxnHandler(_transactions.Coordinator, _groups, creation))
            .Add(new TxnOffsetCommitHandler(_groups, _transactions.Verifier, _partitions, parts.Metadata))
            .Add(new EndTxnHandler(_transactions.Coordinator))
            .Add(new WriteTxnMarkersHandler(_transactions.Markers, _transactions.Events))
            .Add(new DescribeTransactionsHandler(_transactions.Coordinator))
            .Add(new ListTransactionsHandler(_transactions.Coordinator, parts.Time))
            .Add(new ApiVersionsHandler(apis, parts.Metadata, parts.NodeId))
            .Add(NamingLeaders(new SchemaTellingHandler(new CopyTellingHandler(new MetadataHandler(parts.Metadata, _local.Leaders, creation, () => parts.Topics.AutoCreate), parts.Metadata), parts.Metadata, parts.Time)))
            .Add(NamingLeaders(new FindCoordinatorHandler(parts.Metadata, _groups, _transactions.Coordinator, creation, parts.NodeId)))
            .Add(new JoinGroupHandler(_groups))
            .Add(Assigning(new SyncGroupHandler(_groups), static answer => answer.ErrorCode == ErrorCode.None))
            .Add(new HeartbeatHandler(_groups))
            .Add(Assigning(new ConsumerGroupHeartbeatHandler(_groups, parts.Metadata), static answer => answer.Assignment is { TopicPartitions.Count: > 0 }))
            .Add(new ConsumerGroupDescribeHandler(_groups))
            .Add(new ShareGroupHeartbeatHandler(_groups, parts.Metadata))
            .Add(new ShareGroupDescribeHandler(_groups))
            .Add(new ShareFetchHandler(_sharing))
            .Add(new ShareAcknowledgeHandler(_sharing))
            .Add(new DescribeShareGroupOffsetsHandler(_groups, _sharing.Leaders))
            .Add(new AlterShareGroupOffsetsHandler(_groups, _sharing))
            .Add(new DeleteShareGroupOffsetsHandler(_groups, parts.Metadata))
            .Add(new LeaveGroupHandler(_groups))
            .Add(new OffsetCommitHandler(_groups, parts.Metadata, parts.Tracing))
            .Add(new OffsetFetchHandler(_groups, parts.Metadata, parts.NodeId))
            .Add(new OffsetDeleteHandler(_groups, parts.Metadata))
            .Add(new DescribeGroupsHandler(_groups))
            .Add(new ListGroupsHandler(_groups))
            .Add(new DeleteGroupsHandler(_groups, parts.Metadata))
            .Add(Changing(new CreateTopicsHandler(parts.Metadata, proposals, parts.Configs, parts.Topics, parts.Work, Guid.NewGuid) { HasBucket = parts.NewObjectStore is not null }))
            .Add(Changing(new DeleteTopicsHandler(parts.Metadata, changes, _local, parts.Topics, Guid.NewGuid)
            {
                Backups = Backups,
                TrashClock = parts.Tiering?.TrashMs == 0 ? null : () => Files.Clocks.TimeOfDay.Of(parts.Time).LatestMs,
            }))
            .Add(Changing(new CreatePartitionsHandler(parts.Metadata, changes, _local, Guid.NewGuid)))
            .Add(new DescribeConfigsHandler(parts.Metadata, parts.Configs, logLevels, parts.Work))
            .Add(Changing(new AlterConfigsHandler(alteration)))
            .Add(Changing(new IncrementalAlterConfigsHandler(alteration)))
            .Add(new ListConfigResourcesHandler(parts.Metadata))
            .Add(new DescribeClusterHandler(parts.Metadata))
            .Add(new DescribeTopicPartitionsHandler(parts.Metadata, _local.Leaders))
            .Add(Changing(new ElectLeadersHandler(parts.Metadata, _local, Guid.NewGuid)))
            .Add(Changing(new UnregisterBrokerHandler(parts.Metadata, changes, parts.NodeId, Guid.NewGuid)))
            .Add(Changing(new AlterPartitionReassignmentsHandler(parts.Metadata, changes, Guid.NewGuid)))
            .Add(Current(new ListPartitionReassignmentsHandler(parts.Metadata)))
            .Add(new DescribeQuorumHandler(parts.Metadata, parts.Time))
            .Add(Changing(new UpdateFeaturesHandler(parts.Metadata, parts.Nodes, changes, Guid.NewGuid)))
            .Add(new AddRaftVoterHandler())
            .Add(new RemoveRaftVoterHandler())
            .Add(new DescribeLogDirsHandler(_partitions, new DataFolderSpace(parts.DataDir), () => Cordons.Has(parts.Metadata.Image, parts.NodeId)))
            .Add(new OffsetForLeaderEpochHandler(_partitions, parts.Metadata))
            .Add(new DescribeProducersHandler(_partitions, parts.Metadata))
            .Add(new DescribeAclsHandler(parts.Metadata, parts.Authorizer is not null, (asker, aborted) => WaitingAcls(asker, aborted)))
            .Add(Changing(new CreateAclsHandler(parts.Metadata, aclChanges, parts.Authorizer, Guid.NewGuid) { MaxBytes = parts.Work.AclBytes }))
            .Add(Changing(new DeleteAclsHandler(parts.Metadata, aclChanges, parts.Authorizer, parts.Work, Guid.NewGuid)))
            .Add(new SaslHandshakeHandler())
            .Add(new SaslAuthenticateHandler(_memory.Requests.Leftovers))
            .Add(new CreateDelegationTokenHandler())
            .Add(new RenewDelegationTokenHandler())
            .Add(new ExpireDelegationTokenHandler())
            .Add(new DescribeDelegationTokenHandler())
            .Add(new UserTellingHandler(new DescribeUserScramCredentialsHandler(parts.Metadata), parts.Metadata, parts.Time))
            .Add(Changing(new AlterUserScramCredentialsHandler(parts.Metadata, changes, Guid.NewGuid)))
            .Add(new DescribeClientQuotasHandler(parts.Metadata))
            .Add(Changing(new AlterClientQuotasHandler(parts.Metadata, changes, Guid.NewGuid)))
            .Add(new GetTelemetrySubscriptionsHandler(Telemetry))
            .Add(new PushTelemetryHandler(Telemetry));
    }

    // For handlers that change metadata. Produce, fetch and commit have traces of their own.
    private IApiHandler<TRequest, TResponse> Changing<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        handler = Current(handler);
        return _parts.Tracing is { } tracing ? new TracedHandler<TRequest, TResponse>(handler, tracing) : handler;
    }

    private IApiHandler<TRequest, TResponse> Current<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        _cluster is null ? handler : new CurrentImageHandler<TRequest, TResponse>(handler, _parts.Metadata);

    private IApiHandler<TRequest, TResponse> Assigning<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler, Func<TResponse, bool> assigns)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        _cluster is null ? handler : new AssignmentTellingHandler<TRequest, TResponse>(handler, _cluster.Positions, assigns);

    private IApiHandler<TRequest, TResponse> NamingLeaders<TRequest, TResponse>(IApiHandler<TRequest, TResponse> handler)
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        _cluster is { } cluster ? new OutdatedImageHandler<TRequest, TResponse>(handler, () => cluster.HasLostContact) : handler;

    // Two of the limits can be changed while the broker runs.
    private NetworkLimits Limits()
    {
        var image = _parts.Metadata.Image;
        return image.Configs.IsEmpty
            ? _parts.Network
            : _parts.Network with
            {
                MaxConnections = _parts.Configs.BrokerInt(image, "max.connections"),
                MaxConnectionsPerIp = _parts.Configs.BrokerInt(image, "max.connections.per.ip"),
            };
    }
}
