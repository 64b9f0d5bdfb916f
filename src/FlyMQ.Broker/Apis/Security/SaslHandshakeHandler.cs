using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>
/// Handles SaslHandshake, with which a client chooses its login mechanism. A client sends it again to renew a session that is about to expire (KIP-368).
/// A listener without SASL refuses every handshake. A second handshake is refused if the client's session never expires.
/// </summary>
internal sealed class SaslHandshakeHandler : IApiHandler<SaslHandshakeRequest, SaslHandshakeResponse>
{
    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "The client has not logged in yet.");

    public ValueTask<SaslHandshakeResponse> HandleAsync(SaslHandshakeRequest request, RequestContext context)
    {
        if (context.Client.Sasl is not { MayBegin: true } sasl)
        {
            return ValueTask.FromResult(new SaslHandshakeResponse { ErrorCode = ErrorCode.IllegalSaslState });
        }

        // After a handshake of version 0 the client sends bare SASL tokens instead of SaslAuthenticate requests (KIP-152).
        sasl.TakesBareTokens = context.Version == 0;
        return ValueTask.FromResult(new SaslHandshakeResponse
        {
            ErrorCode = sasl.TryBegin(request.Mechanism, context.ClientId) ? ErrorCode.None : ErrorCode.UnsupportedSaslMechanism,
            Mechanisms = [.. sasl.Mechanisms],
        });
    }
}
