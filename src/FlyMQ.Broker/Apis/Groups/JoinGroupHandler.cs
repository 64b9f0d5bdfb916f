using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination.Groups.Classic;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles JoinGroup. The answer normally waits until all members of the group have joined.
/// But in v4 and later, a new member's first JoinGroup is answered at once, with only a member id (KIP-394). The member then sends a second JoinGroup with that id.
/// A static member (one with a <c>group.instance.id</c>) does not need this second JoinGroup. When a static member restarts, it can rejoin without a rebalance, and so without waiting (KIP-345, KIP-814).
/// </summary>
internal sealed class JoinGroupHandler(GroupCoordinator groups) : IApiHandler<JoinGroupRequest, JoinGroupResponse>
{
    private const short RequiresKnownMemberIdSince = 4, SkipAssignmentSince = 9;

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

        var joining = groups.JoinAsync(ToJoin(request, context), Refused, context);
        ClearLargeFields(request);
        // Wait until the other members have joined. Kafka calls such a wait "purgatory".
        return await context.WaitAsync(RequestStage.Purgatory, joining).ConfigureAwait(false);
    }

    // Clear the large fields to save memory, because the request is kept until it is answered. This is safe: ToJoin() has already taken what the group needs.
    private static void ClearLargeFields(JoinGroupRequest request)
    {
        request.Protocols = [];
        request.Reason = null;
    }

    private static JoinRequest ToJoin(JoinGroupRequest request, RequestContext context) => new(
        request.GroupId,
        request.MemberId,
        request.GroupInstanceId,
        context.ClientId ?? "",
        context.Client.Host,
        request.SessionTimeoutMs,
        request.RebalanceTimeoutMs,
        request.ProtocolType,
        [.. request.Protocols.Select(p => (p.Name, p.Metadata))],
        RequiresKnownMemberId: context.Version >= RequiresKnownMemberIdSince,
        KnowsSkipAssignment: context.Version >= SkipAssignmentSince);
}
