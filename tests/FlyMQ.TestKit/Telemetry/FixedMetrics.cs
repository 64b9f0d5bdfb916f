namespace FlyMQ.TestKit.Telemetry;

/// <summary>The metrics whose names, types and labels never change, because users' dashboards and alerts have them.</summary>
internal static class FixedMetrics
{
    /// <summary>Each as <see cref="Describe"/> writes it, sorted.</summary>
    public static readonly string[] All =
    [
        "flymq_cluster_leader{node_id} gauge",
        "flymq_cluster_nodes{} gauge",
        "flymq_consume_latency_seconds{topic,group} histogram",
        "flymq_consumer_group_commits_total{group,topic} counter",
        "flymq_consumer_group_lag{group,topic,partition} gauge",
        "flymq_consumer_group_members{group} gauge",
        "flymq_consumer_group_rebalances_total{group} counter",
        "flymq_messages_bytes_consumed_total{topic,group} counter",
        "flymq_messages_bytes_produced_total{topic} counter",
        "flymq_messages_consumed_total{topic,group} counter",
        "flymq_messages_produced_total{topic} counter",
        "flymq_produce_latency_seconds{topic} histogram",
        "flymq_raft_commit_index{} gauge",
        "flymq_raft_elections_total{} counter",
        "flymq_raft_term{} gauge",
        "flymq_server_connections_active{} gauge",
        "flymq_server_connections_total{} counter",
        "flymq_server_goroutines{} gauge",
        "flymq_server_memory_bytes{} gauge",
        "flymq_server_uptime_seconds{} gauge",
        "flymq_storage_bytes_read_total{topic,partition} counter",
        "flymq_storage_bytes_written_total{topic,partition} counter",
        "flymq_storage_segments{topic,partition} gauge",
        "flymq_storage_sync_latency_seconds{} histogram",
        "flymq_topic_bytes_total{topic,partition} gauge",
        "flymq_topic_messages_total{topic,partition} gauge",
        "flymq_topic_newest_offset{topic,partition} gauge",
        "flymq_topic_oldest_offset{topic,partition} gauge",
        "flymq_topic_partitions{topic} gauge",
    ];

    public static string Describe(string name, IEnumerable<string> labels, string type) =>
        $"{name}{{{string.Join(',', labels)}}} {type.ToLowerInvariant()}";

    public static string NameOf(string description) => description.Split('{')[0];

    /// <summary>The metrics that a page of the manual describes: the first cells of its tables.</summary>
    public static IReadOnlyList<string> NamesIn(string markdown) =>
        [
            .. markdown
                .Split('\n')
                .Where(line => line.StartsWith("| `flymq_", StringComparison.Ordinal))
                .Select(line => NameOf(line.Split('`')[1])),
        ];
}
