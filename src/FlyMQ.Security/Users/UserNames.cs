namespace FlyMQ.Security.Users;

/// <summary>The names by which clients log in. Anybody may send one, and failed logins are remembered by name.</summary>
public static class UserNames
{
    /// <summary>The most characters of a name that a client can log in with.</summary>
    public const int MaxCharacters = 256;

    /// <summary>The user whom the first start creates. It is the super user by default.</summary>
    public const string Admin = "admin";

    public const string TooLong = "Authentication failed: a user's name has at most 256 characters";

    /// <summary>Whether the broker itself gives this name. An issuer or an authority that gives it means somebody else.</summary>
    public static bool IsBuiltIn(string name) => name == Admin || name == Principal.Anonymous.Name;
}
