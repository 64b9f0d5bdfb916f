using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Protocol.Messages;

namespace FlyMQ.Broker.Apis;

/// <summary>
/// Has a handler that changes metadata wait until this node's image shows all that other nodes have acknowledged. The
/// handler plans by that image, and skips what it already shows.
/// </summary>
internal sealed class CurrentImageHandler<TRequest, TResponse>(
    IApiHandler<TRequest, TResponse> handler,
    IMetadataQuorum metadata
) : IApiHandler<TRequest, TResponse>
    where TRequest : class, IRequestMessage<TRequest, TResponse>
    where TResponse : class, IResponseMessage<TResponse>
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    public RequiredAccess RequiredAccess => handler.RequiredAccess;

    public async ValueTask<TResponse> HandleAsync(TRequest request, RequestContext context)
    {
        using var timeout = new CancellationTokenSource(LongestWait, context.Clock);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Aborted);
        try
        {
            await metadata.ReadBarrierAsync(givenUp.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            // The client then tries another node, which may be with the majority.
            throw new CloseConnectionException("The node reaches no quorum, and cannot change metadata.");
        }

        // Another node may have deleted the user.
        context.Client.RequireUser();
        return await handler.HandleAsync(request, context).ConfigureAwait(false);
    }
}
