namespace FlyMQ.Security.Users;

/// <summary>The names by which clients log in. Anybody may send one, and failed logins are remembered by name.</summary>
public static class UserNames
{
    /// <summary>The most characters of a name that a client can log in with.</summary>
    public const int MaxCharacters = 256;

    public const string TooLong = "Authentication failed: a user's name has at most 256 characters";
}
