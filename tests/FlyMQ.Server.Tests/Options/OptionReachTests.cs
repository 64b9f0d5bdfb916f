using FlyMQ.Hosting.Options;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Observability.Health;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Server.Options;
using static FlyMQ.Server.Tests.Options.Loading;

namespace FlyMQ.Server.Tests.Options;

/// <summary>The way of each option into the record that a layer takes.</summary>
public sealed class OptionReachTests
{
    /// <summary>Options and the places where layers read them. An option that several layers take has a row for each.</summary>
    private static readonly IReadOnlyList<Reach> Reaches =
    [
        To(BrokerKeys.DataDir, o => o.DataDir),
        To(BrokerKeys.DataDir, o => o.Storage.DataDir),
        To(BrokerKeys.DataDir, o => Path.GetDirectoryName(o.Metadata.Folder)!),
        To(BrokerKeys.Listeners, o => o.Listeners.ToDictionary(l => l.Name, l => l.Address)),
        To(BrokerKeys.Advertised, o => o.Listeners.ToDictionary(l => l.Name, l => l.Advertised)),
        To(BrokerKeys.InterBroker, o => o.KafkaBrokerConfigs["inter.broker.listener.name"].ToLowerInvariant()),
        To(BrokerKeys.DataDir, o => Path.GetDirectoryName(o.Audit.Folder)!),
        To(NodeKeys.Id, o => o.Node.Id),
        To(NodeKeys.Id, o => o.Metadata.NodeId),
        To(NodeKeys.Rack, o => o.Node.Rack),
        To(ClusterKeys.Nodes, o => o.Cluster.Nodes),
        To(ClusterKeys.Address, o => o.Cluster.Self?.Host),
        To(ClusterKeys.Secret, o => o.Cluster.Secret),
        To(ClusterKeys.SecretFile, o => o.Cluster.SecretFile),
        To(SecurityKeys.Protocols, o => o.Listeners.Where(l => l.Protocol != SecurityProtocol.Plaintext).ToDictionary(l => l.Name, l => l.Protocol)),
        To(SecurityKeys.SaslMechanisms, o => o.Sasl.Mechanisms),
        To(SecurityKeys.SessionMs, o => o.Sasl.SessionMs),
        To(SecurityKeys.AuthenticationTimeoutMs, o => o.Sasl.TimeoutMs),
        To(SecurityKeys.SaslMaxReceiveBytes, o => o.Sasl.MaxReceiveBytes),
        To(SecurityKeys.AllowAnonymousMonitoring, o => o.AllowAnonymousMonitoring),
        To(SecurityKeys.AdminPassword, o => o.AdminPassword),
        To(OAuthKeys.Keys, o => o.OAuth.Keys),
        To(OAuthKeys.Issuer, o => o.OAuth.Issuer),
        To(OAuthKeys.Audience, o => o.OAuth.Audience),
        To(OAuthKeys.UserClaim, o => o.OAuth.UserClaim),
        To(OAuthKeys.CertificateFile, o => o.OAuth.CertificateFile),
        To(OAuthKeys.ClockSkewMs, o => o.OAuth.ClockSkewMs),
        To(TlsKeys.CertificateFile, o => o.Tls.CertificateFile),
        To(TlsKeys.KeyFile, o => o.Tls.KeyFile),
        To(TlsKeys.KeyPassword, o => o.Tls.KeyPassword),
        To(TlsKeys.ClientAuth, o => o.Tls.ClientCertificates),
        To(TlsKeys.ClientAuthoritiesFile, o => o.Tls.ClientAuthoritiesFile),
        To(TlsKeys.TrustMachineAuthorities, o => o.Tls.TrustMachineAuthorities),
        To(TlsKeys.PrincipalMappingRules, o => o.Tls.PrincipalRules),
        To(AuthorizationKeys.Enabled, o => o.Authorization is not null),
        To(AuthorizationKeys.SuperUsers, o => string.Join(';', o.Authorization!.SuperUsers)),
        To(AuthorizationKeys.AllowEveryoneIfNoAcl, o => o.Authorization!.AllowEveryoneIfNoAcl),
        To(AuthorizationKeys.Roles, o => o.Authorization!.OfRoles.DistinctBy(r => r.Principal).ToDictionary(r => r.Principal, r => RolesOf(o, r.Principal))),
        To(MetadataKeys.Listen, o => new ListenAddress(o.Metadata.Listen.Address.ToString(), o.Metadata.Listen.Port)),
        To(MetadataKeys.ElectionTimeoutMinMs, o => o.Metadata.ElectionTimeoutMinMs),
        To(MetadataKeys.ElectionTimeoutMaxMs, o => o.Metadata.ElectionTimeoutMaxMs),
        To(MetadataKeys.RequestTimeoutMs, o => o.Metadata.RequestTimeoutMs),
        To(MetadataKeys.ProposalTimeoutMs, o => o.Metadata.ProposalTimeoutMs),
        To(MetadataKeys.SnapshotEveryCommands, o => o.Metadata.SnapshotEveryCommands),
        To(MetadataKeys.SnapshotEveryBytes, o => o.Metadata.SnapshotEveryBytes),
        To(StorageKeys.Sync, o => o.Storage.Sync),
        To(StorageKeys.SyncIntervalMs, o => o.Storage.SyncIntervalMs),
        To(StorageKeys.MinFreeBytes, o => o.Storage.MinFreeBytes),
        To(StorageKeys.TailMemoryBytes, o => o.Storage.TailMemoryBytes),
        To(StorageKeys.DirectWrites, o => o.Storage.DirectWrites),
        To(StorageKeys.WriteOnce, o => o.Storage.WriteOnce),
        To(StorageKeys.WriteOnceBytesPerSecond, o => o.Storage.Keeping.MinBytesPerSecond),
        To(StorageKeys.HugePages, o => o.Storage.HugePages),
        To(StorageKeys.SchedulerHints, o => o.Storage.SchedulerHints),
        To(StorageKeys.JournalFileBytes, o => o.Storage.JournalFileBytes),
        To(StorageKeys.JournalBytes, o => o.Storage.JournalBytes),
        To(StorageKeys.RetentionCheckIntervalMs, o => o.Storage.RetentionCheckIntervalMs),
        To(StorageKeys.CleanerBackoffMs, o => o.Storage.Cleaner.BackoffMs),
        To(StorageKeys.CleanerBufferBytes, o => o.Storage.Cleaner.KeyMapBytes),
        To(StorageKeys.CleanerMaxBytesPerSecond, o => o.Storage.Cleaner.MaxBytesPerSecond is < double.MaxValue and var rate ? (long)rate : 0),
        To(AuditKeys.Enabled, o => o.Audit.Enabled),
        To(AuditKeys.OnFailure, o => o.Audit.OnFailure),
        To(AuditKeys.RotateBytes, o => o.Audit.RotateBytes),
        To(AuditKeys.RetentionDays, o => o.Audit.RetentionDays),
        To(AuditKeys.RetentionBytes, o => o.Audit.RetentionBytes),
        To(AuditKeys.CheckpointEvents, o => o.Audit.CheckpointLines),
        To(AuditKeys.Group, o => o.Audit.Group),
        To(AuditKeys.KeyFile, o => o.Audit.KeyFile),
        To(NetworkKeys.SocketRequestMaxBytes, o => o.Network.SocketRequestMaxBytes),
        To(NetworkKeys.MaxConnections, o => o.Network.MaxConnections),
        To(NetworkKeys.MaxConnectionsPerIp, o => o.Network.MaxConnectionsPerIp),
        To(NetworkKeys.ConnectionsMaxIdleMs, o => o.Network.ConnectionsMaxIdleMs),
        To(NetworkKeys.RequestMemoryBytes, o => o.Network.RequestMemoryBytes),
        To(NetworkKeys.ConnectionMemoryBytes, o => o.Network.ConnectionMemoryBytes),
        To(NetworkKeys.MaxInFlightRequests, o => o.Network.MaxInFlightRequests),
        To(NetworkKeys.Sendfile, o => o.Network.Sendfile),
        To(QuotaKeys.WindowNum, o => o.Quotas.Count),
        To(QuotaKeys.WindowSizeSeconds, o => o.Quotas.SizeSeconds),
        To(FetchKeys.MaxBytes, o => o.Fetch.MaxBytes),
        To(FetchKeys.MaxSessions, o => o.Fetch.MaxSessions),
        To(TopicKeys.AutoCreate, o => o.Topics.AutoCreate),
        To(TopicKeys.AllowDelete, o => o.Topics.AllowDelete),
        To(TopicKeys.NumPartitions, o => o.Topics.NumPartitions),
        To(TopicKeys.DefaultReplicationFactor, o => o.Topics.ReplicationFactor),
        .. TopicKeys.Defaults.Select(key => To(key, o => TopicDefault(o, key))),
        To(ReplicationKeys.HeartbeatIntervalMs, o => o.Replication.Controller.HeartbeatIntervalMs),
        To(ReplicationKeys.SessionTimeoutMs, o => o.Replication.Controller.SessionTimeoutMs),
        To(ReplicationKeys.LagTimeMaxMs, o => o.Replication.MaxLagMs),
        To(ReplicationKeys.LeaderRebalance, o => o.Replication.Controller.BalancesLeaders),
        To(ReplicationKeys.LeaderRebalanceDelayMs, o => o.Replication.Controller.BalanceDelayMs),
        To(ReplicationKeys.ScrubBytesPerSecond, o => o.Replication.ScrubBytesPerSecond),
        To(ProducerKeys.IdExpirationMs, o => (int)o.Producers.Expiration.TotalMilliseconds),
        To(GroupKeys.InitialRebalanceDelayMs, o => o.Groups.Groups.InitialRebalanceDelayMs),
        To(GroupKeys.MinSessionTimeoutMs, o => o.Groups.Groups.MinSessionTimeoutMs),
        To(GroupKeys.MaxSessionTimeoutMs, o => o.Groups.Groups.MaxSessionTimeoutMs),
        To(GroupKeys.MaxSize, o => o.Groups.Groups.MaxSize),
        To(GroupKeys.MemberMemoryBytes, o => o.Groups.MemberMemoryBytes),
        To(ConsumerGroupKeys.HeartbeatIntervalMs, o => o.Groups.Groups.Consumer.HeartbeatIntervalMs),
        To(ConsumerGroupKeys.MinHeartbeatIntervalMs, o => o.Groups.Groups.Consumer.MinHeartbeatIntervalMs),
        To(ConsumerGroupKeys.MaxHeartbeatIntervalMs, o => o.Groups.Groups.Consumer.MaxHeartbeatIntervalMs),
        To(ConsumerGroupKeys.SessionTimeoutMs, o => o.Groups.Groups.Consumer.SessionTimeoutMs),
        To(ConsumerGroupKeys.MinSessionTimeoutMs, o => o.Groups.Groups.Consumer.MinSessionTimeoutMs),
        To(ConsumerGroupKeys.MaxSessionTimeoutMs, o => o.Groups.Groups.Consumer.MaxSessionTimeoutMs),
        To(ConsumerGroupKeys.AssignmentIntervalMs, o => o.Groups.Groups.Consumer.AssignmentIntervalMs),
        To(ConsumerGroupKeys.MinAssignmentIntervalMs, o => o.Groups.Groups.Consumer.MinAssignmentIntervalMs),
        To(ConsumerGroupKeys.MaxAssignmentIntervalMs, o => o.Groups.Groups.Consumer.MaxAssignmentIntervalMs),
        To(ConsumerGroupKeys.MaxSize, o => o.Groups.Groups.Consumer.MaxSize),
        To(ConsumerGroupKeys.Assignors, o => o.Groups.Groups.Consumer.Assignors),
        To(ConsumerGroupKeys.Migration, o => o.Groups.Groups.Consumer.Migration),
        To(ShareGroupKeys.HeartbeatIntervalMs.Key, o => o.Groups.Groups.Share.HeartbeatIntervalMs.Value),
        To(ShareGroupKeys.HeartbeatIntervalMs.Min, o => o.Groups.Groups.Share.HeartbeatIntervalMs.Min),
        To(ShareGroupKeys.HeartbeatIntervalMs.Max, o => o.Groups.Groups.Share.HeartbeatIntervalMs.Max),
        To(ShareGroupKeys.SessionTimeoutMs.Key, o => o.Groups.Groups.Share.SessionTimeoutMs.Value),
        To(ShareGroupKeys.SessionTimeoutMs.Min, o => o.Groups.Groups.Share.SessionTimeoutMs.Min),
        To(ShareGroupKeys.SessionTimeoutMs.Max, o => o.Groups.Groups.Share.SessionTimeoutMs.Max),
        To(ShareGroupKeys.LockDurationMs.Key, o => o.Groups.Groups.Share.LockDurationMs.Value),
        To(ShareGroupKeys.LockDurationMs.Min, o => o.Groups.Groups.Share.LockDurationMs.Min),
        To(ShareGroupKeys.LockDurationMs.Max, o => o.Groups.Groups.Share.LockDurationMs.Max),
        To(ShareGroupKeys.DeliveryLimit.Key, o => o.Groups.Groups.Share.DeliveryLimit.Value),
        To(ShareGroupKeys.DeliveryLimit.Min, o => o.Groups.Groups.Share.DeliveryLimit.Min),
        To(ShareGroupKeys.DeliveryLimit.Max, o => o.Groups.Groups.Share.DeliveryLimit.Max),
        To(ShareGroupKeys.MaxLocks.Key, o => o.Groups.Groups.Share.MaxLocks.Value),
        To(ShareGroupKeys.MaxLocks.Min, o => o.Groups.Groups.Share.MaxLocks.Min),
        To(ShareGroupKeys.MaxLocks.Max, o => o.Groups.Groups.Share.MaxLocks.Max),
        To(ShareGroupKeys.MaxSize, o => o.Groups.Groups.Share.MaxSize),
        To(ShareGroupKeys.MaxSessions, o => o.Groups.Groups.Share.MaxSessions),
        To(TransactionKeys.MaxTimeoutMs, o => o.Groups.Transactions.MaxTimeoutMs),
        To(TransactionKeys.IdExpirationMs, o => o.Groups.Transactions.IdExpirationMs),
        To(TransactionKeys.MemoryBytes, o => o.Groups.Transactions.MemoryBytes),
        To(TransactionKeys.TopicNumPartitions, o => o.Topics.TransactionPartitions),
        To(OffsetKeys.MemoryBytes, o => o.Groups.OffsetMemoryBytes),
        To(OffsetKeys.RetentionMinutes, o => (int)TimeSpan.FromMilliseconds(o.Groups.Groups.OffsetsRetentionMs).TotalMinutes),
        To(OffsetKeys.RetentionCheckIntervalMs, o => o.Groups.ExpirationCheckIntervalMs),
        To(OffsetKeys.CommitTimeoutMs, o => o.Groups.CommitTimeoutMs),
        To(OffsetKeys.MetadataMaxBytes, o => o.Groups.Groups.OffsetMetadataMaxBytes),
        To(OffsetKeys.TopicNumPartitions, o => o.Topics.OffsetsPartitions),
        To(OffsetKeys.TopicReplicationFactor, o => o.Topics.OffsetsReplicationFactor),
        To(OffsetKeys.TopicSegmentBytes, o => o.Topics.OffsetsSegmentBytes),
        To(LoggingKeys.Level, o => o.Logging.Level),
        To(LoggingKeys.Format, o => o.Logging.Format),
        To(LoggingKeys.Stdout, o => o.Logging.ToStandardOutput),
        To(ShutdownKeys.TimeoutMs, o => o.Shutdown.TimeoutMs),
        To(MetricsKeys.Enabled, o => o.Metrics.Enabled),
        To(MetricsKeys.Listen, o => o.Metrics.Listen),
        To(MetricsKeys.MaxTopics, o => o.Metrics.Limits.MaxTopics),
        To(MetricsKeys.MaxGroups, o => o.Metrics.Limits.MaxGroups),
        To(MetricsKeys.MaxSeries, o => o.Metrics.MaxSeries),
        To(MetricsKeys.MaxSeries, o => (int)(o.Metrics.Limits.MaxSeries / 9 * 10)),
        To(MetricsKeys.MaxBytes, o => o.Metrics.MaxBytes),
        To(MetricsKeys.PartitionDetail, o => o.Metrics.Limits.PartitionDetail),
        To(MetricsKeys.LatencyBuckets, o => o.Metrics.Limits.Buckets),
        To(MetricsKeys.LatencyBuckets, o => o.Storage.LatencyBuckets),
        To(OtlpMetricsKeys.Enabled, o => o.OtlpMetrics.Enabled),
        .. Connection(OtlpMetricsKeys.Connection, o => o.OtlpMetrics.Connection),
        To(OtlpMetricsKeys.IntervalMs, o => o.OtlpMetrics.IntervalMs),
        To(ClientMetricsKeys.MaxBytes, o => o.ClientMetrics.Limits.MaxBytes),
        To(ClientMetricsKeys.MaxClients, o => o.ClientMetrics.Limits.MaxClients),
        To(ClientMetricsKeys.MaxSeries, o => o.ClientMetrics.Limits.MaxSeries),
        To(ClientMetricsKeys.MaxSeriesPerClient, o => o.ClientMetrics.Limits.MaxSeriesPerClient),
        .. Connection(ClientMetricsKeys.Forward, o => o.ClientMetrics.Forward!),
        To(TracingKeys.Enabled, o => o.Tracing.Enabled),
        .. Connection(TracingKeys.Connection, o => o.Tracing.Connection),
        To(TracingKeys.SampleRate, o => o.Tracing.SampleRate),
        To(TracingKeys.ServiceName, o => o.Tracing.ServiceName),
        To(TracingKeys.ResourceAttributes, o => o.Tracing.ResourceAttributes),
        To(TracingKeys.MaxSpansPerSecond, o => o.Tracing.MaxSpansPerSecond),
        To(TracingKeys.QueueSize, o => o.Tracing.QueueSize),
        To(TracingKeys.BatchSize, o => o.Tracing.BatchSize),
        To(TracingKeys.BatchDelayMs, o => o.Tracing.BatchDelayMs),
        To(TracingKeys.SemanticConventions, o => o.Tracing.SemanticConventions),
        To(HealthKeys.Enabled, o => o.Health.Enabled),
        To(HealthKeys.Listen, o => o.Health.Listen),
        To(HealthKeys.MemoryLimitMb, o => o.Health.MemoryLimitMb),
        To(HealthKeys.ProbeIntervalMs, o => o.Health.ProbeIntervalMs),
        To(HealthKeys.SlowDiskMs, o => HealthLimits.Of(o.Health).SlowDiskMs),
        To(HealthKeys.SilentDiskMs, o => HealthLimits.Of(o.Health).SilentDiskMs),
        To(HealthKeys.StuckAfterMs, o => HealthLimits.Of(o.Health).StuckAfterMs),
        To(HealthKeys.CanaryEnabled, o => o.Health.Canary.Enabled),
        To(HealthKeys.CanaryIntervalMs, o => o.Health.Canary.IntervalMs),
        To(HealthKeys.CanaryTimeoutMs, o => HealthLimits.Of(o.Health).CanaryTimeoutMs),
        To(AdminKeys.Enabled, o => o.Admin.Enabled),
        To(AdminKeys.Listen, o => o.Admin.Listen),
        To(AdminKeys.Tls, o => o.Admin.Tls),
        To(AdminKeys.TrustedProxies, o => o.Admin.TrustedProxies),
        To(AdminKeys.Tls, o => o.Tls.ForAdmin),
        To(SchemaKeys.Enabled, o => o.Schemas.Enabled),
        To(SchemaKeys.Listen, o => o.Schemas.Listen),
        To(SchemaKeys.Tls, o => o.Schemas.Tls),
        To(SchemaKeys.Tls, o => o.Tls.ForAdmin),
        To(AdminKeys.TrustedProxies, o => o.Admin.TrustedProxies),
    ];

