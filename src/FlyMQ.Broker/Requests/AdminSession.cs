using FlyMQ.Metadata;

namespace FlyMQ.Broker.Requests;

/// <summary>A login that many HTTP connections share. Safe to use from any thread.</summary>
/// <param name="atLogin">The user as it was before its password was checked.</param>
/// <param name="userOrNull">Finds a user in the newest metadata.</param>
/// <param name="loggedOut">Tells the audit trail.</param>
public sealed class AdminSession(string user, UserImage? atLogin, Func<string, UserImage?> userOrNull, Action loggedOut)
{
    private int _hasEnded;

    public string User => user;

    /// <summary>False if the user has been deleted, or one of its passwords has changed.</summary>
    public bool IsCurrent =>
        atLogin is not null
        && userOrNull(user) is { } now
        && now.CreatedAt == atLogin.CreatedAt
        && now.Credentials.Length == atLogin.Credentials.Length
        && now.Credentials.Zip(atLogin.Credentials).All(p => p.First.StoredKey.SequenceEqual(p.Second.StoredKey));

    /// <summary>Records the logout. Further calls do nothing.</summary>
    public void End()
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) == 0)
        {
            loggedOut();
        }
    }
}
