using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using static FlyMQ.Protocol.Messages.ShareGroups.AlterShareGroupOffsetsResponse;

namespace FlyMQ.ShareGroups.Handlers;

/// <summary>
/// Handles AlterShareGroupOffsets (KIP-932): has a share group without members begin anew at some offsets. The group
/// forgets its unfinished records there, with their delivery counts, and keeps its dead jobs below them.
/// </summary>
internal sealed class AlterShareGroupOffsetsHandler(GroupCoordinator groups, ShareServices sharing)
    : IApiHandler<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>
{
    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Read, AclResourceType.Group), (AclOperation.Read, AclResourceType.Topic));

    public async ValueTask<AlterShareGroupOffsetsResponse> HandleAsync(
        AlterShareGroupOffsetsRequest request,
        RequestContext context
    )
    {
        var (groupId, host) = (request.GroupId, context.Client.Host);
        if (!context.IsAllowed(AclOperation.Read, Resource.Group(groupId)))
        {
            return new AlterShareGroupOffsetsResponse { ErrorCode = ErrorCode.GroupAuthorizationFailed };
        }

        Dictionary<TopicIdPartition, long> starts = [];
        var topics = request.Topics.ConvertAll(topic => Check(topic, starts, context));

        // Records that are deleted already are no jobs of the group, and must not count as dead.
        var given = starts.Where(start => start.Value >= 0).Select(start => start.Key).ToList();
        foreach (
            var (partition, bounds) in await sharing.Leaders.BoundsAsync(given, context.Aborted).ConfigureAwait(false)
        )
        {
            starts[partition] = Math.Max(starts[partition], bounds.Start);
        }

        var error =
            groupId.Length == 0
                ? ErrorCode.InvalidGroupId
                : await groups
                    .AskAsync(
                        groupId,
                        (shard, effects, now) =>
                            shard.Shares.Reset(groupId, [.. starts.Select(s => (s.Key, s.Value))], host, effects, now),
                        static error => error,
                        context,
                        isForAnswer: true
                    )
                    .ConfigureAwait(false);
        if (error == ErrorCode.None)
        {
            NoteCompaction(groupId, starts.Keys);
        }

        return new AlterShareGroupOffsetsResponse
        {
            ErrorCode = error,
            Responses = error == ErrorCode.None ? topics : [],
        };
    }

    /// <summary>Has leaders store how far their logs are compacted now. What compaction takes later are the group's jobs.</summary>
    private void NoteCompaction(string groupId, IEnumerable<TopicIdPartition> partitions)
    {
        var image = sharing.Parts.Metadata.Image;
        foreach (var partition in partitions)
        {
            if (
                image.TopicOrNull(partition.TopicId) is { } topic
                && sharing.Parts.Configs.TopicConfig(image, topic).Compact
            )
            {
                sharing.Leaders.Remind(new ShareKey(groupId, partition));
            }
        }
    }

    /// <param name="starts">Gets the offsets that are not refused.</param>
    private Response Check(
        AlterShareGroupOffsetsRequest.Topic asked,
        Dictionary<TopicIdPartition, long> starts,
        RequestContext context
    )
    {
        var isAllowed = context.IsAllowed(AclOperation.Read, Resource.Topic(asked.TopicName)).IsGranted;
        var topic = isAllowed ? sharing.Parts.Metadata.Image.TopicOrNull(asked.TopicName) : null;
        var answer = new Response { TopicName = asked.TopicName, TopicId = topic?.Id ?? Guid.Empty };
        foreach (var partition in asked.Partitions)
        {
            // With −1 the group begins where its share.auto.offset.reset says.
            var error =
                !isAllowed ? ErrorCode.TopicAuthorizationFailed
                : topic?.PartitionOrNull(partition.PartitionIndex) is null ? ErrorCode.UnknownTopicOrPartition
                : partition.StartOffset < -1 ? ErrorCode.InvalidRequest
                : ErrorCode.None;
            answer.Partitions.Add(new Partition { PartitionIndex = partition.PartitionIndex, ErrorCode = error });
            if (error == ErrorCode.None)
            {
                starts[new TopicIdPartition(answer.TopicId, partition.PartitionIndex)] = partition.StartOffset;
            }
        }

        return answer;
    }
}
