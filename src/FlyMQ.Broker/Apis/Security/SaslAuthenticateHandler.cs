using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>Handles SaslAuthenticate (KIP-152): runs one step of a login. The answer to the last step says how long the session lasts (KIP-368).</summary>
internal sealed class SaslAuthenticateHandler(Leftovers leftovers) : IApiHandler<SaslAuthenticateRequest, SaslAuthenticateResponse>
{
    /// <summary>Reading a token of this size can leave large objects behind, which only a full collection frees.</summary>
    private const int LargeTokenBytes = 16 << 10;

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "A client authenticates.");

    public async ValueTask<SaslAuthenticateResponse> HandleAsync(SaslAuthenticateRequest request, RequestContext context)
    {
        if (context.Client.Sasl is not { IsExchanging: true } sasl)
        {
            return new SaslAuthenticateResponse
            {
                ErrorCode = ErrorCode.IllegalSaslState, ErrorMessage = "SaslAuthenticate comes after a SaslHandshake, on a listener with SASL.",
            };
        }

        var (step, lifetimeMs) = await sasl.NextAsync(request.AuthBytes, context.ClientId, context.Aborted).ConfigureAwait(false);
        // Thousands of renewals may wait with bad tokens, and the runtime collects such a large heap late. A collection stops all threads, so strangers and good tokens cause none.
        if (request.AuthBytes.Length >= LargeTokenBytes && !step.IsComplete && sasl.Principal is not null)
        {
            leftovers.Look();
        }

        if (step is { IsSilent: true, Failure: { } reason })
        {
            throw new CloseConnectionException(reason);
        }

        return step.Failure is { } failure
            ? new SaslAuthenticateResponse { ErrorCode = ErrorCode.SaslAuthenticationFailed, ErrorMessage = failure }
            : new SaslAuthenticateResponse { AuthBytes = step.Token, SessionLifetimeMs = lifetimeMs };
    }
}
