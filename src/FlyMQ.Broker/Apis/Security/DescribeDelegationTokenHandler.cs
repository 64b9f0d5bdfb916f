using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles DescribeDelegationToken (KIP-48) by refusing it. FlyMQ has no delegation tokens.</summary>
internal sealed class DescribeDelegationTokenHandler : IApiHandler<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "The request is refused for every client.");

    public ValueTask<DescribeDelegationTokenResponse> HandleAsync(DescribeDelegationTokenRequest request, RequestContext context) =>
        ValueTask.FromResult(new DescribeDelegationTokenResponse
        {
            ErrorCode = DelegationTokens.RefusalOf(context.Client),
        });
}
