using System.Net;
using System.Security.Cryptography;
using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Broker.Probing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Broker.Topics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Broker.Transactions;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Records;
using FlyMQ.Replication.Cluster;
using FlyMQ.Replication.Local;
using FlyMQ.Security;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Sasl;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace FlyMQ.Broker;

/// <summary>
/// Everything between the clients' sockets and the partitions: connects the core and the features to the listeners,
/// registers the broker, and takes it all down in order.
/// </summary>
public sealed class KafkaBroker : IAsyncDisposable
{
    /// <summary>How long requests that were appended may take to be acknowledged before their partitions close.</summary>
    private static readonly TimeSpan AppendsInFlight = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the end waits for the groups to be counted once more.</summary>
    private static readonly TimeSpan GroupsAtStop = TimeSpan.FromSeconds(1);

    private readonly BrokerCore _core;
    private readonly NodeContext _node;
    private readonly BrokerSettings _settings;
    private readonly IReadOnlyList<IFeature> _features;
    private readonly Registration _registration;
    private readonly ApiRegistry _apis;
    private readonly Authenticator _authenticator;
    private readonly ClientListeners _listeners;
    private readonly Canary? _canary;
    private volatile IReadOnlyList<GroupFigures>? _groupsAtStop;
    private bool _stopped;

    public KafkaBroker(BrokerCore core, IReadOnlyList<IFeature> features)
    {
        var (node, settings) = (core.Node, core.Settings);
        (_core, _node, _settings, _features) = (core, node, settings, features);
        _registration = new Registration(
            node.Metadata,
            node.Jobs,
            new TopicEvents(node.Loggers.CreateLogger("FlyMQ.Topics"))
        );
        _apis = new BrokerApis(core).Build();
        foreach (var feature in features)
        {
            feature.AddApis(_apis);
        }

        SlowRequests = new SlowRequests(node.Time);
        Quotas = new ClientQuotas(() => node.Metadata.Image, settings.Quotas, node.Time);
        _authenticator = new Authenticator(
            settings.Sasl,
            () => node.Metadata.Image,
            settings.Authentication,
            RandomNumberGenerator.GetBytes,
            node.Time,
            settings.Bearer
        );
        var logins = _apis.Only(ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate);
        var gate = new AuthenticationGate(
            _authenticator,
            new RequestDispatcher(logins, _core.Access, node.Time)
            {
                Refusal = "needs a login. The client has none, or its session is over",
            }
        );
        var dispatcher = new RequestDispatcher(_apis, _core.Access, node.Time, Quotas)
        {
            MaxElements = node.Work.RequestElements,
        };
        _listeners = new ClientListeners(
            dispatcher,
            SlowRequests,
            Limits,
            _core.Memory,
            node.Time,
            node.Loggers,
            gate,
            settings.Tls,
            Quotas
        )
        {
            Sockets = new SocketMemory(node.Work.MemoryBytes, settings.Network.Sendfile),
            EncryptedHosts =
            [
                .. settings.Listeners.Where(l => l.Protocol.IsEncrypted).Select(l => settings.Advertised[l.Name].Host),
            ],
        };
        _canary = settings.Canary.Enabled ? NewCanary() : null;
    }

    /// <summary>The addresses of each listener once it is started, in the order of the parts.</summary>
    public IReadOnlyList<IReadOnlyList<IPEndPoint>> Bound { get; private set; } = [];

    /// <summary>The advertised address of each listener, once the broker is started.</summary>
    public IReadOnlyList<BrokerEndpoint> Endpoints { get; private set; } = [];

    /// <summary>The limits of connections as they are now. No lock.</summary>
    public NetworkLimits NetworkLimits => Limits();

    /// <summary>The partitions of this node, with their counters.</summary>
    public PartitionSet Partitions => _core.Partitions;

    /// <summary>Partitions of <c>__consumer_offsets</c> that this node leads.</summary>
    public int GroupShards => _core.Groups.ShardCount;

    /// <summary>Partitions of <c>__consumer_offsets</c> whose groups are unavailable because they cannot be loaded or written.</summary>
    public int FailedGroupShards => _core.Groups.FailedShards;

    /// <summary>Partitions of <c>__transaction_state</c> whose ids are unavailable because they cannot be loaded or written.</summary>
    public int FailedTransactionShards => _core.Transactions.Coordinator.FailedShards;

    public TransactionCounts Transactions => _core.Transactions.Coordinator.Counts;

    /// <summary>The sections of the metrics page that its features have.</summary>
    public IEnumerable<IMetricsSection> FeatureMetrics => _features.Select(feature => feature.Metrics);

    /// <inheritdoc cref="IFeature.Problems"/>
    public IEnumerable<FeatureProblem> FeatureProblems => _features.SelectMany(feature => feature.Problems);

