using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Testing.Nodes;

namespace FlyMQ.Testing.Reading;

/// <summary>Waits for a group's commits, or for a share group to finish its records.</summary>
internal static class GroupProgress
{
    public static async Task WaitAsync(NodeSet nodes, string group, string topic, Wait wait)
    {
        var reader = new TopicReader(nodes, topic, readsCommitted: true, wait);
        foreach (var (partition, end) in (await reader.EndsAsync()).Index())
        {
            // Consumers do not commit past a last marker. So the question is whether a record is left, not whether the lag is 0.
            FlyMQRecord? unread = null;
            await wait.UntilAsync(async () =>
            {
                var coordinator = await TopicSetup.CoordinatorOfAsync(nodes, TopicSetup.GroupKey, group, wait);
                var start = await ShareStartAsync(coordinator, group, topic, partition, wait);
                var committed = start
                    ?? await CommittedAsync(coordinator, group, nodes.TopicOf(topic).Id, partition, wait);
                if (unread is null || unread.Offset < committed)
                {
                    unread = await reader.ReadAsync(partition, Math.Max(0, committed), end).FirstOrDefaultAsync();
                }

                var state =
                    start is not null ? "It is a share group that has neither accepted nor given up that record"
                    : committed < 0 ? "It has committed nothing there"
                    : $"It has committed offset {committed}";
                return unread is null
                    ? null
                    : $"The group {group} has not consumed offset {unread.Offset} in partition {partition} of {topic}. "
                        + $"{state}, and the partition ends at {end}.";
            });
        }
    }

    /// <returns>The lowest unfinished offset; null unless the group is a share group with a position there.</returns>
    private static async Task<long?> ShareStartAsync(
        RunningNode coordinator,
        string group,
        string topic,
        int partition,
        Wait wait
    )
    {
        var request = new DescribeShareGroupOffsetsRequest
        {
            Groups = [new() { GroupId = group, Topics = [new() { TopicName = topic, Partitions = [partition] }] }],
        };
        var answer = (await coordinator.AskAsync(request, wait)).Groups[0];
        NotYetException.ThrowIf(answer.ErrorCode, $"The coordinator of {group}");
        var position = answer.Topics[0].Partitions[0];
        NotYetException.ThrowIf(position.ErrorCode, $"The coordinator of {group}");
        return position.StartOffset < 0 ? null : position.StartOffset;
    }

    /// <returns>-1 if the group has no offset there.</returns>
    private static async Task<long> CommittedAsync(
        RunningNode coordinator,
        string group,
        Guid topicId,
        int partition,
        Wait wait
    )
    {
        var asked = new OffsetFetchRequest.OffsetFetchRequestTopics
        {
            TopicId = topicId,
            PartitionIndexes = [partition],
        };
        var request = new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = [asked] }] };
        var answer = (await coordinator.AskAsync(request, wait)).Groups[0];
        NotYetException.ThrowIf(answer.ErrorCode, $"The coordinator of {group}");
        var offset = answer.Topics[0].Partitions[0];
        NotYetException.ThrowIf(offset.ErrorCode, $"The coordinator of {group}");
        return offset.CommittedOffset;
    }
}
