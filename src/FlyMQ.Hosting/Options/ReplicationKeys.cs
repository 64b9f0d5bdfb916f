using FlyMQ.Metadata.Control;
using FlyMQ.Replication.Cluster;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class ReplicationKeys
{
    public static readonly OptionSection Section = new(
        "replication",
        "How the nodes of a cluster watch each other and their replicas. Give all nodes the same values."
    );

    private static readonly ReplicationOptions Defaults = new();

    public static readonly OptionKey<int> HeartbeatIntervalMs = Section.Key(
        "heartbeat_interval_ms",
        Whole(50, 60_000),
        Defaults.Controller.HeartbeatIntervalMs,
        "The time between a node's heartbeats. A node whose connection has closed is fenced after this time."
    );

    public static readonly OptionKey<int> SessionTimeoutMs = Section.Key(
        "session_timeout_ms",
        Whole(100, 600_000),
        Defaults.Controller.SessionTimeoutMs,
        "A node that is silent for so long is fenced, and others lead its partitions. One that is far slower than its "
            + "peers, or that its followers cannot reach, steps aside after two thirds of this time. At least two "
            + "heartbeat intervals."
    );

    public static readonly OptionKey<long> LagTimeMaxMs = Section.Key(
        "lag_time_max_ms",
        Long(1000),
        Defaults.MaxLagMs,
        "A follower that is behind for so long leaves the in-sync set. One that is far slower than the others leaves sooner.",
        "replica.lag.time.max.ms"
    );

    public static readonly OptionKey<bool> LeaderRebalance = Section.Key(
        "leader_rebalance",
        OptionTypes.Boolean,
        Defaults.Controller.BalancesLeaders,
        "Whether the preferred replica of a partition, its first, gets the leadership back once it is in sync."
    );

    public static readonly OptionKey<int> LeaderRebalanceDelayMs = Section.Key(
        "leader_rebalance_delay_ms",
        Whole(0),
        Defaults.Controller.BalanceDelayMs,
        "How long a node has to serve before it gets leaderships back."
    );

    public static readonly OptionKey<long> ScrubBytesPerSecond = Section.Key(
        "scrub_bytes_per_second",
        Long(0),
        Defaults.ScrubBytesPerSecond,
        "The pace at which a node checks its replicated logs after a start; 0 for no check. "
            + "It reads four seconds' worth at once, before it serves."
    );

    /// <summary>The defaults that differ in a cluster.</summary>
    public static (OptionKey Key, string Text)[] ClusterDefaults =>
        [
            (TopicKeys.DefaultReplicationFactor, "3"),
            (TopicKeys.Defaults.Single(key => key.KafkaName == "min.insync.replicas"), "2"),
        ];

    public static ReplicationOptions Read(OptionValues values) =>
        new()
        {
            Controller = new ControllerOptions
            {
                HeartbeatIntervalMs = values.Get(HeartbeatIntervalMs),
                SessionTimeoutMs = values.Get(SessionTimeoutMs),
                BalancesLeaders = values.Get(LeaderRebalance),
                BalanceDelayMs = values.Get(LeaderRebalanceDelayMs),
            },
            MaxLagMs = values.Get(LagTimeMaxMs),
            ScrubBytesPerSecond = values.Get(ScrubBytesPerSecond),
        };
}
