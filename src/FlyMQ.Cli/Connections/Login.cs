using FlyMQ.Base.Text;

namespace FlyMQ.Cli.Connections;

/// <summary>Decides where a run asks, as whom, and with which password. The user is fixed before any password.</summary>
/// <param name="Url">The address on the command line, or that of a data folder.</param>
/// <param name="NamedProfile">Null if <paramref name="Profile"/> is the default one.</param>
/// <param name="AdminPassword">The variable's value.</param>
internal sealed record Login(
    Uri? Url,
    string? User,
    string? Password,
    string? AdminPassword,
    Profile? Profile,
    string? NamedProfile,
    IReadOnlyList<StoredPassword> InFolders
)
{
    public const string Admin = "admin";

    public Uri Address => Url ?? ProfileAddress;

    public string Name => WrittenText.WithoutLineEnd(User ?? (UsesProfilesUser ? Profile?.User : null) ?? Admin);

    /// <summary>The stored passwords of the user that belong to another address.</summary>
    public IEnumerable<StoredPassword> Withheld => Stored.Where(stored => !stored.IsFor(Address));

    private Uri ProfileAddress => new(Profile?.Url ?? ApiOptions.UsualUrl);

    // The default profile's user may go with a typed password to another node, but says nothing about another broker.
    private bool UsesProfilesUser =>
        NamedProfile is not null
        || Profile?.Url is null
        || StoredPassword.AreSame(ProfileAddress, Address)
        || IsGiven(Password)
        || !IsGiven(AdminPassword) && !InFolders.Any(stored => stored.IsFor(Address));

    private IEnumerable<StoredPassword> Stored =>
        InFolders
            .Prepend(
                new StoredPassword(
                    WrittenText.WithoutLineEnd(Profile?.User ?? Admin),
                    Profile?.Password ?? "",
                    $"of the profile {NamedProfile ?? Profile.UsualName}",
                    ProfileAddress
                )
            )
            .Where(stored => stored.User == Name && IsGiven(stored.Password));

    /// <summary>The password as it was written, perhaps with a line end. Null if the user has none here.</summary>
    public string? FindPassword() =>
        IsGiven(Password) ? Password
        : Name == Admin && IsGiven(AdminPassword) ? AdminPassword
        : Stored.FirstOrDefault(stored => stored.IsFor(Address))?.Password;

    // A record would print its passwords.
    public override string ToString() => $"{Name} at {Address}";

    private static bool IsGiven(string? password) => WrittenText.WithoutLineEnd(password ?? "").Length > 0;
}
