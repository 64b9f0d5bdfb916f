using FlyMQ.Protocol;

namespace FlyMQ.Client.Brokers;

/// <summary>How a client connects to the brokers of one cluster.</summary>
/// <param name="Timeout">Of one request, beyond the time that it asks the broker to wait.</param>
/// <param name="Tls">Null for plain text.</param>
/// <param name="Login">Null for a listener without SASL.</param>
public sealed record ConnectionSettings(string ClientId, TimeSpan Timeout, TlsClient? Tls, ILogin? Login)
{
    /// <summary>A larger answer is refused unread.</summary>
    public int MaxAnswerBytes { get; init; } = 256 << 20;

    /// <summary>The oldest version of an API that can say what this client asks. Without an entry any will do.</summary>
    public IReadOnlyDictionary<ApiKey, short>? OldestVersions { get; init; }
}