    [Fact]
    public void Every_option_reaches_the_records_that_the_layers_take()
    {
        // OptionRules reads the permission for anonymous clients. No layer takes it.
        foreach (var key in OptionKeys.All.Where(k => !k.NotThereYet && (k.Successor ?? k) != SecurityKeys.AllowAnonymous))
        {
            var value = Another(key);
            Assert.NotEqual(key.DefaultText, value);
            var options = Accepted(null, [.. Beside(key), (key.Name, value)]);
            var reaches = Reaches.Where(r => r.Key == key).ToList();
            Assert.True(reaches.Count > 0, $"{key} reaches no layer: add the property that its layer reads to the table");
            Assert.All(reaches, reach => Assert.Equal($"{key} = {value}", $"{key} = {reach.Read(options)}"));
        }
    }

    private static Reach To<T>(OptionKey<T> key, Func<BrokerOptions, T> read) => new(key, options => key.WriteValue(read(options)));

    private static IEnumerable<Reach> Connection(OtlpKeys keys, Func<BrokerOptions, OtlpConnection> of) =>
    [
        To(keys.Endpoint, o => of(o).Endpoint),
        To(keys.Protocol, o => of(o).Protocol),
        To(keys.Headers, o => of(o).Headers),
        To(keys.Compression, o => of(o).Compression),
        To(keys.Tls, o => of(o).Tls),
        To(keys.Certificate, o => of(o).Certificate),
        To(keys.ClientCertificate, o => of(o).ClientCertificate),
        To(keys.ClientKey, o => of(o).ClientKey),
        To(keys.TimeoutMs, o => of(o).TimeoutMs),
    ];

