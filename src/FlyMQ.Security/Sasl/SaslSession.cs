using System.Net;

namespace FlyMQ.Security.Sasl;

/// <summary>
/// The authentication of one connection: a handshake that chooses the mechanism, its steps, and the same again before the session ends (KIP-368). Used by one request at a time, except
/// <see cref="IsOver"/> and <see cref="IsUserDeleted"/>.
/// </summary>
public sealed class SaslSession(Authenticator authenticator, long connectionId, string listener, IPEndPoint remote)
{
    /// <summary>Kafka's delay of the answer to a wrong password (<c>connection.failed.authentication.delay.ms</c>).</summary>
    public static readonly TimeSpan FailureDelay = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan ShortestBetweenRenewals = TimeSpan.FromSeconds(1);

    /// <summary>A token may be valid for centuries. The broker's clock cannot count so far.</summary>
    private static readonly TimeSpan LongestSession = TimeSpan.FromDays(10 * 365);

    private ISaslExchange? _exchange;
    private string _mechanism = "";
    private string? _refusal;
    private long? _renewedAt;
    private long _endsAt;

    // The versions of the metadata when the login began, and when the user was last seen in it.
    private long _begunAt;
    private long _seenAt = -1;

    /// <summary>The user that the client has authenticated as.</summary>
    public Principal? Principal { get; private set; }

    /// <summary>The reason why the connection has to end, after the answer that says so; null when it does not.</summary>
    public string? Failure { get; private set; }

    /// <summary>The client chose the first version of the handshake: its tokens come without a request around them.</summary>
    public bool TakesBareTokens { get; set; }

    public IReadOnlyList<string> Mechanisms => authenticator.Options.Mechanisms;

    /// <summary>Told after each renewal, whether it succeeded.</summary>
    public Action<bool>? Renewed { get; set; }

    /// <summary>The time of the session is over, and the client has not authenticated again. Safe to call from any thread.</summary>
    public bool IsOver => Volatile.Read(ref _endsAt) is not 0 and var end && authenticator.Time.GetTimestamp() >= end;

    /// <summary>The user whose password the client has shown is gone, even if there is a new one of that name. Safe to call from any thread, and cheap enough for each request.</summary>
    public bool IsUserDeleted => Principal is { } principal && IsDeleted(principal.Name);

    /// <summary>Whether the client may authenticate again. Only a session that has an end can be renewed, at most once a second. The login does not count as a renewal, as in Kafka.</summary>
    public bool MayBegin => Failure is null && (Principal is null || (_endsAt != 0 && (_renewedAt is not { } at || authenticator.Time.GetElapsedTime(at) >= ShortestBetweenRenewals)));

    public bool IsExchanging => _exchange is not null || _refusal is not null;

    /// <summary>Chooses the mechanism.</summary>
    /// <returns>False if it is not enabled.</returns>
    public bool TryBegin(string mechanism, string? clientId)
    {
        var exchange = authenticator.Begin(mechanism, remote.Address);
        if (exchange is null)
        {
            Fail(mechanism, null, clientId, $"Unsupported SASL mechanism {mechanism}");
            return false;
        }

        if (Principal is null)
        {
            (_mechanism, _begunAt) = (mechanism, authenticator.Image.Version);
        }
        else if (mechanism != _mechanism)
        {
            // Kafka's client reads this only in the answer to the next step.
            _refusal = $"SASL mechanism '{mechanism}' requested by client is not supported for re-authentication of mechanism '{_mechanism}'";
        }

        _exchange = exchange;
        return true;
    }