    public TransactionMemory TransactionMemory => _core.Transactions.Coordinator.Memory;

    /// <inheritdoc cref="GroupCoordinator.NearlyFullMemory"/>
    public string? NearlyFullGroupMemory => _core.Groups.NearlyFullMemory;

    /// <summary>The state of the broker's writes to itself; null when they are turned off. No lock.</summary>
    public CanaryFacts? Canary => _canary?.Facts;

    /// <inheritdoc cref="ClusterServices.IsCutOff"/>
    public bool IsCutOff => _core.Cluster?.IsCutOff == true;

    /// <summary>Clients' own metrics.</summary>
    public ClientTelemetry Telemetry => _core.Telemetry;

    /// <summary>Holds clients to their quotas.</summary>
    internal ClientQuotas Quotas { get; }

    /// <summary>The time that clients had to pause for a quota since the start, by the quota's key.</summary>
    public IEnumerable<(string Quota, TimeSpan Paused)> PausedByQuota =>
        Enum.GetValues<QuotaKind>().Select(kind => (QuotaLookup.KeyOf(kind), Quotas.Paused(kind)));

    /// <summary>Clients that are connected.</summary>
    public int ActiveConnections => _listeners.ActiveConnections;

    /// <inheritdoc cref="ClientListeners.CanAdmitNewAddress"/>
    public bool CanAdmitNewAddress => _listeners.CanAdmitNewAddress;

    /// <summary>True while no listener has memory for one more connection. No lock.</summary>
    public bool ConnectionsLackMemory =>
        !_core.Memory.HasRoomForConnection(isEncrypted: _settings.Listeners.All(l => l.Protocol.IsEncrypted));

    /// <summary>Lets go of memory that is only kept for the next request.</summary>
    public void GiveBackMemory()
    {
        _listeners.GiveBackMemory();
        foreach (var feature in _features)
        {
            feature.GiveBackMemory();
        }
    }

    /// <inheritdoc cref="ClientListeners.AbortAll"/>
    public void AbortConnections() => _listeners.AbortAll();

    /// <summary>Connections of clients since the start.</summary>
    public long TotalConnections => _listeners.TotalConnections;

    /// <summary>Connections and the memory of requests, beside their limits.</summary>
    public NetworkLoad NetworkLoad =>
        new()
        {
            ConnectionsLimit = Limits().EffectiveMaxConnections,
            RefusedByLimit = _listeners.Refused.MaxConnections,
            RefusedByAddress = _listeners.Refused.MaxConnectionsPerIp,
            RefusedByMemory = _listeners.Refused.ConnectionMemory,
            ConnectionMemoryBytes = _core.Memory.Used,
            ConnectionMemoryLimitBytes = _core.Memory.Limit,
            RequestsInFlight = _listeners.InFlight,
            RequestsWaiting = _core.Memory.Requests.Waiting,
            RequestMemoryBytes = _core.Memory.Requests.Used,
            RequestMemoryLimitBytes = _core.Memory.Requests.Limit,
        };

    /// <summary>The number of concurrent activities: two sides of each connection, each unanswered request, the groups' shards, the loop of the local partitions.</summary>
    public int Activities => (2 * _listeners.ActiveConnections) + _listeners.InFlight + _core.Groups.ShardCount + 1;

    /// <summary>The numbers of successful and failed logins since the start.</summary>
    public (long Succeeded, long Failed) Authentications => _authenticator.Counts;

    /// <summary>Takes a client that has connected to the admin API.</summary>
    /// <param name="listener">The name by which the audit trail knows the API's address.</param>
    public AdminClient NewAdminClient(string listener, IPEndPoint remote) =>
        new(_core.Access, _authenticator, listener, remote);

    /// <summary>Gives the admin API its way into the broker. The caller disposes it before the broker.</summary>
    public AdminBackend NewAdminBackend() => new(this, _core, _listeners);

    /// <summary>Adds TLS to the listener of the admin API. Only once the broker is started, and with <see cref="TlsOptions.ForAdmin"/>.</summary>
    public void UseAdminTls(ListenOptions listen) => _listeners.UseTlsForHttp(listen);

    /// <summary>When the certificate of the listeners with TLS expires; null when no listener has one.</summary>
    public DateTimeOffset? CertificateExpiry => _listeners.CertificateExpiry;

    /// <summary>The reason why that certificate is not valid now; null if it is, or there is none.</summary>
    public string? CertificateInvalidity => _listeners.CertificateInvalidity;

    /// <inheritdoc cref="ClientListeners.MissingCertificateName"/>
    public string? MissingCertificateName => _listeners.MissingCertificateName;

