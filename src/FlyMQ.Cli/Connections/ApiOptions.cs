using System.CommandLine;
using FlyMQ.Files;

namespace FlyMQ.Cli.Connections;

/// <summary>The options that name a broker's admin API and the user who asks it.</summary>
internal static class ApiOptions
{
    public const string UsualUrl = "http://localhost:8080";

    private const string UsualUser = "admin", PasswordVariable = "FLYMQ_ADMIN_PASSWORD";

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
        Description = $"That user's password. Else {PasswordVariable}, else the profile's, else the one in the data folder of a broker on this machine.", HelpName = "password", Recursive = true,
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
    public static ApiClient? Find(ParseResult parsed, Uri? local = null)
    {
        var profile = local is null ? Profile.Find(parsed.GetValue(ProfileName)) : null;
        var url = local ?? new Uri(parsed.GetValue(Url) ?? profile?.Url ?? UsualUrl);
        var user = parsed.GetValue(User);
        (string User, string? Password)[] known =
        [
            (user ?? profile?.User ?? UsualUser, parsed.GetValue(Password)),
            (UsualUser, Environment.GetEnvironmentVariable(PasswordVariable)),
            (profile?.User ?? UsualUser, profile?.Password),
            // It belongs to a broker on this machine. No other gets to see it.
            (UsualUser, url.IsLoopback ? DataFolders.AdminPassword(parsed) : null),
        ];
        return known.FirstOrDefault(k => WrittenText.WithoutLineEnd(k.Password ?? "").Length > 0 && (user is null || k.User == user)) is { Password: { } password } found
            ? new ApiClient(url, WrittenText.WithoutLineEnd(found.User), WrittenText.WithoutLineEnd(password)) { WithLineEnd = password.EndsWith('\n') || password.EndsWith('\r') ? password : null }
            : null;
    }

    /// <inheritdoc cref="Find"/>
    /// <exception cref="IOException">There is no password, or the profile cannot be used.</exception>
    public static ApiClient Require(ParseResult parsed, Uri? local = null) => Find(parsed, local) ?? throw new IOException(
        $"The admin API asks for a password. Give it with --password, {PasswordVariable} or a profile in {Profile.FilePath}. The password of {UsualUser} is in the file {DataFolders.AdminPasswordFile} of the broker's data folder, unless somebody has chosen one.");

    public static bool IsUrl(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";

    private static void Check(System.CommandLine.Parsing.OptionResult result)
    {
        if (result.Tokens is [var token] && !IsUrl(token.Value))
        {
            result.AddError($"--url cannot read {token.Value}. Write an address like {UsualUrl}.");
        }
    }
}
