using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles DeleteGroups (KIP-229): deletes groups that have no members, together with their offsets.</summary>
internal sealed class DeleteGroupsHandler(GroupCoordinator groups, IMetadataQuorum metadata) : IApiHandler<DeleteGroupsRequest, DeleteGroupsResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Delete, AclResourceType.Group));

    public async ValueTask<DeleteGroupsResponse> HandleAsync(DeleteGroupsRequest request, RequestContext context)
    {
        var asked = request.GroupsNames.Distinct(StringComparer.Ordinal).ToLookup(groupId => context.IsAllowed(AclOperation.Delete, Resource.Group(groupId)).IsGranted);
        // An empty group id is valid, because old clients commit offsets under it.
        var results = await groups.AskEachAsync(
            asked[true],
            groupId => groupId,
            (shard, effects, groupId, now) => FollowingGroup.RefusalOfDeletion(shard, metadata.Image, groupId, static (_, _) => true) is { } refusal
                ? new() { GroupId = groupId, ErrorCode = ErrorCode.PolicyViolation, ErrorMessage = refusal }
                : Result(groupId, shard.DeleteGroup(groupId, effects, now)),
            Result,
            context).ConfigureAwait(false);
        return new DeleteGroupsResponse { Results = [.. results, .. asked[false].Select(groupId => Result(groupId, ErrorCode.GroupAuthorizationFailed))] };
    }

    private static DeleteGroupsResponse.DeletableGroupResult Result(string groupId, ErrorCode error) => new() { GroupId = groupId, ErrorCode = error };
}
