using System.CommandLine;
using FlyMQ.Base.Text;

namespace FlyMQ.Cli.Connections;

/// <summary>The options that name a broker's admin API and the user who asks it.</summary>
internal static class ApiOptions
{
    public const string UsualUrl = "http://localhost:8080";

    private const string UsualUser = Login.Admin, PasswordVariable = "FLYMQ_ADMIN_PASSWORD";

    private static readonly Option<string?> Url = new("--url")
    {
        Description = $"Asks the admin API of a broker, for example {UsualUrl}.", HelpName = "address", Recursive = true, Validators = { Check },
    };

    private static readonly Option<string?> ProfileName = new("--profile") { Description = $"Asks the broker of a profile in {Profile.FilePath}.", HelpName = "name", Recursive = true };

    /// <summary>Not recursive: <c>audit query --user</c> chooses events.</summary>
    public static readonly Option<string?> User = new("--user")
    {
        Description = $"The user who asks the admin API; {UsualUser} by default. With audit, write it first: flymq-cli --user anna audit list", HelpName = "name",
    };

    private static readonly Option<string?> Password = new("--password")
    {
        Description = $"That user's password. Else {PasswordVariable} for {UsualUser}, else the profile's, else the one in the data folder of a broker on this machine.", HelpName = "password", Recursive = true,
    };

    public static void AddTo(RootCommand root)
    {
        foreach (var option in new Option[] { Url, ProfileName, User, Password })
        {
            root.Options.Add(option);
        }
    }

    /// <summary>Whether the command line asks for the API, and not for files on this machine.</summary>
    public static bool AreGiven(ParseResult parsed) => parsed.GetValue(Url) is not null || parsed.GetValue(ProfileName) is not null;

    /// <summary>Finds the address and the password.</summary>
    /// <returns>Null when there is no password to be found.</returns>
    /// <param name="local">The address of a broker on this machine, which comes before a profile's.</param>
    /// <exception cref="IOException">The profile cannot be used.</exception>
    public static ApiClient? Find(ParseResult parsed, Uri? local = null) => ClientOf(LoginOf(parsed, local));

    /// <inheritdoc cref="Find"/>
    /// <exception cref="IOException">There is no password, or the profile cannot be used.</exception>
    public static ApiClient Require(ParseResult parsed, Uri? local = null)
    {
        var login = LoginOf(parsed, local);
        var withheld = string.Concat(login.Withheld.Select(stored => $" {stored}, so it is not sent to {login.Address.GetLeftPart(UriPartial.Path)}."));
        return ClientOf(login) ?? throw new IOException(login.Name == UsualUser
            ? $"The admin API asks for a password.{withheld} Give it with --password, {PasswordVariable} or a profile in {Profile.FilePath}. The password of {UsualUser} is in the file {DataFolders.AdminPasswordFile} of the broker's data folder, unless somebody has chosen one."
            : $"The admin API asks for the password of {login.Name}.{withheld} Give it with --password or a profile in {Profile.FilePath}. {PasswordVariable} is only for {UsualUser}.");
    }

    /// <summary>The user and password, for a login at a listener of Kafka's protocol.</summary>
    /// <param name="mayBeStored">Whether they may come from a profile or a data folder.</param>
    public static (string User, string? Password) Credentials(ParseResult parsed, bool mayBeStored)
    {
        var login = LoginOf(parsed, local: null);
        login = mayBeStored ? login : login with { Profile = null, InFolders = [] };
        return (login.Name, login.FindPassword() is { } password ? WrittenText.WithoutLineEnd(password) : null);
    }

    public static bool IsUrl(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";

    private static Login LoginOf(ParseResult parsed, Uri? local) => new(
        local ?? (parsed.GetValue(Url) is { } url ? new Uri(url) : null),
        parsed.GetValue(User),
        parsed.GetValue(Password),
        Environment.GetEnvironmentVariable(PasswordVariable),
        local is null ? Profile.Find(parsed.GetValue(ProfileName)) : null,
        parsed.GetValue(ProfileName),
        DataFolders.AdminPasswords(parsed, isPaired: DataFolders.IsNamed(parsed) && AreGiven(parsed)));

    private static ApiClient? ClientOf(Login login) => login.FindPassword() is { } password
        ? new ApiClient(login.Address, login.Name, WrittenText.WithoutLineEnd(password)) { WithLineEnd = password.EndsWith('\n') || password.EndsWith('\r') ? password : null }
        : null;

    private static void Check(System.CommandLine.Parsing.OptionResult result)
    {
        if (result.Tokens is [var token] && !IsUrl(token.Value))
        {
            result.AddError($"--url cannot read {token.Value}. Write an address like {UsualUrl}.");
        }
    }
}
