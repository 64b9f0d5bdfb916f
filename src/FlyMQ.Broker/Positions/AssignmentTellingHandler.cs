using FlyMQ.Broker.Authorization;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Positions;

/// <summary>
/// Gives a member its assignment after all nodes know it, so that its first fetch counts for its group.
/// </summary>
internal sealed class AssignmentTellingHandler(
    IApiHandler<SyncGroupRequest, SyncGroupResponse> handler,
    ClusterPositions positions
) : IApiHandler<SyncGroupRequest, SyncGroupResponse>
{
    public RequiredAccess RequiredAccess => handler.RequiredAccess;

    public async ValueTask<SyncGroupResponse> HandleAsync(SyncGroupRequest request, RequestContext context)
    {
        var response = await handler.HandleAsync(request, context).ConfigureAwait(false);
        if (response.ErrorCode == ErrorCode.None)
        {
            await positions.TellAllAsync(context.Aborted).ConfigureAwait(false);
        }

        return response;
    }
}
