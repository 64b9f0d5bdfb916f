using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;

namespace FlyMQ.Admin.Routes;

/// <summary>Reads and sets the start offsets of a share group, which routes show in place of committed offsets.</summary>
internal static class ShareOffsets
{
    /// <summary>The lowest unfinished offsets, in the topics that the user may describe.</summary>
    public static Task<Dictionary<(string Topic, int Partition), long>> StartsAsync(AdminCall call, string id) =>
        call.Kafka.AskCoordinatorAsync(KafkaRequests.GroupKey, id, async node =>
        {
            var request = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = id }] };
            var described = (await call.Kafka.AskAsync(request, node)).Groups[0];
            ApiException.ThrowIf(described.ErrorCode, $"The group {id}");
            return described
                .Topics.SelectMany(t =>
                    t.Partitions.Where(p => p.StartOffset >= 0)
                        .Select(p => ((t.TopicName, p.PartitionIndex), p.StartOffset))
                )
                .ToDictionary();
        });

    public static Task ResetAsync(AdminCall call, string id, List<OffsetMove> moves) =>
        call.Kafka.AskCoordinatorAsync(KafkaRequests.GroupKey, id, async node =>
        {
            var topics = moves
                .GroupBy(
                    m => m.Topic,
                    m => new AlterShareGroupOffsetsRequest.Partition
                    {
                        PartitionIndex = m.Partition,
                        StartOffset = m.NewOffset,
                    }
                )
                .Select(t => new AlterShareGroupOffsetsRequest.Topic { TopicName = t.Key, Partitions = [.. t] });
            var response = await call.Kafka.AskAsync(
                new AlterShareGroupOffsetsRequest { GroupId = id, Topics = [.. topics] },
                node
            );
            foreach (
                var error in response
                    .Responses.SelectMany(t => t.Partitions, (_, p) => p.ErrorCode)
                    .Prepend(response.ErrorCode)
            )
            {
                // The coordinator's node may have yet to learn of a new topic.
                ApiException.ThrowIf(
                    error == ErrorCode.UnknownTopicOrPartition ? ErrorCode.LeaderNotAvailable : error,
                    $"The group {id}"
                );
            }

            return response;
        });
}
