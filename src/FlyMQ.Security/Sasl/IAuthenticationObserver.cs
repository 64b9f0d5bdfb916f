namespace FlyMQ.Security.Sasl;

/// <summary>An observer of logins and logouts. Called on the thread of the client's connection: it must return at once and not throw.</summary>
public interface IAuthenticationObserver
{
    /// <summary>A client has authenticated, or has done so again (KIP-368).</summary>
    void Succeeded(Login login, bool isRenewal);

    /// <param name="reason">The reason, without any secret.</param>
    void Failed(Login login, string reason);

    /// <summary>The connection of a client that had authenticated has ended.</summary>
    void LoggedOut(Login login);
}
