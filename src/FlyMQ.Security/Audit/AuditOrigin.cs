namespace FlyMQ.Security.Audit;

/// <summary>The client that an event comes from.</summary>
/// <param name="User">The principal's name. For a failed login, the name that was tried.</param>
/// <param name="ClientIp">The client's address, without a port.</param>
/// <param name="ClientId">The name that the client gives itself.</param>
/// <param name="Listener">The name of the listener it came in by.</param>
public sealed record AuditOrigin(string? User, string? ClientIp, string? ClientId = null, string? Listener = null)
{
    /// <summary>The name of the request: <c>CreateTopics</c>.</summary>
    public string? Api { get; init; }

    /// <summary>The broker itself.</summary>
    public static readonly AuditOrigin Broker = new(User: null, ClientIp: null);

    internal AuditOrigin WithShortTexts() => new(ShortText.Of(User), ShortText.Of(ClientIp), ShortText.Of(ClientId), ShortText.Of(Listener)) { Api = ShortText.Of(Api) };
}
