using System.Collections.Immutable;
using System.Net;
using FlyMQ.Admin.Api;
using FlyMQ.Admin.Balancing;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routes;
using FlyMQ.Admin.Routing;
using FlyMQ.Admin.Trails;
using FlyMQ.Base.Files;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Metrics;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tiering;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Http;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Mirroring;
using FlyMQ.Mirroring.Source;
using FlyMQ.Observability.Health;
using FlyMQ.Observability.Meters;
using FlyMQ.Observability.Metrics;
using FlyMQ.Observability.Metrics.Sections;
using FlyMQ.Observability.Otlp;
using FlyMQ.Observability.Otlp.Metrics;
using FlyMQ.Observability.Process;
using FlyMQ.Observability.Prometheus;
using FlyMQ.Quorum.Raft;
using FlyMQ.Records;
using FlyMQ.Registry;
using FlyMQ.Registry.RecordChecks;
using FlyMQ.Registry.Routes;
using FlyMQ.Replication.Local;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Bearer;
using FlyMQ.Security.Sasl;
using FlyMQ.ShareGroups;
using FlyMQ.Storage;
using FlyMQ.Storage.Journal;
using FlyMQ.Tiering;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Hosting.Composition;

/// <summary>Puts a broker together: metadata quorum, log store, then what serves clients. The only place that knows all layers.</summary>
public sealed class BrokerHost : IRunningBroker
{
    /// <summary>How long the end of the process waits for those who send things, together; each has a bound of its own within it.</summary>
    private static readonly TimeSpan ExportersBound = TimeSpan.FromSeconds(3);

    /// <summary>The time that the last signed line of the audit trail gets to reach the metadata log.</summary>
    private static readonly TimeSpan AuditHeadBound = TimeSpan.FromSeconds(1);

    private readonly Action<string> _failed;
    private readonly IFiles _files;
    private readonly Embedding? _embedding;
    private JobBoard _jobs = null!;
    private int _nodeId;
    private Guid _directoryId;
    private readonly AdminCounts _adminCounts = new();
    private IReadOnlyList<string> _anonymous = [];
    private string? _foreignCertificates;
    private RaftMetadataQuorum _metadata = null!;
    private AuditTrail? _audit;
    private bool _hasNewAdmin;
    private AuditHeads? _auditHeads;
    private LastTimeFile? _lastTime;
    private MemoryGuard? _guard;
    private ClusterWatch? _clusterWatch;
    private LogStore _logs = null!;
    private KafkaBroker _broker = null!;
    private MetricsListener? _metrics;
    private volatile MetricsPage? _page;
    private ClientMetricsForwarder? _clientMetrics;
    private OtlpMetrics? _otlpMetrics;
    private BrokerMeter? _meter;
    private OtlpTracing? _tracing;
    private AdminListener? _admin;
    private AdminListener? _registry;
    private AdminCluster? _adminCluster;
    private AdminRouter? _adminRouter;

    private BrokerHost(Action<string> failed, IFiles files, Embedding? embedding) => (_failed, _files, _embedding) = (failed, files, embedding);

    public KafkaBroker Kafka => _broker;

    /// <summary>Set with the broker.</summary>
    public AdminFeatures Features { get; private set; } = null!;

    public IReadOnlyList<BoundListener> Listeners { get; private set; } = [];

    public string? NewAdminPassword { get; private set; }

    public int? AdminPort => _admin?.Bound?.Port;

    public int? SchemaRegistryPort => _registry?.Bound?.Port;

    public Task<int?> MetricsPort => _metrics?.BoundPortAsync() ?? Task.FromResult<int?>(null);

    /// <summary>Starts a broker on the system's clock and files.</summary>
    public static Task<IRunningBroker> StartAsync(
        BrokerOptions options, ILoggerFactory loggers, LogLevels levels, BrokerWatch watch, Action<string> failed, CancellationToken cancellation)
        => StartAsync(options, loggers, levels, watch, failed, TimeProvider.System, OsFiles.Instance, cancellation);

