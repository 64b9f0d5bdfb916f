using System.Text;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Client.Brokers;

/// <summary>The requests of one login, whatever its mechanism. An error in an answer is thrown.</summary>
public sealed class SaslExchange(BrokerConnection connection, string mechanism, string user)
{
    private string Action => $"log in at {connection.Address} as {user} with {mechanism}";

    public async Task BeginAsync(CancellationToken cancellation)
    {
        var offer = await connection
            .ExchangeAsync(new SaslHandshakeRequest { Mechanism = mechanism }, cancellation)
            .ConfigureAwait(false);
        RefusedException.ThrowIfError(
            offer.ErrorCode,
            Action,
            offer.ErrorCode == ErrorCode.IllegalSaslState
                ? "This listener takes no login."
                : $"This listener offers {string.Join(", ", offer.Mechanisms)}."
        );
    }

    public async Task<(string Text, long LifetimeMs)> SendAsync(string text, CancellationToken cancellation)
    {
        var request = new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes(text) };
        var answer = await connection.ExchangeAsync(request, cancellation).ConfigureAwait(false);
        RefusedException.ThrowIfError(answer.ErrorCode, Action, answer.ErrorMessage);
        return (Encoding.UTF8.GetString(answer.AuthBytes), answer.SessionLifetimeMs);
    }
}
