using System.Globalization;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Metrics;
using FlyMQ.Metadata;
using FlyMQ.Partitions;

namespace FlyMQ.Observability.Metrics.Sections;

/// <summary>
/// The other nodes of a cluster, and how far they are behind this one. A single node has no such section.
/// </summary>
public sealed class ReplicationSection(int nodeId, IMetadataQuorum metadata, PartitionSet partitions) : IMetricsSection
{
    private static readonly MetricFamily ActiveNodes = new(
        "flymq_cluster_nodes_active",
        MetricType.Gauge,
        "Nodes that are neither fenced nor shut down"
    );
    private static readonly MetricFamily LeaderKnown = new(
        "flymq_cluster_leader_known",
        MetricType.Gauge,
        "1 while this node knows a leader of the metadata quorum"
    );
    private static readonly MetricFamily LagRecords = new(
        "flymq_replica_lag_records",
        MetricType.Gauge,
        "Records of the partitions led here that a follower has not flushed",
        "replica"
    );
    private static readonly MetricFamily LagSeconds = new(
        "flymq_replica_lag_seconds",
        MetricType.Gauge,
        "Longest time since a follower had all records of a partition led here",
        "replica"
    );
    private static readonly MetricFamily OutOfSync = new(
        "flymq_replica_partitions_out_of_sync",
        MetricType.Gauge,
        "Partitions led here in which a follower is not in sync",
        "replica"
    );
    private static readonly MetricFamily LeaderLacksRecords = new(
        "flymq_partitions_leader_lacks_records",
        MetricType.Gauge,
        "Replicas on this node that keep committed records which their leader lacks"
    );
    private static readonly MetricFamily FollowerBytes = new(
        "flymq_topic_follower_bytes",
        MetricType.Gauge,
        "Bytes of a topic's replicas on this node that it does not lead",
        "topic"
    );

    public IReadOnlyList<MetricFamily> Families =>
        [ActiveNodes, LeaderKnown, LagRecords, LagSeconds, OutOfSync, LeaderLacksRecords, FollowerBytes];

    public async ValueTask WriteAsync(ScrapeView scrape, IMetricSink page, CancellationToken cancellation)
    {
        page = new SparseSink(page);
        page.One(ActiveNodes, scrape.Image.Brokers.Values.Count(broker => broker.IsActive));
        page.One(LeaderKnown, metadata.LeaderId is null ? 0 : 1);
        var followers = FollowersOf(scrape.Image);
        Write(page, LagRecords, followers, follower => follower.Records);
        Write(page, LagSeconds, followers, follower => follower.Milliseconds / 1000.0);
        Write(page, OutOfSync, followers, follower => follower.OutOfSync);
        page.One(LeaderLacksRecords, partitions.Each().Count(p => p.Follower is { KeepsLostRecords: true }));
        page.Begin(FollowerBytes);
        foreach (var topic in scrape.Topics.Own)
        {
            page.Sample(FollowerBytes, topic.Partitions.Sum(BytesAsFollower), topic.Name);
            await page.FlushIfMuchAsync(cancellation).ConfigureAwait(false);
        }

        if (scrape.Topics.HasRolledUp)
        {
            page.Sample(FollowerBytes, scrape.Topics.SumOfRolledUp(BytesAsFollower), TopicSnapshot.Other);
        }
    }

    private static long BytesAsFollower(Partition partition) =>
        partition.IsMeasuredHere ? 0 : partition.Log.SizeInBytes;

    private static void Write(
        IMetricSink page,
        MetricFamily family,
        SortedDictionary<int, Follower> followers,
        Func<Follower, double> value
    )
    {
        page.Begin(family);
        foreach (var (node, follower) in followers)
        {
            page.Sample(family, value(follower), node.ToString(CultureInfo.InvariantCulture));
        }
    }

    // One series for each node, however many partitions there are.
    private SortedDictionary<int, Follower> FollowersOf(ClusterImage image)
    {
        SortedDictionary<int, Follower> followers = new(
            image.Brokers.Keys.Where(id => id != nodeId).ToDictionary(id => id, _ => default(Follower))
        );
        foreach (
            var lag in partitions
                .Each()
                .Where(partition => partition.View.IsLeader)
                .SelectMany(partition => partition.FollowerLags())
        )
        {
            var sum = followers.GetValueOrDefault(lag.Replica);
            followers[lag.Replica] = new Follower(
                sum.Records + lag.Records,
                Math.Max(sum.Milliseconds, lag.Records == 0 ? 0 : lag.Milliseconds),
                sum.OutOfSync + (lag.IsInSync || lag.IsAdding ? 0 : 1)
            );
        }

        return followers;
    }

    private readonly record struct Follower(long Records, long Milliseconds, int OutOfSync);
}
