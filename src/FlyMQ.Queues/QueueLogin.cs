using FlyMQ.Client.Brokers;

namespace FlyMQ.Queues;

/// <summary>A SASL mechanism with a user and a password.</summary>
public sealed class QueueLogin
{
    private QueueLogin(string mechanism, string user, string password)
    {
        ArgumentException.ThrowIfNullOrEmpty(user);
        ArgumentException.ThrowIfNullOrEmpty(password);
        Sasl = new SaslLogin(mechanism, user, password);
    }

    internal SaslLogin Sasl { get; }

    /// <summary>Logs in with SCRAM-SHA-512.</summary>
    public static QueueLogin ScramSha512(string user, string password) => new(SaslLogin.ScramSha512, user, password);

    /// <summary>Logs in with SCRAM-SHA-256.</summary>
    public static QueueLogin ScramSha256(string user, string password) => new(SaslLogin.ScramSha256, user, password);

    /// <summary>Logs in with PLAIN, which sends the password itself. Use it only with TLS.</summary>
    public static QueueLogin Plain(string user, string password) => new(SaslLogin.Plain, user, password);
}
