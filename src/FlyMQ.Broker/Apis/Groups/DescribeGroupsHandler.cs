using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles DescribeGroups. An unknown group, or one that is not classic, is reported in the state Dead. Since version 6 it also gets an error (KIP-1043).</summary>
internal sealed class DescribeGroupsHandler(GroupCoordinator groups) : IApiHandler<DescribeGroupsRequest, DescribeGroupsResponse>
{
    private const short NotFoundSince = 6;

    /// <summary>Roughly the bytes of memory that a member's entry takes, without the contents of its strings and arrays.</summary>
    private const int MemberBytes = 200;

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
                denied.Add(Failed(groupId, ErrorCode.GroupAuthorizationFailed));
            }
        }

        using var room = groups.NewAnswerRoom(context);
        var described = await groups.ReadEachAsync(
            allowed,
            groupId => groupId,
            (shard, groupId, _) => shard.Describe(groupId) is { } group ? Counted(group, room) : Missing(groupId, context.Version, exists: shard.KindOf(groupId) is not null),
            Failed,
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

    // The error makes the client ask for the group again.
    private static DescribeGroupsResponse.DescribedGroup Counted(DescribeGroupsResponse.DescribedGroup group, AnswerRoom room) =>
        !room.IsFull && room.TryTake(BytesOf(group)) ? group : Failed(group.GroupId, ErrorCode.CoordinatorLoadInProgress);

    private static long BytesOf(DescribeGroupsResponse.DescribedGroup group) =>
        (sizeof(char) * (group.ProtocolType.Length + group.ProtocolData.Length))
        + group.Members.Sum(m =>
            (long)MemberBytes + m.MemberMetadata.Length + m.MemberAssignment.Length + (sizeof(char) * (m.MemberId.Length + m.ClientId.Length + (m.GroupInstanceId?.Length ?? 0))));

    private static DescribeGroupsResponse.DescribedGroup Failed(string groupId, ErrorCode error) => new() { GroupId = groupId, ErrorCode = error };

    private static DescribeGroupsResponse.DescribedGroup Missing(string groupId, short version, bool exists) => new()
    {
        GroupId = groupId,
        GroupState = "Dead",
        Members = NoMembers,
        ErrorCode = version >= NotFoundSince ? ErrorCode.GroupIdNotFound : ErrorCode.None,
        ErrorMessage = version < NotFoundSince ? null : exists ? $"Group {groupId} is not a classic group." : $"Group {groupId} not found.",
    };
}
