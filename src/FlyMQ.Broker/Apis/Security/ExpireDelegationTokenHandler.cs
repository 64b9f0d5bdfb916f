using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles ExpireDelegationToken (KIP-48) by refusing it. FlyMQ has no delegation tokens.</summary>
internal sealed class ExpireDelegationTokenHandler : IApiHandler<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "The request is refused for every client.");

    public ValueTask<ExpireDelegationTokenResponse> HandleAsync(ExpireDelegationTokenRequest request, RequestContext context) =>
        ValueTask.FromResult(new ExpireDelegationTokenResponse
        {
            ErrorCode = DelegationTokens.RefusalOf(context.Client),
            ExpiryTimestampMs = -1,
        });
}