    /// <summary>Starts a broker on the caller's clock and files.</summary>
    /// <param name="embedding">Null if the process is the broker's own.</param>
    public static async Task<IRunningBroker> StartAsync(
        BrokerOptions options, ILoggerFactory loggers, LogLevels levels, BrokerWatch watch, Action<string> failed, TimeProvider time, IFiles files, CancellationToken cancellation,
        Embedding? embedding = null)
    {
        var host = new BrokerHost(failed, files, embedding);
        try
        {
            var logger = loggers.CreateLogger("FlyMQ.Server");
            var clock = LastTimeFile.ClockOf(files, options.DataDir, time, options.Cluster.IsCluster, logger);
            host._jobs = new JobBoard(clock, new ServerEvents(logger).JobFailed, failed);
            await host.RunAsync(options, loggers, levels, watch, clock, cancellation);
            host._lastTime = new LastTimeFile(files, options.DataDir, clock, host._jobs, logger);
            return host;
        }
        catch (Exception e) when (e is JournalDamagedException or StorageFullException or InvalidDataException or InvalidOperationException)
        {
            await host.DisposeAsync();
            throw new StartException(e.Message, e);
        }
        catch
        {
            await host.DisposeAsync();
            throw;
        }
    }

    public ServingFacts Look()
    {
        var limits = _broker.NetworkLimits;
        return new ServingFacts
        {
            FailedJobs = _jobs.Failed,
            StoreFailure = _logs.Failure,
            StorageFull = _logs.IsFull || _logs.LacksRoom,
            StorageLacksRoom = _logs.LacksRoom,
            FencedLogs = _logs.FencedLogs,
            FencedNames = [.. _logs.Fenced.Take(ServingFacts.MaxNames).Select(log => $"{log.Topic}-{log.Id.Partition}")],
            DamagedLogs = _logs.DamagedLogs,
            GroupShards = _broker.GroupShards,
            FailedGroupShards = _broker.FailedGroupShards,
            FailedTransactionShards = _broker.FailedTransactionShards,
            NearlyFullGroupMemory = _broker.NearlyFullGroupMemory,
            FeatureProblems = [.. _broker.FeatureProblems],
            RefusedForMemory = _guard!.HasRefused,
            Canary = _broker.Canary,
            Storage = _logs.Progress,
            Metadata = _metadata.Progress,
            LeaderId = _metadata.LeaderId,
            Fenced = _metadata.Image.BrokerOrNull(_nodeId)?.Fenced ?? true,
            IsCutOff = _broker.IsCutOff,
            Cluster = _clusterWatch?.Look(_metadata.Image, _logs.IsFull || _logs.LacksRoom),
            Connections = _broker.ActiveConnections,
            ConnectionLimit = limits.EffectiveMaxConnections,
            IsConnectionLimitOfFiles = limits.IsBoundByHandles,
            ConnectionsLackMemory = _broker.ConnectionsLackMemory,
            CanAdmitNewAddress = _broker.CanAdmitNewAddress,
            Anonymous = _anonymous,
            CertificateInvalidity = _broker.CertificateInvalidity,
            MissingCertificateName = _broker.MissingCertificateName,
            ForeignCertificates = _foreignCertificates,
        };
    }

    public void GiveBackMemory()
    {
        // The guard asks during recovery too.
        _broker?.GiveBackMemory();
        _logs?.GiveBackMemory();
    }

    public IReadOnlyList<SlowRequest> SlowestRequests() => _broker.SlowRequests.Slowest();

    public async Task StopAsync(CancellationToken cancellation)
    {
        try
        {
            await Features.Mirrors.StopAsync();
            await _broker.StopAsync(cancellation);
        }
        finally
        {
            // Also when clients would not go: what they were told is on disk, and the next start is quicker for it.
            await _logs.CloseCleanlyAsync(CancellationToken.None);
            await _lastTime!.StopAsync();
        }

        if (_logs.Failure is { } failure)
        {
            // The process then ends with exit code 1. The operator must know that some records are only in the journal.
            throw new IOException(failure);
        }
    }

    public async ValueTask DisposeAsync()
    {
        // These first, for they look at all the others.
        await Task.WhenAll(EndAsync(_admin), EndAsync(_registry));
        _adminRouter?.Dispose();
        await (Features?.Mirrors.StopAsync() ?? ValueTask.CompletedTask);
        await EndAsync(_adminCluster);
        if (_metrics is not null)
        {
            await _metrics.DisposeAsync();
        }

        // None waits for another, for the process does not wait long for all of them. Before the broker, which the last metrics are read from and whose end may hang.
        await Task.WhenAny(Task.WhenAll(EndAsync(_otlpMetrics), EndAsync(_clientMetrics), EndAsync(_tracing)), Task.Delay(ExportersBound));
        _meter?.Dispose();
        _guard?.Dispose();
        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }

