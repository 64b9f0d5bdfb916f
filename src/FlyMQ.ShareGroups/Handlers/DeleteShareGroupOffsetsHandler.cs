using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using static FlyMQ.Protocol.Messages.ShareGroups.DeleteShareGroupOffsetsResponse;

namespace FlyMQ.ShareGroups.Handlers;

/// <summary>Handles DeleteShareGroupOffsets (KIP-932): a share group without members forgets its positions in some topics.</summary>
internal sealed class DeleteShareGroupOffsetsHandler(GroupCoordinator groups, IMetadataQuorum metadata)
    : IApiHandler<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>
{
    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Delete, AclResourceType.Group), (AclOperation.Read, AclResourceType.Topic));

    public async ValueTask<DeleteShareGroupOffsetsResponse> HandleAsync(
        DeleteShareGroupOffsetsRequest request,
        RequestContext context
    )
    {
        var groupId = request.GroupId;
        if (!context.IsAllowed(AclOperation.Delete, Resource.Group(groupId)))
        {
            return new DeleteShareGroupOffsetsResponse { ErrorCode = ErrorCode.GroupAuthorizationFailed };
        }

        List<Response> topics =
        [
            .. request.Topics.Select(topic => topic.TopicName).Distinct().Select(name => Check(name, context)),
        ];
        HashSet<Guid> ids = [.. topics.Select(topic => topic.TopicId)];
        HashSet<string> names =
        [
            .. topics.Where(topic => topic.ErrorCode == ErrorCode.None).Select(topic => topic.TopicName),
        ];
        HashSet<Guid> found = [];
        string? refusal = null;
        var error =
            groupId.Length == 0
                ? ErrorCode.InvalidGroupId
                : await groups
                    .AskAsync(
                        groupId,
                        (shard, effects, _) =>
                        {
                            refusal = FollowingGroup.RefusalOfDeletion(shard, metadata.Image, groupId, (topic, _) =>
                                names.Contains(topic)
                            );
                            return refusal is null
                                ? shard.Shares.DeletePositions(groupId, ids, found, effects)
                                : ErrorCode.PolicyViolation;
                        },
                        static error => error,
                        context,
                        isForAnswer: true
                    )
                    .ConfigureAwait(false);
        if (error != ErrorCode.None)
        {
            return new DeleteShareGroupOffsetsResponse { ErrorCode = error, ErrorMessage = refusal };
        }

        foreach (
            var topic in topics.Where(topic => topic.ErrorCode == ErrorCode.None && !found.Contains(topic.TopicId))
        )
        {
            topic.ErrorCode = ErrorCode.UnknownTopicOrPartition;
            topic.ErrorMessage = "The group has no position in this topic.";
        }

        return new DeleteShareGroupOffsetsResponse { Responses = topics };
    }

    private Response Check(string name, RequestContext context) =>
        !context.IsAllowed(AclOperation.Read, Resource.Topic(name))
            ? new Response { TopicName = name, ErrorCode = ErrorCode.TopicAuthorizationFailed }
        : groups.Topics.IdOf(name) is { } id ? new Response { TopicName = name, TopicId = id }
        : new Response { TopicName = name, ErrorCode = ErrorCode.UnknownTopicOrPartition };
}
