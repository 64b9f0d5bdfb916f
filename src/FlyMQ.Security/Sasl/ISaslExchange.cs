namespace FlyMQ.Security.Sasl;

/// <summary>One client's exchange of one mechanism. Used by one request at a time.</summary>
public interface ISaslExchange
{
    /// <summary>The name that the client claims, once it has.</summary>
    string? User { get; }

    /// <summary>The time for which the client's credentials are valid; null when the mechanism does not limit it.</summary>
    TimeSpan? Lifetime => null;

    /// <summary>The reason why the credentials were refused, for the log and the audit trail. It may say more than the client is told.</summary>
    string? Refusal => null;

    /// <summary>Cancellation abandons the exchange.</summary>
    ValueTask<SaslStep> NextAsync(ReadOnlyMemory<byte> token, CancellationToken cancellation);
}
