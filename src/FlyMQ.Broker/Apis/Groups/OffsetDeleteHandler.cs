using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using PartitionResult = FlyMQ.Protocol.Messages.Groups.OffsetDeleteResponse.OffsetDeleteResponsePartition;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles OffsetDelete (KIP-496): deletes a group's committed offsets. The group must no longer be subscribed to their topics.</summary>
internal sealed class OffsetDeleteHandler(GroupCoordinator groups, IMetadataQuorum metadata) : IApiHandler<OffsetDeleteRequest, OffsetDeleteResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Delete, AclResourceType.Group), (AclOperation.Read, AclResourceType.Topic));

    public async ValueTask<OffsetDeleteResponse> HandleAsync(OffsetDeleteRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Delete, Resource.Group(request.GroupId)))
        {
            return new OffsetDeleteResponse { ErrorCode = ErrorCode.GroupAuthorizationFailed };
        }

        if (request.GroupId.Length == 0)
        {
            return new OffsetDeleteResponse { ErrorCode = ErrorCode.InvalidGroupId };
        }

        var response = new OffsetDeleteResponse();
        var offsets = new List<(string, int)>();
        var results = new List<PartitionResult>();
        foreach (var topic in request.Topics)
        {
            var answer = new OffsetDeleteResponse.OffsetDeleteResponseTopic { Name = topic.Name };
            response.Topics.Add(answer);
            var isDenied = !context.IsAllowed(AclOperation.Read, Resource.Topic(topic.Name));
            foreach (var partition in topic.Partitions)
            {
                var result = new PartitionResult { PartitionIndex = partition.PartitionIndex };
                answer.Partitions.Add(result);
                if (isDenied)
                {
                    result.ErrorCode = ErrorCode.TopicAuthorizationFailed;
                    continue;
                }

                if (metadata.Image.TopicOrNull(topic.Name)?.PartitionOrNull(partition.PartitionIndex) is null)
                {
                    result.ErrorCode = ErrorCode.UnknownTopicOrPartition;
                    continue;
                }

                offsets.Add((topic.Name, partition.PartitionIndex));
                results.Add(result);
            }
        }

        var (problems, named) = (new ErrorCode[offsets.Count], offsets.ToHashSet());
        response.ErrorCode = await groups.AskAsync(
            request.GroupId,
            (shard, effects, now) => FollowingGroup.RefusalOfDeletion(shard, metadata.Image, request.GroupId, (topic, partition) => named.Contains((topic, partition))) is null
                ? shard.DeleteOffsets(request.GroupId, offsets, problems, effects, now)
                : ErrorCode.PolicyViolation,
            static error => error,
            context,
            isForAnswer: true).ConfigureAwait(false);
        if (response.ErrorCode != ErrorCode.None)
        {
            response.Topics = [];
            return response;
        }

        for (var i = 0; i < results.Count; i++)
        {
            results[i].ErrorCode = problems[i];
        }

        return response;
    }
}
