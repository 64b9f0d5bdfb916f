namespace FlyMQ.Observability.Health;

/// <summary>The checks of <c>/health</c> (docs/monitoring.md). Storage, cluster and memory always come first.</summary>
public sealed record HealthChecks(
    StorageCheck Storage,
    ClusterCheck Cluster,
    MemoryCheck Memory,
    HealthCheck Process,
    RecoveryCheck Recovery,
    HealthCheck Journal,
    HealthCheck Settler,
    HealthCheck Metadata,
    LogsCheck Logs,
    HealthCheck Groups,
    ConnectionsCheck Connections,
    ThreadPoolCheck Threadpool,
    CanaryCheck Canary,
    SecurityCheck Security,
    HealthCheck Listeners);
