using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol.Messages;

namespace FlyMQ.Broker.Positions;

/// <summary>
/// Gives a member its assignment after all nodes know it, so that its first fetch counts for its group.
/// </summary>
/// <param name="assigns">Whether an answer has an assignment.</param>
internal sealed class AssignmentTellingHandler<TRequest, TResponse>(
    IApiHandler<TRequest, TResponse> handler,
    ClusterPositions positions,
    Func<TResponse, bool> assigns
) : IApiHandler<TRequest, TResponse>
    where TRequest : class, IRequestMessage<TRequest, TResponse>
    where TResponse : class, IResponseMessage<TResponse>
{
    public RequiredAccess RequiredAccess => handler.RequiredAccess;

    public async ValueTask<TResponse> HandleAsync(TRequest request, RequestContext context)
    {
        var response = await handler.HandleAsync(request, context).ConfigureAwait(false);
        if (assigns(response))
        {
            await positions.TellAllAsync(context.Aborted).ConfigureAwait(false);
        }

        return response;
    }
}
