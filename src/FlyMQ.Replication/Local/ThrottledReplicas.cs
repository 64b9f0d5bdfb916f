using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Replication;

namespace FlyMQ.Replication.Local;

/// <summary>Gives this node's two throttles their rates, and to the replicas that their topics name (KIP-73).</summary>
internal sealed class ThrottledReplicas(ConfigResolver configs, TimeProvider time)
{
    private readonly ReplicationThrottle _asLeader = new(time);
    private readonly ReplicationThrottle _asFollower = new(time);

    public void SetRates(ClusterImage image)
    {
        _asLeader.SetRate(RateOf(image, "leader.replication.throttled.rate"));
        _asFollower.SetRate(RateOf(image, "follower.replication.throttled.rate"));
    }

    public void Configure(Partition partition, TopicConfig config)
    {
        partition.LeaderThrottle = config.ThrottledAsLeader.Contains(partition.Id.Partition) ? _asLeader : null;
        partition.FollowerThrottle = config.ThrottledAsFollower.Contains(partition.Id.Partition) ? _asFollower : null;
    }

    private long? RateOf(ClusterImage image, string key) =>
        configs.Broker(image, key) is { } rate ? long.Parse(rate, CultureInfo.InvariantCulture) : null;
}
