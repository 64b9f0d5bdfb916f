using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Files;
using FlyMQ.Base.Text;
using FlyMQ.Cli.Connections;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli;

/// <summary>Finds the data folder of a broker on this machine.</summary>
internal static class DataFolders
{
    public const string AdminPasswordFile = "admin-password";

    private const string Variable = "FLYMQ_DATA_DIR", Installed = DefaultDataFolder.OfMachine, BesideRunScript = "data";

    public static Option<string?> Option { get; } = new("--data-dir", "--data_dir")
    {
        Description = $"The data folder of the broker. Else {Variable}, else {Installed}, else ./{BesideRunScript}, else ~/.local/share/flymq.", HelpName = "folder", Recursive = true,
    };

    /// <summary>Whether the command line or the variable names a folder.</summary>
    public static bool IsNamed(ParseResult parsed) => !string.IsNullOrEmpty(parsed.GetValue(Option)) || !string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Variable));

    /// <summary>The folder of an audit trail that this user can read; null when there is none.</summary>
    public static string? FindTrail(ParseResult parsed) => Searched(parsed).Select(folder => Path.Combine(folder, "audit")).FirstOrDefault(CanRead);

    /// <exception cref="IOException">There is no audit trail where it was looked for.</exception>
    public static string Trail(ParseResult parsed) => FindTrail(parsed) ?? throw new IOException(
        $"There is no audit trail that you can read in {string.Join(" or ", Searched(parsed))}. Name the broker's data folder with --data-dir or {Variable}, or ask the broker with --url http://HOST:8080.");

    /// <summary>Whether a trail is that of a cluster's node.</summary>
    /// <param name="api">The node's admin API; null if it has none. Only this machine's, because it gets a password.</param>
    public static bool IsOfCluster(string trail, out Uri? api)
    {
        var path = Path.Combine(Path.GetDirectoryName(trail)!, MergedTrails.AdminUrlFile);
        var exists = File.Exists(path);
        api = exists && Uri.TryCreate(File.ReadAllText(path).Trim(), UriKind.Absolute, out var url) && url is { IsLoopback: true, Scheme: "http" or "https" } ? url : null;
        return exists;
    }

    /// <summary>The admin API of the single node whose folder is named; null if the folder does not say.</summary>
    public static Uri? NamedApi(ParseResult parsed) => IsNamed(parsed) ? ApiOf(Searched(parsed).Single()).Url : null;

    /// <summary>The passwords that first starts have made for the user <c>admin</c>, as far as this user can read them.</summary>
    /// <param name="isPaired">The user has named both the folder and an address, as for a container whose port is mapped.</param>
    public static List<StoredPassword> AdminPasswords(ParseResult parsed, bool isPaired)
    {
        List<StoredPassword> found = [];
        foreach (var folder in Searched(parsed))
        {
            // A folder of an earlier release does not say where its broker listens. A broker without an API has nobody to give it to.
            if (TextOrNull(Path.Combine(folder, AdminPasswordFile)) is { } password && (isPaired ? default : ApiOf(folder)) is not (true, null) and var (_, url))
            {
                found.Add(new StoredPassword(Login.Admin, password, $"in {folder}", url));
            }
        }

        return found;
    }

    private static (bool IsKnown, Uri? Url) ApiOf(string folder) =>
        (TextOrNull(Path.Combine(folder, MergedTrails.AdminUrlFile)) ?? TextOrNull(Path.Combine(folder, AdminPaths.AddressFile))) is { } text
            ? (true, Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { IsLoopback: true, Scheme: "http" or "https" } ? url : null)
            : default;

    /// <summary>Null for a file that is not there, or that is another user's.</summary>
    private static string? TextOrNull(string path)
    {
        try
        {
            return File.Exists(path) ? WrittenText.Decode(File.ReadAllBytes(path)).Trim() : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static IEnumerable<string> Searched(ParseResult parsed)
    {
        string?[] named = [parsed.GetValue(Option), Environment.GetEnvironmentVariable(Variable)];
        string?[] searched = named.FirstOrDefault(n => !string.IsNullOrEmpty(n)) is { } one ? [GivenPaths.Read(one, "The data folder")] : [Installed, BesideRunScript, DefaultDataFolder.OfUser];
        return searched.OfType<string>().Select(Path.GetFullPath);
    }

    private static bool CanRead(string trail)
    {
        try
        {
            foreach (var file in Directory.EnumerateFiles(trail, "audit*.log*"))
            {
                File.OpenHandle(file).Dispose();
                return true;
            }

            return Directory.Exists(trail);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