    /// <summary>The request metrics of each API.</summary>
    public IEnumerable<ApiMetrics> Requests => _apis.Metrics;

    public SlowRequests SlowRequests { get; }

    /// <summary>The names and versions of the connected clients' software, as they report them, the most frequent first.</summary>
    public IReadOnlyList<ClientSoftware> ClientSoftware => _listeners.Software();

    /// <summary>Every group that this node coordinates, in numbers; once it stops, as they were then. Cancellation abandons the counting.</summary>
    public async ValueTask<IReadOnlyList<GroupFigures>> GroupsAsync(CancellationToken cancellation) =>
        _groupsAtStop ?? await _core.Groups.FiguresAsync(cancellation).ConfigureAwait(false);

    /// <summary>The shared counters of all groups beyond <c>observability.metrics.max_groups</c>, shown as <see cref="GroupLabels.Other"/>.</summary>
    public GroupCounters OtherGroups => _core.Groups.Metrics.Measured.Other;

    /// <summary>The groups of all nodes by their ids, as far as this node knows them; null on a single node.</summary>
    public async ValueTask<IReadOnlyList<GroupFigures>?> KnownGroupsAsync(CancellationToken cancellation) =>
        _core.Cluster is not { } cluster
            ? null
            : await cluster.Positions.GroupsAsync(cancellation).ConfigureAwait(false);

    /// <summary>The same as <see cref="OtherGroups"/>, for <see cref="KnownGroupsAsync"/>.</summary>
    public GroupCounters OtherKnownGroups => _core.Readers.Measured.Other;

    /// <summary>How far groups are behind. Cancellation abandons the wait for files.</summary>
    /// <param name="groups">The result of <see cref="GroupsAsync"/>.</param>
    /// <param name="image">Says which topics there are.</param>
    /// <param name="cancellation">The asker is gone.</param>
    public ValueTask<LagSnapshot> LagsAsync(
        IReadOnlyList<GroupFigures> groups,
        ClusterImage image,
        CancellationToken cancellation
    ) => _core.Lags.TakeAsync(groups, image, cancellation);

    /// <summary>How often a group has committed offsets, by topic id; <see cref="Guid.Empty"/> stands for all topics that are counted together.</summary>
    public IReadOnlyList<(Guid TopicId, long Commits)> CommitsOf(string group) =>
        _core.Groups.Metrics.Commits.Of(group);

    /// <summary>How many records were deleted before a group had read them. The default id stands for the partitions that are counted together.</summary>
    public IReadOnlyList<(TopicIdPartition Partition, long Records)> LostBy(string group) =>
        _core.Readers.Losses.Of(group);

    /// <summary>Binds, registers, leads its partitions, then serves.</summary>
    /// <exception cref="IOException">A listener cannot be bound.</exception>
    /// <exception cref="InvalidOperationException">The cluster does not take this broker; the message says why.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        Bound = await _listeners.StartAsync(_settings.Listeners, cancellation).ConfigureAwait(false);
        Endpoints =
        [
            .. _settings.Listeners.Select(
                (listener, i) =>
                {
                    var (host, port) = _settings.Advertised[listener.Name];
                    return new BrokerEndpoint(listener.Name, host, port ?? Bound[i][0].Port, (short)listener.Protocol);
                }
            ),
        ];
        var isNew = _node.Metadata.Image.BrokerOrNull(_node.NodeId) is null;
        var registration = new RegisterBroker(
            Guid.NewGuid(),
            _node.NodeId,
            _core.Start.IncarnationId ?? Guid.NewGuid(),
            [.. Endpoints],
            _settings.Rack,
            StartFenced: _core.Cluster is not null
        )
        {
            DirectoryId = _core.Start.DirectoryId,
            MinInSyncReplicas = _node.Configs.TopicConfig(ClusterImage.Empty, topic: null).MinInsyncReplicas,
            MayHaveLostRecords =
                _core.Start.MayHaveLostRecords || (_core.Start.HasCrashed && _core.Cluster is not null),
        };
        await (
            _core.Cluster?.RegisterAsync(registration, cancellation)
            ?? _registration.StartAsync(registration, cancellation)
        ).ConfigureAwait(false);
        if (isNew && _core.Cluster is null)
        {
            await _node
                .Audit.RecordOnDiskAsync(
                    new AuditEvent(AuditType.ClusterJoin, AuditOrigin.Broker, $"Broker:{_node.NodeId}", "Register")
                )
                .ConfigureAwait(false);
        }

