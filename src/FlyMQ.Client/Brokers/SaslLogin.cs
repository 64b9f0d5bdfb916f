using System.Security.Cryptography;
using System.Text;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;

namespace FlyMQ.Client.Brokers;

/// <summary>Logs in with a password, by PLAIN (RFC 4616) or SCRAM.</summary>
internal sealed class SaslLogin(string mechanism, string user, string password)
{
    public const string Plain = "PLAIN",
        ScramSha256 = "SCRAM-SHA-256",
        ScramSha512 = "SCRAM-SHA-512";

    /// <returns>How long the login holds (KIP-368), in milliseconds. 0 means for ever.</returns>
    /// <exception cref="RefusedException">The broker refuses the login, or does not know the password.</exception>
    public async Task<long> RunAsync(BrokerConnection connection, CancellationToken cancellation)
    {
        var action = $"log in at {connection.Address} as {user} with {mechanism}";
        var offer = await connection
            .ExchangeAsync(new SaslHandshakeRequest { Mechanism = mechanism }, cancellation)
            .ConfigureAwait(false);
        RefusedException.ThrowIfError(
            offer.ErrorCode,
            action,
            offer.ErrorCode == ErrorCode.IllegalSaslState
                ? "This listener takes no login."
                : $"This listener offers {string.Join(", ", offer.Mechanisms)}."
        );
        if (mechanism == Plain)
        {
            return (await SendAsync($"\0{user}\0{password}").ConfigureAwait(false)).LifetimeMs;
        }

        var hash = mechanism == ScramSha256 ? HashAlgorithmName.SHA256 : HashAlgorithmName.SHA512;
        var scram = new ScramConversation(hash, user, password, RandomNumberGenerator.GetHexString(48));
        // The answer may arrive on a thread that polls sockets, and the broker chooses how long the proof takes.
        var (challenge, _) = await SendAsync(scram.First).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var (proof, lifetimeMs) = await SendAsync(scram.Answer(challenge)).ConfigureAwait(false);
        scram.Verify(proof);
        return lifetimeMs;

        async Task<(string Text, long LifetimeMs)> SendAsync(string text)
        {
            var request = new SaslAuthenticateRequest { AuthBytes = Encoding.UTF8.GetBytes(text) };
            var answer = await connection.ExchangeAsync(request, cancellation).ConfigureAwait(false);
            RefusedException.ThrowIfError(answer.ErrorCode, action, answer.ErrorMessage);
            return (Encoding.UTF8.GetString(answer.AuthBytes), answer.SessionLifetimeMs);
        }
    }
}
