using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Control;

/// <summary>The elections that the controller holds unasked. Pure.</summary>
internal static class LeaderBalance
{
    /// <summary>Further partitions have their election in a later round.</summary>
    private const int PartitionsOfCommand = 2000;

    /// <summary>Unclean ones where <c>unclean.leader.election.enable</c> allows them, then those of preferred replicas.</summary>
    /// <param name="takesLeaderships">Whether a broker should get its leaderships back now.</param>
    public static IEnumerable<ElectLeaders> Elections(
        ClusterImage image,
        ConfigResolver configs,
        Func<int, bool> takesLeaderships,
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
                    ? partition.Leader != partition.Replicas[0] && takesLeaderships(partition.Replicas[0])
                    : configs.TopicConfig(image, topic).UncleanLeaderElection;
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
}
