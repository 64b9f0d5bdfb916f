using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>The figures by which topics, partitions, groups and offsets can be sorted.</summary>
internal static class ListOrders
{
    public static Sorting<TopicInfo> Topics { get; } =
        new(
            "name",
            ("partitions", t => t.Partitions),
            ("replication_factor", t => t.ReplicationFactor),
            ("records", t => t.Records),
            ("bytes", t => t.Bytes),
            ("records_per_second", t => t.RecordsPerSecond),
            ("under_replicated_partitions", t => t.UnderReplicatedPartitions + t.PartitionsWithReplicaDown),
            ("offline_partitions", t => t.OfflinePartitions + t.PartitionsWithLeaderDown)
        );

    public static Sorting<PartitionInfo> Partitions { get; } =
        new(
            "partition",
            ("leader", p => p.Leader),
            ("isr", p => p.Isr.Count),
            ("start_offset", p => p.StartOffset),
            ("end_offset", p => p.EndOffset),
            ("records", p => p.Records),
            ("bytes", p => p.Bytes)
        );

    public static Sorting<GroupInfo> Groups { get; } =
        new("id", [("members", g => g.Members), .. LagFigures<GroupInfo>(g => g.Lag)]);

    public static Sorting<GroupOffset> Offsets { get; } =
        new(
            "partition",
            [("committed", o => o.Committed), ("end_offset", o => o.EndOffset), .. LagFigures<GroupOffset>(o => o.Lag)]
        );

    // A lag that is unknown counts as the largest, and one that does not fall takes the longest to clear.
    private static (string, Func<T, double?>)[] LagFigures<T>(Func<T, LagInfo?> lagOf)
    {
        const double Most = double.PositiveInfinity;
        return
        [
            ("lag", item => lagOf(item) is { UnknownPartitions: 0 } lag ? lag.Records : Most),
            ("lag_seconds", item => lagOf(item) is { UnknownPartitions: 0 } lag ? lag.Seconds : Most),
            ("trend", item => lagOf(item)?.Trend),
            ("clears_in_seconds", item =>
                lagOf(item) is { Trend: not null } lag ? lag.ClearsInSeconds ?? Most : lagOf(item)?.ClearsInSeconds
            ),
        ];
    }
}
