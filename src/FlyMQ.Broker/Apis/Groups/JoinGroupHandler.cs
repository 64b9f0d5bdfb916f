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

    public AccessNeeds Needs { get; } = AccessNeeds.Of((AclOperation.Read, AclResourceType.Group));

    public async ValueTask<JoinGroupResponse> HandleAsync(JoinGroupRequest request, RequestContext context)
    {
        JoinGroupResponse Refused(ErrorCode error) => new() { ErrorCode = error, MemberId = request.MemberId };

        if (!context.May(AclOperation.Read, Resource.Group(request.GroupId)))
        {
            return Refused(ErrorCode.GroupAuthorizationFailed);
        }

        if (request.GroupId.Length == 0)
        {
            return Refused(ErrorCode.InvalidGroupId);
        }

        JoinRequest? join = new(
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
        // The answer may take minutes. Free the large fields of the request, so that they do not stay in memory for so long.
        (request.Protocols, request.Reason) = ([], null);
        var joined = groups.AskAsync<JoinGroupResponse>(
            request.GroupId,
            (shard, effects, now, reply) =>
            {
                shard.Join(join!, reply, effects, now);
                // The shard has taken what it needs, so free this object too.
                join = null;
            },
            Refused,
            context,
            member: request.GroupInstanceId ?? request.MemberId);
        return await context.WaitAsync(RequestStage.Purgatory, joined).ConfigureAwait(false);
    }
}
