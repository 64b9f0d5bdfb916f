using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Control;

/// <summary>The elections that the controller holds unasked. Pure.</summary>
internal static class LeaderBalance
{
    /// <summary>Further partitions have their election in a later round.</summary>
    public const int PartitionsOfCommand = 2000;

    /// <summary>Unclean ones where <c>unclean.leader.election.enable</c> allows them, then those of preferred replicas.</summary>
    /// <param name="takesBack">Whether the preferred replica of a partition should lead it again now.</param>
    public static IEnumerable<ElectLeaders> Elections(
        ClusterImage image,
        ConfigResolver configs,
        Func<PartitionImage, bool> takesBack,
        Func<Guid> newId
    )
    {
        List<TopicIdPartition> unclean = [],
            preferred = [];
        foreach (var topic in image.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var partition = topic.Partitions[index];
                var isWanted = partition.HasLeader
                    ? partition.Leader != partition.Replicas[0] && takesBack(partition)
                    : configs.TopicConfig(image, topic).UncleanLeaderElection && !IsComparing(image, partition);
                if (isWanted && ElectLeaders.Judge(image, partition, unclean: !partition.HasLeader) == ErrorCode.None)
                {
                    (partition.HasLeader ? preferred : unclean).Add(new TopicIdPartition(topic.Id, index));
                }
            }
        }

        if (unclean.Count > 0)
        {
            yield return new ElectLeaders(newId(), Unclean: true, [.. unclean.Take(PartitionsOfCommand)]);
        }

        if (preferred.Count > 0)
        {
            yield return new ElectLeaders(newId(), Unclean: false, [.. preferred.Take(PartitionsOfCommand)]);
        }
    }

    // A comparison of logs takes a moment, and may make the unclean election needless.
    private static bool IsComparing(ClusterImage image, PartitionImage partition) =>
        partition.Unverified.Any(replica => image.BrokerOrNull(replica.Id) is { IsActive: true })
        && !partition.Unverified.Any(replica => replica.Log is { IsOverdue: true });
}
