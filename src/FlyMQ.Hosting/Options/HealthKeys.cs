using FlyMQ.Broker.Network;
using FlyMQ.Broker.Probing;
using FlyMQ.Observability.Health;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

public static class HealthKeys
{
    private static readonly HealthOptions Default = new();

    private static readonly CanaryOptions Canary = new();

    public static readonly OptionSection Section = new(
        "health",
        "Health checks over HTTP: /live, /ready and /health ([monitoring.md](monitoring.md#health))."
    );

    public static readonly OptionKey<bool> Enabled = Section.Key(
        "enabled",
        OptionTypes.Boolean,
        Default.Enabled,
        "Whether the endpoint is served."
    );

    public static readonly OptionKey<ListenAddress> Listen = Section.Key(
        "listen",
        OptionTypes.Listen,
        Default.Listen,
        "The address of the endpoint. A pod binds *:9095. An address that other machines can reach gets a warning, unless security.allow_anonymous_monitoring is set."
    );

    public static readonly OptionKey<int> MemoryLimitMb = Section.Key(
        "memory_limit_mb",
        Whole(0),
        Default.MemoryLimitMb,
        "The limit that resident memory is compared with. 0: the control group's limit, or all of the machine's memory if there is none."
    );

    public static readonly OptionKey<int> ProbeIntervalMs = Section.Key(
        "probe_interval_ms",
        Whole(100, 600_000),
        Default.ProbeIntervalMs,
        "How often a small write to the data folder is flushed and timed."
    );

    public static readonly OptionKey<int> SlowDiskMs = Section.Key(
        "slow_disk_ms",
        Whole(1, 600_000),
        Default.SlowDiskMs,
        "The duration of that write from which on the storage counts as degraded. No check fails because of it."
    );

    public static readonly OptionKey<int> SilentDiskMs = Section.Key(
        "silent_disk_ms",
        Whole(100, 600_000),
        Default.SilentDiskMs,
        "The time after which the disk counts as hanging if that write is not done. /ready fails until it is."
    );

    public static readonly OptionKey<int> StuckAfterMs = Section.Key(
        "stuck_after_ms",
        Whole(1000, 3_600_000),
        Default.StuckAfterMs,
        "The time after which the storage's threads and the metadata log count as stuck if they have work and do none of it, unless the disk is slow."
    );

    public static readonly OptionKey<bool> CanaryEnabled = Section.Key(
        "canary_enabled",
        OptionTypes.Boolean,
        Canary.Enabled,
        "Whether the broker now and then produces a record to itself and fetches it, as a client does."
    );

    public static readonly OptionKey<int> CanaryIntervalMs = Section.Key(
        "canary_interval_ms",
        Whole(100, 600_000),
        Canary.IntervalMs,
        "The time between two rounds of the canary. Each is one small write to the journal."
    );

    public static readonly OptionKey<int> CanaryTimeoutMs = Section.Key(
        "canary_timeout_ms",
        Whole(1000, 3_600_000),
        Canary.TimeoutMs,
        "The time after which a round of the canary counts as failed. /ready fails until it succeeds."
    );

    public static HealthOptions Read(OptionValues values) =>
        new()
        {
            Enabled = values.Get(Enabled),
            Listen = values.Get(Listen),
            MemoryLimitMb = values.Get(MemoryLimitMb),
            ProbeIntervalMs = values.Get(ProbeIntervalMs),
            SlowDiskMs = values.Get(SlowDiskMs),
            SilentDiskMs = values.Get(SilentDiskMs),
            StuckAfterMs = values.Get(StuckAfterMs),
            Canary = new CanaryOptions
            {
                Enabled = values.Get(CanaryEnabled),
                IntervalMs = values.Get(CanaryIntervalMs),
                TimeoutMs = values.Get(CanaryTimeoutMs),
            },
        };
}