    /// <summary>Answers the client's next token. A failure is answered a little later.</summary>
    /// <returns>The step, and how long the session lasts when it is complete; 0 for ever.</returns>
    public async ValueTask<(SaslStep Step, long LifetimeMs)> NextAsync(ReadOnlyMemory<byte> token, string? clientId, CancellationToken cancellation)
    {
        var exchange = _exchange!;
        var max = authenticator.Options.MaxReceiveBytes;
        // The limit on frames holds only before the first login, so a later token needs this check.
        var refusal = token.Length > max ? $"A token of {token.Length} bytes; accepted: at most {max} (security.sasl_max_receive_bytes)." : _refusal;
        SaslStep step;
        try
        {
            step = refusal is null ? await exchange.NextAsync(token, cancellation).ConfigureAwait(false) : SaslStep.Fail(refusal);
        }
        catch (OperationCanceledException)
        {
            Fail(_mechanism, exchange.User, clientId, Authenticator.Abandoned);
            throw;
        }

        if (step.IsComplete && Principal is { } before && before.Name != exchange.User)
        {
            step = SaslStep.Fail($"Cannot change principals during re-authentication from {before.Type}.{before.Name}: {Principal.UserType}.{exchange.User}");
        }

        if (step.Failure is { } failure)
        {
            Fail(_mechanism, exchange.User, clientId, exchange.Refusal ?? failure);
            await Task.Delay(FailureDelay, authenticator.Time, cancellation).ConfigureAwait(false);
            return (step, 0);
        }

        return step.IsComplete ? (step, Complete(exchange, clientId)) : (step, 0);
    }

    /// <summary>Fails an exchange whose client has gone without confirming its refusal.</summary>
    /// <returns>The reason; null if there is no such exchange.</returns>
    public string? FailIfRefused(string? clientId)
    {
        if (_exchange is not { Refusal: { } refusal } exchange)
        {
            return null;
        }

        Fail(_mechanism, exchange.User, clientId, refusal);
        return refusal;
    }

    /// <summary>Call when the connection has ended.</summary>
    public void End(string? clientId)
    {
        // The connection is gone, and wants no more news.
        Renewed = null;
        FailIfRefused(clientId);
        if (Principal is { } principal)
        {
            authenticator.LoggedOut(new Login(connectionId, listener, remote, _mechanism, principal.Name, clientId));
        }
    }

    private bool IsDeleted(string name)
    {
        var image = authenticator.Image;
        // The users of tokens are not in the metadata.
        if (image.Version == Volatile.Read(ref _seenAt) || _mechanism == SaslOptions.Bearer)
        {
            return false;
        }

        if (image.UserOrNull(name) is not { } user || user.CreatedAt > _begunAt)
        {
            return true;
        }

        Volatile.Write(ref _seenAt, image.Version);
        return false;
    }

    private long Complete(ISaslExchange exchange, string? clientId)
    {
        var isRenewal = Principal is not null;
        Principal ??= Principal.User(exchange.User!);
        _exchange = null;
        var now = authenticator.Time.GetTimestamp();
        _renewedAt = isRenewal ? now : null;
        var lifetimeMs = Math.Min(LifetimeMs(exchange.Lifetime), (long)LongestSession.TotalMilliseconds);
        Volatile.Write(ref _endsAt, lifetimeMs == 0 ? 0 : now + (long)(lifetimeMs / 1000.0 * authenticator.Time.TimestampFrequency));
        authenticator.Succeeded(new Login(connectionId, listener, remote, _mechanism, exchange.User, clientId), isRenewal);
        Renewed?.Invoke(true);
        return lifetimeMs;
    }

    private long LifetimeMs(TimeSpan? ofExchange)
    {
        var configured = authenticator.Options.SessionMs;
        return ofExchange is not { } limit ? configured : Math.Max(1, configured == 0 ? (long)limit.TotalMilliseconds : Math.Min(configured, (long)limit.TotalMilliseconds));
    }

    private void Fail(string mechanism, string? user, string? clientId, string reason)
    {
        Failure = reason;
        _exchange = null;
        authenticator.Failed(new Login(connectionId, listener, remote, mechanism, user, clientId), reason);
        Renewed?.Invoke(false);
    }
}
