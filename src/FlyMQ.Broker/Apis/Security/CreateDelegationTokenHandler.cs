using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles CreateDelegationToken (KIP-48) by refusing it. FlyMQ has no delegation tokens.</summary>
internal sealed class CreateDelegationTokenHandler : IApiHandler<CreateDelegationTokenRequest, CreateDelegationTokenResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "The request is refused for every client.");

    public ValueTask<CreateDelegationTokenResponse> HandleAsync(CreateDelegationTokenRequest request, RequestContext context) =>
        ValueTask.FromResult(new CreateDelegationTokenResponse
        {
            ErrorCode = DelegationTokens.RefusalOf(context.Client),
            PrincipalType = context.Client.Principal.Type,
            PrincipalName = context.Client.Principal.Name,
            TokenRequesterPrincipalType = context.Client.Principal.Type,
            TokenRequesterPrincipalName = context.Client.Principal.Name,
            IssueTimestampMs = -1,
            ExpiryTimestampMs = -1,
            MaxTimestampMs = -1,
        });
}
