using FlyMQ.Broker.Metrics;
using FlyMQ.Observability.Health;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>The verdict of the health checks and the reasons for it. Each reason has a series while nothing is wrong, too, so that alerts and dashboards find it.</summary>
public sealed class HealthSection(BrokerWatch watch, bool isCluster = false) : IMetricsSection
{
    private static readonly MetricFamily
        Ok = new("flymq_health_ok", MetricType.Gauge, "1 while the health endpoint answers 200, 0 while it answers 503", "endpoint"),
        Problem = new("flymq_health_problem", MetricType.Gauge, "1 while a health check has this reason not to be healthy", "check", "reason");

    // A single node never has these two kinds of reasons, and has no series for them.
    private static readonly string[] OfListeners = ["address_shared", "address_loopback", "listener_missing"];
    private static readonly string[] OfClusters = ["cut_off", "catching_up", "demoted", "replicas_behind", "nodes_away"];

    // Most brokers have no bucket, so these have a series only while they hold.
    private static readonly string[] OfTiering = ["tiering_stopped", "tiering_incomplete", "tiering_failing", "mirror_failing", "retention_held"];

    /// <summary>Every reason that a check may have.</summary>
    internal static readonly (string Check, Func<HealthChecks, HealthCheck> Of, string[] Reasons)[] Checks =
    [
        ("process", static c => c.Process, ["starting", "draining", "failed", "monitor_stuck", "job_failed"]),
        ("recovery", static c => c.Recovery, ["recovering"]),
        ("storage", static c => c.Storage, ["storage_full", "storage_failed", "storage_silent", "storage_slow"]),
        ("cluster", static c => c.Cluster, ["starting", "no_leader", "fenced", .. OfClusters]),
        ("journal", static c => c.Journal, ["store_failed", "journal_stuck"]),
        ("settler", static c => c.Settler, ["settler_stuck"]),
        ("metadata", static c => c.Metadata, ["metadata_log_stuck"]),
        ("logs", static c => c.Logs, ["logs_fenced", "logs_damaged", .. OfTiering]),
        ("groups", static c => c.Groups, ["groups_unavailable", "group_memory_high", "queue_full"]),
        ("memory", static c => c.Memory, ["memory_high", "memory_short"]),
        ("connections", static c => c.Connections, ["connections_at_limit"]),
        ("threadpool", static c => c.Threadpool, ["threadpool_starved"]),
        ("canary", static c => c.Canary, ["canary_failed"]),
        ("security", static c => c.Security, ["certificate_invalid", "certificate_name_missing", "machine_authorities"]),
        ("listeners", static c => c.Listeners, OfListeners),
    ];

    public IReadOnlyList<MetricFamily> Families => [Ok, Problem];

    public ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        if (watch.Judge?.Invoke() is not { } verdict)
        {
            return ValueTask.CompletedTask;
        }

        page.Begin(Ok);
        page.Sample(Ok, verdict.Live is null ? 1 : 0, "live");
        page.Sample(Ok, verdict.Ready is null ? 1 : 0, "ready");
        page.Sample(Ok, verdict.Body.IsHealthy ? 1 : 0, "health");
        page.Begin(Problem);
        foreach (var (name, check, reasons) in Checks)
        {
            var reason = check(verdict.Body.Checks).Reason;
            foreach (var known in (isCluster ? reasons : reasons.Except(OfClusters).Except(OfListeners)).Where(each => each == reason || !OfTiering.Contains(each)))
            {
                page.Sample(Problem, known == reason ? 1 : 0, name, known);
            }
        }

        return ValueTask.CompletedTask;
    }
}
