using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles DescribeGroups. An unknown group is reported in the state Dead. Since version 6 it also gets an error (KIP-1043).</summary>
internal sealed class DescribeGroupsHandler(GroupCoordinator groups) : IApiHandler<DescribeGroupsRequest, DescribeGroupsResponse>
{
    private const short NotFoundSince = 6;

    // A request may name a million unknown groups, and an empty list for each would take 32 MB. So they all share this list, which must stay empty.
    private static readonly List<DescribeGroupsResponse.DescribedGroupMember> NoMembers = [];

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Describe, AclResourceType.Group));

    public async ValueTask<DescribeGroupsResponse> HandleAsync(DescribeGroupsRequest request, RequestContext context)
    {
        List<string> allowed = [];
        List<DescribeGroupsResponse.DescribedGroup> denied = [];
        foreach (var groupId in request.Groups.Distinct())
        {
            if (context.IsAllowed(AclOperation.Describe, Resource.Group(groupId)))
            {
                allowed.Add(groupId);
            }
            else
            {
                denied.Add(new DescribeGroupsResponse.DescribedGroup { GroupId = groupId, ErrorCode = ErrorCode.GroupAuthorizationFailed });
            }
        }

        var described = await groups.ReadEachAsync(
            allowed,
            groupId => groupId,
            (shard, groupId, _) => shard.Describe(groupId) ?? Missing(groupId, context.Version),
            (groupId, error) => new DescribeGroupsResponse.DescribedGroup { GroupId = groupId, ErrorCode = error },
            context).ConfigureAwait(false);
        if (request.IncludeAuthorizedOperations)
        {
            foreach (var group in described.Where(g => g.ErrorCode == ErrorCode.None))
            {
                group.AuthorizedOperations = context.IsAllowed(AclOperation.Describe, Resource.Group(group.GroupId)).OperationsIf(true);
            }
        }

        return new DescribeGroupsResponse { Groups = [.. denied, .. described] };
    }

    private static DescribeGroupsResponse.DescribedGroup Missing(string groupId, short version) => new()
    {
        GroupId = groupId,
        GroupState = "Dead",
        Members = NoMembers,
        ErrorCode = version >= NotFoundSince ? ErrorCode.GroupIdNotFound : ErrorCode.None,
        ErrorMessage = version >= NotFoundSince ? $"Group {groupId} not found." : null,
    };
}
