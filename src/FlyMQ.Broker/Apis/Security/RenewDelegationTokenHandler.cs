using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles RenewDelegationToken (KIP-48) by refusing it. FlyMQ has no delegation tokens.</summary>
internal sealed class RenewDelegationTokenHandler : IApiHandler<RenewDelegationTokenRequest, RenewDelegationTokenResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "The request is refused for every client.");

    public ValueTask<RenewDelegationTokenResponse> HandleAsync(RenewDelegationTokenRequest request, RequestContext context) =>
        ValueTask.FromResult(new RenewDelegationTokenResponse
        {
            ErrorCode = DelegationTokens.RefusalOf(context.Client),
            ExpiryTimestampMs = -1,
        });
}