    private static string RolesOf(BrokerOptions options, string principal) =>
        string.Join('+', Roles.Names.Where(role => Roles.RulesOf(role, Principal.Parse(principal)).All(options.Authorization!.OfRoles.Contains)));

    // The configuration of a topic that sets nothing itself.
    private static string TopicDefault(BrokerOptions options, OptionKey key) =>
        new ConfigResolver(options.Node.Id, options.KafkaBrokerConfigs).DescribeTopic(ClusterImage.Empty, new Dictionary<string, string>())
            .Single(e => e.Key.BrokerSynonyms.Any(s => s.Name == key.KafkaName)).Value!;

    // The settings without which the key's other value is refused or has no effect.
    private static IEnumerable<(string, string)> Beside(OptionKey key) => key.Name switch
    {
        "inter_broker_listener" => [("listeners", "clients=localhost:9092,other=localhost:19092")],
        "authorization.super_users" or "authorization.roles" or "authorization.allow_everyone_if_no_acl_found" => [("authorization.enabled", "true")],
        "admin.tls" or "schemas.tls" => [("security.tls.certificate_file", "broker.pem"), ("security.tls.key_file", "broker.key")],
        "observability.clients.forward_endpoint" => [],
        "observability.clients.forward_client_certificate_file" or "observability.clients.forward_client_key_file" =>
            [Endpoint, ("observability.clients.forward_client_certificate_file", "client.pem"), ("observability.clients.forward_client_key_file", "key.pem")],
        _ when key.Name.StartsWith("observability.clients.forward_", StringComparison.Ordinal) => [Endpoint],
        _ => [],
    };