        if (_audit is not null)
        {
            await _audit.DisposeAsync();
            // The metadata log may have stopped before.
            await Task.WhenAny(_auditHeads!.FinishAsync(), Task.Delay(AuditHeadBound));
        }

        if (_logs is not null)
        {
            await _logs.DisposeAsync();
        }

        if (_metadata is not null)
        {
            await _metadata.DisposeAsync();
        }

        await EndAsync(_lastTime);
    }

    private static Task EndAsync(IAsyncDisposable? exporter) => exporter is null ? Task.CompletedTask : exporter.DisposeAsync().AsTask();

    private async Task RunAsync(
        BrokerOptions options, ILoggerFactory loggers, LogLevels levels, BrokerWatch watch, TimeProvider time, CancellationToken cancellation)
    {
        _nodeId = options.Node.Id;
        _anonymous = [.. options.Listeners.Where(l => l.IsAnonymous).Select(l => l.Name)];
        var startedAt = time.GetTimestamp();
        var exports = new MetricExportCounts();
        var identity = FolderIdentity.Check(_files, options.DataDir, _nodeId, options.Cluster.IsCluster);
        StartExporters(options, BrokerResource.Of(options.Tracing, _nodeId, identity.DirectoryId), exports, time, loggers);
        var generation = options.Cluster.IsCluster ? new GenerationFile(_files, options.DataDir, identity.DirectoryId) : null;
        await StartMetadataAsync(options, identity, generation, watch, time, loggers, cancellation);
        GuardAccess(options, new ServerEvents(loggers.CreateLogger("FlyMQ.Server")));

        _clusterWatch = options.Cluster.IsCluster
            ? new ClusterWatch(_nodeId) { Listeners = new(options.Cluster.IsSpread, [.. options.Listeners.Where(l => l.Address.IsLoopback).Select(l => l.Name)]) }
            : null;
        var configs = new ConfigResolver(_nodeId, options.KafkaBrokerConfigs);
        IReadOnlyList<IMetricsSection> ofStart = [new ProcessSection(time, startedAt), new RecoverySection(watch.Recovery), new HealthSection(watch, options.Cluster.IsCluster)];
        if (options.Metrics.Enabled)
        {
            // The page is there before recovery, which may take minutes. The broker's own metrics follow once there is one.
            _page = new MetricsPage(broker: null, _metadata, ofStart);
            _metrics = new MetricsListener(options.Metrics.Listen, async (writer, aborted) =>
            {
                using var claim = await (_guard ?? MemoryGuard.None).ClaimOrGoOnAsync(Math.Min(options.Metrics.MaxBytes, options.MemoryBytes / 16), waited: TimeSpan.Zero, aborted);
                await _page.WriteAsync(writer, aborted);
            }, loggers);
        }

        if (options.Audit.Enabled)
        {
            _auditHeads = new AuditHeads(_metadata, _nodeId, new AuditHeadEvents(loggers.CreateLogger("FlyMQ.Audit")));
            var audit = options.State.Limit(options.Audit) with { SparedDisk = (options.DataDir, new DiskReserve(options.Storage.MinFreeBytes).AuditTrail) };
            if (options.Cluster.IsCluster)
            {
                audit = audit with { HasDistinctTimes = true, IsInNewFolder = _metadata.Image.BrokerOrNull(_nodeId)?.DirectoryId != _directoryId };
            }

            _audit = AuditTrail.Start(_files, audit, _nodeId, time, loggers.CreateLogger("FlyMQ.Audit"), _auditHeads.Known, _auditHeads.Keep);
            if (_hasNewAdmin)
            {
                _audit.Record(new AuditEvent(AuditType.UserCreate, AuditOrigin.Broker, Principal.User(AdminUser.Name).ToString(), "Create"));
            }
        }

        // An image that lacks the last deletions would expect logs that are gone.
        await _metadata.ReadBarrierAsync(cancellation);
        var movedAt = await FolderOrigin.ReviewAsync(_files, options, _metadata, cancellation);
        NewAdminPassword = await new AdminPassword(options.DataDir, options.AdminPassword, _metadata, loggers.CreateLogger("FlyMQ.Server"))
            .ReviewAsync(_hasNewAdmin, _audit ?? (IAuditTrail)NoAuditTrail.Instance, cancellation) ?? NewAdminPassword;
        if (_metadata.Image.PartitionCount > _metadata.Limits.Partitions + ImageLimits.ReservedPartitions)
        {
            new ServerEvents(loggers.CreateLogger("FlyMQ.Server")).TooManyPartitions(_metadata.Image.PartitionCount, options.MemoryBytes, _metadata.Limits.Partitions);
        }

        var handles = HandleShares.Of(FileHandles.Limit());
        _guard = _embedding is null ? StartGuard(options, time, loggers) : new MemoryGuard(long.MaxValue, process: null, time, loggers.CreateLogger("FlyMQ.Memory"));
        var storage = options.State.Limit(options.Storage) with
        {
            OpenLogFiles = options.Schemas.Enabled ? handles.LogFilesBesideRegistry : handles.LogFiles,
            LimitNow = _guard.LimitNow, CleanerNow = new CleanerSettings(configs, _metadata, options.Storage.Cleaner).Now,
            EraseAtStop = TimeSpan.FromMilliseconds(options.Shutdown.TimeoutMs / 3),
            HasKeptFormat = () => identity.TryMarkCurrent(_metadata.Image),
        };
        LogStore Open(Func<TopicIdPartition, string?> topicOf) => LogStore.Open(
            _files, storage, id => TopicConfigMapping.OfFoundLog(configs, _metadata.Image, id), time,
            loggers.CreateLogger("FlyMQ.Storage"), watch.Recovery, topicOf, cancellation);
        var hasCrashed = !_files.FileExists(LogStore.FilesIn(options.DataDir).CleanShutdown);
        var replicas = generation is null ? null : new ReplicaStore(_nodeId, _metadata, _files, options.DataDir, time, loggers.CreateLogger("FlyMQ.Replication"));
        var mayLackRecords = replicas?.MayLackRecords ?? hasCrashed;
        Guid? incarnation = replicas is null ? null : await replicas.CountStartAsync(generation!, _metadata.HasOldFolder, cancellation);
        _logs = replicas is null ? Open(TopicOf) : await replicas.OpenAsync(Open, cancellation);
        var codecs = new CodecCache(_guard, options.State.SchemaBytes);
        var node = ContextOf(options, configs, time, loggers);
        var settings = SettingsOf(options, handles, time, loggers, levels) with
        {
            SchemaChecks = (topic, asked) => new TopicCheck(topic, asked, _metadata, codecs, hidesNames: options.Authorization is not null),
        };
        var start = new NodeStart
        {
            DirectoryId = _directoryId, IncarnationId = incarnation, AdvanceGeneration = generation is null ? null : generation.Advance,
            HasCrashed = mayLackRecords, MayHaveLostRecords = hasCrashed && storage.Sync != SyncMode.Commit, ProbeMs = () => watch.Probe?.Facts.PendingMs ?? 0,
        };
        Func<IObjectStore>? newStore = options is { Bucket.Name: not null, OpenBucket: { } open } ? () => open(options.Bucket) : null;
        var tiers = new TierSettings(_nodeId, newStore, options.Bucket.Address, options.Tiering, settings.Producers, time, loggers.CreateLogger("FlyMQ.Tiering"))
        {
            MovedAt = movedAt, CleanerNow = storage.CleanerNow, Configs = configs,
        };
        var seal = new SourceSeal(options.Cluster.IsCluster ? ClusterStart.SecretOf(options.Cluster, _files) : null);
        var core = new BrokerCore(node, settings, start);
        var (sharing, tiering, mirrors) = (new ShareGroupsFeature(core), new TieringFeature(core, tiers), new MirrorsFeature(core, seal));
        Features = new AdminFeatures(sharing.Services, tiering, mirrors);
        _broker = new KafkaBroker(core, [sharing, tiering, mirrors]);
        _page = new MetricsPage(_broker, _metadata, Sections(options, ofStart, time, exports), options.Metrics.MaxSeries, options.Metrics.MaxBytes);
        // It listens before clients of Kafka's protocol are served, so that whoever waits for the broker finds the API, too.
        var registryParts = RegistryPartsOf(options, handles, time);
        var registry = new Lazy<RegistryServices>(() => new(registryParts));
        _admin = AdminOf(options, watch, registry, codecs, time, loggers);
        _registry = options.Schemas.Enabled ? RegistryOf(options, registryParts, registry, loggers) : null;
        _adminCluster?.Mirrors.TakeControl();
        await _broker.StartAsync(cancellation);
        _admin?.Open();
        _registry?.Open();

        // The meter and the OTLP export show the same page: its sections are written again for each of them.
        _meter = _embedding is not null ? null : new BrokerMeter(_page.Families, new MeterReading(_page.WriteAsync, time, new MeterEvents(loggers.CreateLogger("FlyMQ.Metrics"))));
        _otlpMetrics?.Start(_page.WriteAsync);
        Listeners =
        [
            .. options.Listeners.Select((l, i) => new BoundListener(l.Name, _broker.Bound[i], new DnsEndPoint(_broker.Endpoints[i].Host, _broker.Endpoints[i].Port))),
        ];
    }

    private MemoryGuard StartGuard(BrokerOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        var guard = new MemoryGuard(Math.Min(options.MemoryBytes, MemoryLimit.ByHeap()), ProcessMemory.CanMeasure ? new ProcessMemory(GiveBackMemory) : null, time, loggers.CreateLogger("FlyMQ.Memory"));
        guard.Start();
        return guard;
    }

    /// <summary>Gives the audit trail to its group, and warns of all that is open.</summary>
    private void GuardAccess(BrokerOptions options, ServerEvents events)
    {
        if (options.Audit is { Enabled: true, Group: { } group })
        {
            FolderRights.ShareTrail(options.DataDir, options.Audit.Folder, group);
        }

        _foreignCertificates = AccessWarnings.OfAuthorities(options);
        foreach (var warning in AccessWarnings.Of(options).Append(FolderRights.WarningOf(options.DataDir)).OfType<string>())
        {
            events.Configuration(warning);
        }
    }

    private AdminListener? AdminOf(BrokerOptions options, BrokerWatch watch, Lazy<RegistryServices> registry, CodecCache codecs, TimeProvider time, ILoggerFactory loggers)
    {
        var (folder, readers) = (options.Audit.Enabled ? options.Audit.Folder : null, new TrailReaders(_audit));
        var events = new AdminEvents(loggers.CreateLogger("FlyMQ.Admin"));
        var cluster = ClusterAudit.Start(_metadata, _files, folder, readers, time, events);
        IAdminEndpoint[] endpoints =
        [
            new AuditEventsEndpoint(_files, folder, readers) { Cluster = cluster, Time = time },
            new AuditExportEndpoint(_files, folder, readers) { Cluster = cluster, Time = time },
            new AuditHeadEndpoint(_audit, cluster is null ? null : _nodeId),
        ];
        // A node of a cluster answers the admin APIs of the others, even without one of its own. Mirrors go on without one, too.
        var trail = _audit is null ? null : new TrailChecker(_files, folder!, _audit, readers);
        _adminCluster = options.Admin.Enabled || options.Cluster.IsCluster || !_metadata.Image.Mirrors.IsEmpty ? new AdminCluster(_broker.NewAdminBackend(), Features, watch, trail, ThrottleSweeper.Start, events) { Codecs = codecs, Registry = registry } : null;
        var router = new Lazy<AdminRouter>(() => _adminRouter = new AdminRouter(AllRoutes.Map, _adminCluster!, endpoints, options.Schemas.Enabled ? registry : null, loggers));
        var api = new AdminApi(remote => _broker.NewAdminClient(AdminKeys.Section.Name, remote), router, _adminCounts, time, loggers) { Proxies = new(options.Admin.TrustedProxies, loggers) };
        var listener = options.Admin.Enabled ? new AdminListener(options.Admin.Listen, api, options.Admin.Tls ? _broker.UseAdminTls : null, _jobs, loggers) : null;
        AdminAddress.Announce(_files, options, listener?.Bound, isPartOfTrail: cluster is not null, events);
        return listener;
    }

    private RegistryParts RegistryPartsOf(BrokerOptions options, HandleShares handles, TimeProvider time)
    {
        var schemas = options.Schemas;
        return new RegistryParts
        {
            Metadata = _metadata,
            Audit = _audit ?? (IAuditTrail)NoAuditTrail.Instance,
            Guard = _guard!,
            Time = time,
            MaxBytes = options.State.SchemaBytes,
            // A connection can hold 400 KiB, with the buffers of its socket.
            MaxConnections = (int)Math.Clamp(options.MemoryBytes >> 22, 8, handles.RegistryConnections),
            AdmitsAnonymous = schemas.AdmitsAnonymous,
            IsLoopback = schemas.Listen.IsLoopback,
            Host = schemas.Listen.Host,
        };
    }

    private AdminListener RegistryOf(BrokerOptions options, RegistryParts parts, Lazy<RegistryServices> registry, ILoggerFactory loggers)
    {
        var schemas = options.Schemas;
        var api = new RegistryApi(
            parts, registry, remote => _broker.NewAdminClient(SchemaKeys.Section.Name, remote), new(options.Admin.TrustedProxies, loggers), new(loggers.CreateLogger("FlyMQ.Schemas"), schemas.IsAskedFor));
        return new AdminListener(schemas.Listen, api, schemas.Tls ? _broker.UseAdminTls : null, _jobs, loggers);
    }

    // Exporters read certificates from files. A wrong file must stop the start before clients connect.
    private void StartExporters(BrokerOptions options, IReadOnlyDictionary<string, string> resource, MetricExportCounts exports, TimeProvider time, ILoggerFactory loggers)
    {
        _tracing = options.Tracing.Enabled ? new OtlpTracing(options.Tracing, resource, loggers, time, (ulong)Random.Shared.NextInt64()) : null;
        _otlpMetrics = options.OtlpMetrics.Enabled
            ? new OtlpMetrics(options.OtlpMetrics, resource, exports, _jobs, loggers)
            : null;
        _clientMetrics = options.ClientMetrics.Forward is { } forward ? new ClientMetricsForwarder(forward, _jobs, loggers) : null;
    }

    /// <summary>Starts the metadata quorum. On the first start of a data folder it founds the cluster.</summary>
    private async Task StartMetadataAsync(BrokerOptions options, FolderIdentity identity, GenerationFile? generation, BrokerWatch watch, TimeProvider time, ILoggerFactory loggers, CancellationToken cancellation)
    {
        var cluster = options.Cluster;
        var quorum = options.Metadata with { Limits = options.State.Image, Files = _files, ClusterId = identity.ClusterId, DirectoryId = identity.DirectoryId, Generation = generation?.Found ?? default, ChecksAccess = options.Authorization is not null };
        identity.MarkUpgrade();
        _metadata = await RaftMetadataQuorum.StartAsync(
            cluster.IsCluster ? ClusterStart.QuorumOf(quorum, cluster, _files) : quorum,
            time, loggers, (reason, error) => _failed($"{reason}: {error.GetBaseException().Message}"), cancellation);
        if (cluster.IsCluster)
        {
            watch.WaitsFor = () => _metadata.WaitsFor;
            await _metadata.ReadBarrierAsync(cancellation);
            if (ClusterStart.FounderOf(cluster) is var founder && founder != _nodeId && _metadata.Image.ClusterId == Guid.Empty)
            {
                new ServerEvents(loggers.CreateLogger("FlyMQ.Server")).WaitsForFounder(founder);
                await ClusterStart.FoundedAsync(_metadata, cancellation);
            }
        }

        _directoryId = identity.DirectoryId;
        identity.Require(_metadata.Image);
        await new OldLevel(_metadata, _metadata.Nodes, time, loggers.CreateLogger("FlyMQ.Server")).RaiseAsync(cancellation);
        if (identity.IsUpgraded)
        {
            await InitialCredentials.MarkAsync(_metadata, options.DataDir, options.AdminPassword, cancellation);
        }

        var admin = identity.CreateAdmin(_metadata.Image, options.AdminPassword);
        await identity.FoundAsync(_metadata, cancellation, admin?.User);
        NewAdminPassword = admin?.NewPassword;
        _hasNewAdmin = admin is not null;
    }

    private NodeContext ContextOf(BrokerOptions options, ConfigResolver configs, TimeProvider time, ILoggerFactory loggers) => new()
    {
        NodeId = _nodeId,
        DataDir = options.DataDir,
        Metadata = _metadata,
        Nodes = _metadata.Nodes,
        Logs = _logs,
        Configs = configs,
        Authorizer = options.Authorization is { } authorization ? new Authorizer(authorization, () => _metadata.Image) : null,
        Work = new WorkLimits(options.MemoryBytes, Environment.ProcessorCount) { SharesProcess = _embedding is not null },
        Guard = _guard!,
        Audit = _audit ?? (IAuditTrail)NoAuditTrail.Instance,
        Time = time,
        Jobs = _jobs,
        Loggers = loggers,
        Failed = _failed,
    };

    private BrokerSettings SettingsOf(BrokerOptions options, HandleShares handles, TimeProvider time, ILoggerFactory loggers, LogLevels levels) => new()
    {
        Rack = options.Node.Rack,
        Listeners = [.. options.Listeners.Select(l => l.Binding)],
        Advertised = options.Listeners.ToDictionary(l => l.Name, l => (l.Advertised.Host, l.Advertised.Port)),
        Network = options.Network with { HandlesForConnections = handles.Connections },
        AroundProduce = _embedding?.AroundProduce,
        Quotas = options.Quotas,
        Sasl = options.Sasl,
        Tls = options.Tls,
        Bearer = options.Sasl.Mechanisms.Contains(SaslOptions.Bearer) ? TokensOf(options.OAuth, time, loggers) : null,
        Fetch = options.Fetch,
        Topics = options.Topics,
        Replication = options.Replication,
        Groups = options.State.Limit(options.Groups),
        Producers = options.State.Limit(options.Producers),
        Measuring = options.State.Limit(options.Metrics.Limits),
        Telemetry = options.ClientMetrics.Limits,
        ClientMetrics = _clientMetrics,
        Tracing = _tracing?.Requests,
        Canary = options.Health.Canary,
        Authentication = _audit is null ? null : new AuditedLogins(_audit),
        LogLevels = levels,
    };

    private static BearerTokens TokensOf(BearerOptions options, TimeProvider time, ILoggerFactory loggers)
    {
        var logger = loggers.CreateLogger("FlyMQ.Server");
        var events = new ServerEvents(logger);
        return new BearerTokens(options, IssuerKeySource.Of(options, logger), reason => events.IssuerKeysNotRead(options.Keys!, reason), time);
    }

    private IReadOnlyList<IMetricsSection> Sections(BrokerOptions options, IReadOnlyList<IMetricsSection> ofStart, TimeProvider time, MetricExportCounts exports) =>
    [
        .. ofStart,
        new ServerSection(_broker, _logs),
        new NetworkSection(_broker),
        new CanarySection(_broker),
        new SecuritySection(_broker),
        new QuotasSection(_broker),
        new TransactionsSection(_broker),
        .. _broker.FeatureMetrics,
        new MessagesSection(),
        new TopicsSection(_nodeId),
        new UnattributedSection(),
        new GroupsSection(_broker),
        new LagSection(_broker),
        new GroupStatesSection(time),
        new ClusterSection(_nodeId, _metadata),
        .. options.Cluster.IsCluster ? [new ReplicationSection(_nodeId, _metadata, _broker.Partitions), new KnownGroupsSection(time)] : Array.Empty<IMetricsSection>(),
        new StorageSection(_logs),
        new CleanerSection(),
        new RequestsSection(_broker),
        new ClientsSection(_broker),
        new JournalSection(_logs, options.DataDir),
        new PartitionsSection(_nodeId, _broker.Partitions),
        new ClientMetricsSection(_broker.Telemetry, _clientMetrics),
        .. _audit is null ? [] : new IMetricsSection[] { new AuditSection(_audit) },
        .. options.Admin.Enabled ? [new AdminSection(_adminCounts)] : Array.Empty<IMetricsSection>(),
        .. _tracing is null ? [] : new IMetricsSection[] { new TracesSection(_tracing) },
        .. options.OtlpMetrics.Enabled ? [new MetricExportsSection(exports)] : Array.Empty<IMetricsSection>(),
        // The last one, for it tells how much there was before it.
        new RolledUpSection(),
    ];

    private string? TopicOf(TopicIdPartition id) =>
        _metadata.Image.TopicOrNull(id.TopicId) is { } topic && topic.PartitionOrNull(id.Partition)?.Replicas.Contains(_nodeId) == true ? topic.Name : null;
}
