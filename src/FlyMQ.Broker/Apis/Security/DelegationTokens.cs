using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Security;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>The answer to every request for delegation tokens (KIP-48), as a Kafka gives it that has none.</summary>
internal static class DelegationTokens
{
    /// <summary>Clients that have not authenticated are refused before anybody looks whether there are tokens.</summary>
    public static ErrorCode RefusalOf(ClientInfo client) => client.Protocol == SecurityProtocol.Plaintext || (client.Protocol == SecurityProtocol.Ssl && client.Principal == Principal.Anonymous)
        ? ErrorCode.DelegationTokenRequestNotAllowed
        : ErrorCode.DelegationTokenAuthDisabled;
}