    private static (string, string) Endpoint => ("observability.clients.forward_endpoint", "http://localhost:4318");

    // An accepted value that is not the default.
    private static string Another(OptionKey key) => key.Name switch
    {
        "listeners" => "other=localhost:19092",
        "advertised_listeners" => "clients=broker.example.org:9092",
        "inter_broker_listener" => "other",
        "security.protocols" => "clients=SASL_PLAINTEXT",
        "security.sasl_mechanisms" => "SCRAM-SHA-512",
        "security.tls.client_auth" => "required",
        "security.tls.principal_mapping_rules" => "RULE:^CN=(.*)$/$1/L",
        "cluster.nodes" => "1=a:9093",
        "cluster.secret" => new string('s', 32),
        "metadata.listen" => "127.0.0.1:19093",
        "health.listen" => "127.0.0.1:19095",
        "admin.listen" => "127.0.0.1:18080",
        "schemas.listen" => "127.0.0.1:18081",
        "admin.trusted_proxies" => "::1,10.0.0.0/8",
        "observability.metrics.listen" => "127.0.0.1:19094",
        "observability.metrics.latency_buckets" => "0.001,0.5,2",
        "network.connection_memory_bytes" or "observability.metrics.max_series" => "2000000",
        "observability.clients.forward_endpoint" => "http://localhost:4318",
        "observability.clients.forward_protocol" => "grpc",
        "observability.clients.forward_compression" => "gzip",
        "observability.clients.forward_headers" => "another=one",
        "observability.tracing.endpoint" => "localhost:14317",
        "observability.tracing.tls" or "observability.metrics.otlp.tls" or "observability.clients.forward_tls" => "on",
        "observability.tracing.sample_rate" => "0.2",
        "observability.tracing.protocol" => "http/protobuf",
        "observability.tracing.compression" => "gzip",
        "observability.tracing.headers" or "observability.tracing.resource_attributes" => "another=one",
        "authorization.super_users" => "User:admin;User:root",
        "authorization.roles" => "User:alice=consumer+guest",
        "storage.sync" => "none",
        "audit.on_failure" => "continue",
        "logging.level" => "debug",
        "logging.format" => "json",
        "topics.cleanup_policy" => "compact",
        "topics.compression_type" => "zstd",
        "topics.message_timestamp_type" => "LogAppendTime",
        "topics.compression_gzip_level" => "5",
        "metadata.request_timeout_ms" => "399",
        "storage.journal_file_bytes" => "67108863",
        "network.socket_request_max_bytes" => "104857599",
        "network.max_connections" or "network.max_connections_per_ip" or "groups.max_size" or "groups.consumer.max_size" => "1000",
        "groups.consumer.min_heartbeat_interval_ms" => "100",
        "groups.consumer.min_session_timeout_ms" or "groups.share.min_heartbeat_interval_ms" or "groups.share.min_session_timeout_ms" => "1000",
        "groups.consumer.assignors" => "range",
        "groups.consumer.migration_policy" => "upgrade",
        "topics.message_timestamp_before_max_ms" or "topics.max_compaction_lag_ms" => "1000",
        "topics.min_cleanable_dirty_ratio" => "0.25",
        "observability.metrics.otlp.endpoint" => "localhost:14318",
        "observability.metrics.otlp.protocol" => "http/protobuf",
        "observability.metrics.otlp.compression" => "gzip",
        "observability.metrics.otlp.headers" => "another=one",
        _ when key.Form == OptionForm.Boolean => key.DefaultText == "true" ? "false" : "true",
        _ when key.Form == OptionForm.Number => (long.Parse(key.DefaultText, System.Globalization.CultureInfo.InvariantCulture) + 1).ToString(System.Globalization.CultureInfo.InvariantCulture),
        _ => "another",
    };

    /// <param name="Read">The text of the value in the layer's record.</param>
    private sealed record Reach(OptionKey Key, Func<BrokerOptions, string> Read);
}
