using FlyMQ.Broker.Network;
using FlyMQ.Partitions;
using FlyMQ.Storage;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

/// <summary>Options of the metrics page.</summary>
public sealed record MetricsOptions
{
    public bool Enabled { get; init; } = MetricsKeys.Enabled.Default;

    public ListenAddress Listen { get; init; } = MetricsKeys.Listen.Default;

    /// <summary>The maximum number of series on the page.</summary>
    public int MaxSeries { get; init; } = MetricsKeys.MaxSeries.Default;

    /// <summary>The maximum size of the page before it is compressed.</summary>
    public long MaxBytes { get; init; } = MetricsKeys.MaxBytes.Default;

    /// <summary>The limits on the metrics of topics and groups.</summary>
    public MeasuringLimits Limits { get; init; } = MetricsKeys.Read(OptionValues.None);

    internal static MetricsOptions From(OptionValues values) => new()
    {
        Enabled = values.Get(MetricsKeys.Enabled),
        Listen = values.Get(MetricsKeys.Listen),
        MaxSeries = values.Get(MetricsKeys.MaxSeries),
        MaxBytes = values.Get(MetricsKeys.MaxBytes),
        Limits = MetricsKeys.Read(values),
    };
}

internal static class MetricsKeys
{
    public static readonly OptionSection Section = new("observability.metrics", "Prometheus metrics, at `/metrics`: [metrics.md](metrics.md).");

    public static readonly OptionKey<bool> Enabled = Section.Key("enabled", OptionTypes.Boolean, true, "Whether metrics are served.");

    public static readonly OptionKey<ListenAddress> Listen = Section.Key(
        "listen", OptionTypes.Listen, new ListenAddress("localhost", 9094),
        "The address of the metrics page. An address that other machines can reach needs security.allow_anonymous_monitoring. If it cannot be bound, the broker logs that and runs without the page.");

    public static readonly OptionKey<int> MaxTopics = Section.Key(
        "max_topics", Whole(0), 10_000,
        "The maximum number of topics with series of their own. Topics that are created beyond it are counted together as the topic `<other>`, until they are deleted.");

    public static readonly OptionKey<int> MaxGroups = Section.Key(
        "max_groups", Whole(0), 10_000,
        "The maximum number of consumer groups with series of their own. Further groups are counted together as the group `<other>`.");

    public static readonly OptionKey<int> MaxSeries = Section.Key(
        "max_series", Whole(1000), 1_000_000,
        "The maximum number of series on the page. Once topics and groups use 90 % of it, new topics are counted together as `<other>`, and so are groups that start reading a topic.");

    public static readonly OptionKey<long> MaxBytes = Section.Key(
        "max_bytes", Long(1 << 20), 256L << 20,
        "The maximum size of the page before it is compressed. Series beyond it are left out, as those beyond max_series.");

    public static readonly OptionKey<bool> PartitionDetail = Section.Key(
        "partition_detail", OptionTypes.Boolean, MeasuringLimits.None.PartitionDetail,
        "Whether each partition has series of its own. If not, a topic's partitions are summed as the partition `<all>`, and offsets are left out.");

    public static readonly OptionKey<LatencyBuckets> LatencyBuckets = Section.Key(
        "latency_buckets", OptionTypes.Buckets, FlyMQ.Storage.LatencyBuckets.Default,
        "The upper ends of the buckets of all latency histograms, in seconds. A last bucket without an end is added. Each bucket is a series per topic, group and stage.");

    public static MeasuringLimits Read(OptionValues values) => new()
    {
        MaxTopics = values.Get(MaxTopics),
        MaxGroups = values.Get(MaxGroups),
        // A tenth of the page is kept for the metrics of requests, clients and the broker as a whole.
        MaxSeries = values.Get(MaxSeries) / 10L * 9,
        PartitionDetail = values.Get(PartitionDetail),
        Buckets = values.Get(LatencyBuckets),
    };
}
