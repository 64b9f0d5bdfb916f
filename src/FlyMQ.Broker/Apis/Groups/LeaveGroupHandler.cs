using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using MemberResponse = FlyMQ.Protocol.Messages.Groups.LeaveGroupResponse.MemberResponse;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles LeaveGroup. Since version 3 a request may name several members, static ones by their instance ids (KIP-345).</summary>
internal sealed class LeaveGroupHandler(GroupCoordinator groups) : IApiHandler<LeaveGroupRequest, LeaveGroupResponse>
{
    private const short SeveralSince = 3;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Group));

    public async ValueTask<LeaveGroupResponse> HandleAsync(LeaveGroupRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId)))
        {
            return new LeaveGroupResponse { ErrorCode = ErrorCode.GroupAuthorizationFailed };
        }

        if (request.GroupId.Length == 0)
        {
            return new LeaveGroupResponse { ErrorCode = ErrorCode.InvalidGroupId };
        }

        List<(string MemberId, string? InstanceId)> leaving = context.Version >= SeveralSince
            ? [.. request.Members.Select(m => (m.MemberId, m.GroupInstanceId))]
            : [(request.MemberId, null)];
        var reason = request.Members.FirstOrDefault()?.Reason;
        // Remove the member even if its client has disconnected. Otherwise the group would wait until the member's session expires.
        var (error, errors) = await groups.AskAsync(
            request.GroupId,
            (shard, effects, shardContext) => (Error: ErrorCode.None, Errors: shard.Leave(request.GroupId, leaving, reason, effects, shardContext)),
            static error => (error, []),
            context,
            endsWithClient: false).ConfigureAwait(false);
        return context.Version < SeveralSince
            ? new LeaveGroupResponse { ErrorCode = errors is [var only] ? only : error }
            : new LeaveGroupResponse
            {
                ErrorCode = error,
                Members = [.. errors.Select((e, i) => new MemberResponse { MemberId = leaving[i].MemberId, GroupInstanceId = leaving[i].InstanceId, ErrorCode = e })],
            };
    }
}
