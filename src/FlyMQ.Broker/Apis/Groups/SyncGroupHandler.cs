using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles SyncGroup. The group's leader sends the assignments of all members. Once they are on disk, each member gets its own as the answer.</summary>
internal sealed class SyncGroupHandler(GroupCoordinator groups) : IApiHandler<SyncGroupRequest, SyncGroupResponse>
{
    private const short NamesProtocolSince = 5;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Group));

    public async ValueTask<SyncGroupResponse> HandleAsync(SyncGroupRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId)))
        {
            return Refused(ErrorCode.GroupAuthorizationFailed);
        }

        if (request.GroupId.Length == 0)
        {
            return Refused(ErrorCode.InvalidGroupId);
        }

        if (context.Version >= NamesProtocolSince && (request.ProtocolType is null || request.ProtocolName is null))
        {
            return Refused(ErrorCode.InconsistentGroupProtocol);
        }

        return await context.WaitAsync(RequestStage.Purgatory, SyncAsync(request, context)).ConfigureAwait(false);
    }

    private static SyncGroupResponse Refused(ErrorCode error) => new() { ErrorCode = error };

    private ValueTask<SyncGroupResponse> SyncAsync(SyncGroupRequest request, RequestContext context)
    {
        var assignments = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (var assignment in request.Assignments)
        {
            assignments[assignment.MemberId] = assignment.Assignment;
        }

        // The list is no longer needed. Without this line it would stay in memory until the answer is sent, which can take minutes.
        request.Assignments = [];
        return groups.AskAsync(
            request.GroupId,
            (shard, effects, now, reply) => shard.Sync(
                request.GroupId, request.GenerationId, request.MemberId, request.GroupInstanceId, request.ProtocolType, request.ProtocolName, assignments, reply, effects, now),
            Refused,
            context,
            request.MemberId);
    }
}
