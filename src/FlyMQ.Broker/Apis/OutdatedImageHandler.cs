using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol.Messages;

namespace FlyMQ.Broker.Apis;

/// <summary>
/// Sends a client to another node if it asks for leaders again and again while this node's image may be out of date.
/// Clients keep asking the node that they are connected to, and would never hear of the new leaders.
/// </summary>
/// <remarks>The first requests are answered, because without a quorum no other node knows better.</remarks>
internal sealed class OutdatedImageHandler<TRequest, TResponse>(
    IApiHandler<TRequest, TResponse> handler,
    Func<bool> isOutdated
) : IApiHandler<TRequest, TResponse>
    where TRequest : class, IRequestMessage<TRequest, TResponse>
    where TResponse : class, IResponseMessage<TResponse>
{
    private static readonly TimeSpan AnsweredFor = TimeSpan.FromMilliseconds(300);

    /// <summary>A client that asks after so long only refreshes its metadata.</summary>
    private static readonly TimeSpan ForgottenAfter = TimeSpan.FromSeconds(5);

    public RequiredAccess RequiredAccess => handler.RequiredAccess;

    public ValueTask<TResponse> HandleAsync(TRequest request, RequestContext context)
    {
        if (isOutdated() && context.Client is { Socket: not null } client)
        {
            var since = client.GotOutdatedImageAt is { } at ? context.Clock.GetElapsedTime(at) : TimeSpan.MaxValue;
            if (since > ForgottenAfter)
            {
                client.GotOutdatedImageAt = context.Clock.GetTimestamp();
            }
            else if (since > AnsweredFor)
            {
                throw new CloseConnectionException(
                    "The node's metadata may be out of date. Another node may know more."
                );
            }
        }

        return handler.HandleAsync(request, context);
    }
}
