namespace FlyMQ.Observability.Health;

/// <summary>The guide's three, then ours.</summary>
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
