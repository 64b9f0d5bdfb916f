using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>Handles Heartbeat: renews a member's session, and tells the member when its group is rebalancing.</summary>
internal sealed class HeartbeatHandler(GroupCoordinator groups) : IApiHandler<HeartbeatRequest, HeartbeatResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Read, AclResourceType.Group));

    public async ValueTask<HeartbeatResponse> HandleAsync(HeartbeatRequest request, RequestContext context)
    {
        if (!context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId)))
        {
            return new HeartbeatResponse { ErrorCode = ErrorCode.GroupAuthorizationFailed };
        }

        if (request.GroupId.Length == 0)
        {
            return new HeartbeatResponse { ErrorCode = ErrorCode.InvalidGroupId };
        }

        var error = await groups.ReadAsync(
            request.GroupId,
            (shard, now) => shard.Heartbeat(request.GroupId, request.GenerationId, request.MemberId, request.GroupInstanceId, now),
            static error => error,
            context,
            isForAnswer: false,
            request.MemberId).ConfigureAwait(false);
        // As in Kafka, a heartbeat succeeds while the coordinator is loading. An error would make the member leave for no reason.
        return new HeartbeatResponse { ErrorCode = error == ErrorCode.CoordinatorLoadInProgress ? ErrorCode.None : error };
    }
}
