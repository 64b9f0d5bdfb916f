using System.Security.Cryptography;

namespace FlyMQ.Client.Brokers;

/// <summary>Logs in with a password, by PLAIN (RFC 4616) or SCRAM.</summary>
public sealed class SaslLogin(string mechanism, string user, string password) : ILogin
{
    public const string Plain = "PLAIN",
        ScramSha256 = "SCRAM-SHA-256",
        ScramSha512 = "SCRAM-SHA-512";

    /// <returns>How long the login holds (KIP-368), in milliseconds. 0 means for ever.</returns>
    /// <exception cref="RefusedException">The broker refuses the login, or does not know the password.</exception>
    public async Task<long> RunAsync(BrokerConnection connection, CancellationToken cancellation)
    {
        var exchange = new SaslExchange(connection, mechanism, user);
        await exchange.BeginAsync(cancellation).ConfigureAwait(false);
        if (mechanism == Plain)
        {
            return (await exchange.SendAsync($"\0{user}\0{password}", cancellation).ConfigureAwait(false)).LifetimeMs;
        }

        var hash = mechanism == ScramSha256 ? HashAlgorithmName.SHA256 : HashAlgorithmName.SHA512;
        var scram = new ScramConversation(hash, user, password, RandomNumberGenerator.GetHexString(48));
        // The answer may arrive on a thread that polls sockets, and the broker chooses how long the proof takes.
        var (challenge, _) = await exchange
            .SendAsync(scram.First, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var (proof, lifetimeMs) = await exchange.SendAsync(scram.Answer(challenge), cancellation).ConfigureAwait(false);
        scram.Verify(proof);
        return lifetimeMs;
    }
}