        Task rules = _node.Authorizer?.CatchUpAsync() ?? Task.CompletedTask;
        await _core.Local.StartAsync(cancellation).ConfigureAwait(false);
        await rules.WaitAsync(cancellation).ConfigureAwait(false);
        _core.Arrivals.Start();
        await (_core.Cluster?.JoinAsync(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        _listeners.Open();
        // Where a listener of IPv4 has the same port, the canary's connection arrives there.
        _canary?.Start(Bound.Select(b => b[0]).Where(b => b.Port == Bound[0][0].Port).MinBy(b => b.AddressFamily)!);
        foreach (var feature in _features)
        {
            feature.Start();
        }
    }

    /// <summary>Hands over its leaderships, answers the requests in flight, then closes the partitions. Cancellation ends the wait for clients.</summary>
    public async Task StopAsync(CancellationToken cancellation)
    {
        _stopped = true;
        await (
            _core.Cluster?.LeaveAsync(() => ActiveConnections > 0, cancellation) ?? Task.CompletedTask
        ).ConfigureAwait(false);
        var canaryEnded = EndCanaryAsync();
        var drained = _listeners.DrainAsync(cancellation);
        await KeepGroupsAsync().ConfigureAwait(false);
        await StopJobsAsync().ConfigureAwait(false);
        await Task.WhenAny(drained, Task.Delay(AppendsInFlight, _node.Time, cancellation)).ConfigureAwait(false);
        await ClosePartitionsAsync().ConfigureAwait(false);
        await canaryEnded.ConfigureAwait(false);
        await drained.ConfigureAwait(false);
        if (_core.Cluster is null)
        {
            _node.Audit.Record(
                new AuditEvent(AuditType.ClusterLeave, AuditOrigin.Broker, $"Broker:{_node.NodeId}", "Shutdown")
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        await EndCanaryAsync().ConfigureAwait(false);
        await (_core.Cluster?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
        await _registration.DisposeAsync().ConfigureAwait(false);
        await _core.Lost.DisposeAsync().ConfigureAwait(false);
        await _core.Lags.DisposeAsync().ConfigureAwait(false);
        if (!_stopped)
        {
            await StopJobsAsync().ConfigureAwait(false);
            await ClosePartitionsAsync().ConfigureAwait(false);
        }

        await _listeners.DisposeAsync().ConfigureAwait(false);
        _core.Producing.Codecs.End();
        _core.Memory.Threads.End();
    }

    private async Task StopJobsAsync()
    {
        foreach (var feature in _features)
        {
            await feature.StopAsync().ConfigureAwait(false);
        }

        await _core.Transactions.DisposeAsync().ConfigureAwait(false);
        // Members that wait for a rebalance could wait for minutes, and fetches as long as they ask to. Both are answered now.
        await _core.Groups.DisposeAsync().ConfigureAwait(false);
    }

    private async Task ClosePartitionsAsync()
    {
        await _core.Arrivals.DisposeAsync().ConfigureAwait(false);
        await _core.Local.DisposeAsync().ConfigureAwait(false);
        foreach (var feature in _features.Reverse())
        {
            await feature.DisposeAsync().ConfigureAwait(false);
        }
    }

    private Task EndCanaryAsync() => _canary?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    // The canary's handlers share everything with those of clients but partitions, counters, rights, quotas and traces.
    private Canary NewCanary()
    {
        var (node, settings) = (_node, _settings);
        var logger = node.Loggers.CreateLogger("FlyMQ.Canary");
        var topic = new CanaryTopic(node.Logs, settings.Canary.SegmentBytes, node.Time, logger);
        var lookup = new PartitionLookup(topic.Partitions, node.Metadata);
        var apis = new ApiRegistry(node.Time, settings.Measuring.Buckets)
            .Add(new ProduceHandler(_core.Producing with { Lookup = lookup, Tracing = null }))
            .Add(new FetchHandler(_core.Fetching with { Lookup = lookup }, _core.Sessions, tracing: null));
        return new Canary(
            settings.Canary,
            topic,
            new RequestDispatcher(apis, AccessControl.AllowAll, node.Time),
            _listeners,
            node.Logs,
            node.Jobs,
            new CanaryEvents(logger)
        );
    }

    // Metrics are read until the very end, and groups are gone before it. A shard that does not answer is not worth a late stop.
    private async Task KeepGroupsAsync()
    {
        using var bound = new CancellationTokenSource(GroupsAtStop, _node.Time);
        try
        {
            _groupsAtStop = await _core.Groups.FiguresAsync(bound.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The end is told without them.
        }
    }

    // Two of the limits can be changed while the broker runs.
    private NetworkLimits Limits()
    {
        var image = _node.Metadata.Image;
        return image.Configs.IsEmpty
            ? _settings.Network
            : _settings.Network with
            {
                MaxConnections = _node.Configs.BrokerInt(image, "max.connections"),
                MaxConnectionsPerIp = _node.Configs.BrokerInt(image, "max.connections.per.ip"),
            };
    }
}
