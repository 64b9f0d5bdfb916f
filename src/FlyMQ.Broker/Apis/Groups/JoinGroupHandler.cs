using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles JoinGroup, and answers when all members of the group have joined. Since version 4 a new member first gets an id, and has to join again with it (KIP-394).
/// A static member can restart without causing a rebalance (KIP-345).
/// </summary>
internal sealed class JoinGroupHandler(GroupCoordinator groups) : IApiHandler<JoinGroupRequest, JoinGroupResponse>
{
    private const short KnownMemberIdSince = 4, SkipAssignmentSince = 9;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Group));

    public async ValueTask<JoinGroupResponse> HandleAsync(JoinGroupRequest request, RequestContext context)
    {
        JoinGroupResponse Refused(ErrorCode error) => new() { ErrorCode = error, MemberId = request.MemberId };

        if (!context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId)))
        {
            return Refused(ErrorCode.GroupAuthorizationFailed);
        }

        if (request.GroupId.Length == 0)
        {
            return Refused(ErrorCode.InvalidGroupId);
        }

        return await context.WaitAsync(RequestStage.Purgatory, JoinAsync(TakeJoin(request, context), Refused, context)).ConfigureAwait(false);
    }

    private static JoinRequest TakeJoin(JoinGroupRequest request, RequestContext context)
    {
        var join = new JoinRequest(
            request.GroupId,
            request.MemberId,
            request.GroupInstanceId,
            context.ClientId ?? "",
            context.Client.Host,
            request.SessionTimeoutMs,
            request.RebalanceTimeoutMs,
            request.ProtocolType,
            [.. request.Protocols.Select(p => (p.Name, p.Metadata))],
            RequiresKnownMemberId: context.Version >= KnownMemberIdSince,
            KnowsSkipAssignment: context.Version >= SkipAssignmentSince);
        // The request stays in memory until it is answered, which may take minutes. So clear its large fields.
        (request.Protocols, request.Reason) = ([], null);
        return join;
    }

    private ValueTask<JoinGroupResponse> JoinAsync(JoinRequest join, Func<ErrorCode, JoinGroupResponse> refused, RequestContext context) =>
        groups.AskAsync(join.GroupId, (shard, effects, now, reply) => shard.Join(join, reply, effects, now), refused, context, member: join.InstanceId ?? join.MemberId);
}
