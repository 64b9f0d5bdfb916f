using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Verification.Measuring;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Clusters;

/// <summary>
/// The metadata that all clients of the load share. It asks each node a few times a second, and keeps for each
/// partition the leader of the highest epoch (KIP-320). Thread-safe.
/// </summary>
internal sealed class Routes(ClusterUnderTest cluster, Topics topics)
{
    public const string OffsetsTopic = "__consumer_offsets";

    private const short Version = 12;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(300);

    private readonly ConcurrentDictionary<int, (long AskedAt, MetadataResponse Answer)> _latest = [];
    private readonly ConcurrentDictionary<int, Route> _coordinators = [];
    private volatile int _offsetsPartitions;

    /// <summary>The leader of the quorum, by the newest answer.</summary>
    public int Controller => _latest.Values.MaxBy(latest => latest.AskedAt).Answer.ControllerId;

    public PartitionChanges Changes { get; } = new();

    /// <summary>The leader of the highest epoch that any node has told, for a topic that has no ledger.</summary>
    public Route LeaderOf(string topic, int partition) =>
        _latest
            .Values.SelectMany(latest => latest.Answer.Topics.Find(told => told.Name == topic)?.Partitions ?? [])
            .Where(told => told.PartitionIndex == partition)
            .Select(RouteOf)
            .Append(Route.None)
            .MaxBy(route => (route.Epoch, route.Node));

    /// <summary>The nodes of each partition, by the newest answer.</summary>
    public Dictionary<string, int[]> Replicas() =>
        (
            from topic in _latest.Values.MaxBy(latest => latest.AskedAt).Answer.Topics
            from partition in topic.Partitions
            select ($"{topic.Name}-{partition.PartitionIndex}", partition.ReplicaNodes.Order().ToArray())
        ).ToDictionary();

    /// <summary>A node's answer to a question after a <see cref="Stopwatch"/> timestamp; null while there is none.</summary>
    public MetadataResponse? ToldBy(int node, long since) =>
        _latest.TryGetValue(node, out var latest) && latest.AskedAt > since ? latest.Answer : null;

    /// <summary>The leader of the group's partition, which Kafka chooses by Java's hash of the name.</summary>
    public int CoordinatorOf(string group)
    {
        var hash = group.Aggregate(0, (sum, letter) => unchecked((31 * sum) + letter)) & int.MaxValue;
        return _offsetsPartitions == 0 ? Route.NoNode : _coordinators[hash % _offsetsPartitions].Node;
    }

    /// <summary>Asks a node until the cluster has ended.</summary>
    public async Task FollowAsync(int node)
    {
        for (; !cluster.HasEnded; await Task.Delay(Interval))
        {
            using var connection = await cluster.TryConnectAsync(node, "routes");
            try
            {
                for (; connection is not null; await Task.Delay(Interval))
                {
                    var askedAt = Stopwatch.GetTimestamp();
                    var answer = await connection.AskAsync(new MetadataRequest { Topics = null }, Version);
                    Take(node, answer);
                    Changes.See(node, answer);
                    _latest[node] = (askedAt, answer);
                }
            }
            catch (Exception gone) when (gone is IOException or SocketException or UnansweredException)
            {
                // The node has ended or hangs. If it stays away, the cluster does not count as healed.
            }
        }
    }

    private static Route RouteOf(MetadataResponse.MetadataResponsePartition partition) =>
        new(partition.LeaderId, partition.LeaderEpoch);

    private void Take(int node, MetadataResponse answer)
    {
        foreach (var topic in topics.Present)
        {
            if (answer.Topics.Find(told => told.TopicId == topic.Id) is not { } told)
            {
                continue;
            }

            topic.SeeAt(node);
            // A node gives no epoch for a partition that it is about to lead.
            foreach (var partition in told.Partitions.Where(p => p.LeaderEpoch >= 0))
            {
                topic.Partitions[partition.PartitionIndex].SeeLeader(RouteOf(partition), node);
            }
        }

        if (answer.Topics.Find(topic => topic.Name == OffsetsTopic) is { } offsets)
        {
            foreach (var partition in offsets.Partitions)
            {
                var route = RouteOf(partition);
                _coordinators.AddOrUpdate(partition.PartitionIndex, route, (_, known) =>
                    route.Epoch > known.Epoch ? route : known
                );
            }

            _offsetsPartitions = offsets.Partitions.Count;
        }
    }
}
