using System.Text.Json;
using FlyMQ.Base.Platforms;
using FlyMQ.Base.Text;

namespace FlyMQ.Cli.Connections;

/// <summary>A broker that somebody asks often: its address, and who asks. The file has a JSON object with a profile for each name.</summary>
internal sealed record Profile(string? Url, string? User, string? Password)
{
    public const string UsualName = "default";

    private const UnixFileMode Others = UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    private static readonly JsonDocumentOptions Lenient = new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip };

    /// <summary><c>~/.config/flymq/profiles.json</c>.</summary>
    public static string FilePath => Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.ApplicationData, Environment.SpecialFolderOption.DoNotVerify), "flymq", "profiles.json");

    /// <param name="name">Null for the usual one, which need not exist.</param>
    /// <exception cref="IOException">The profile is not there, or cannot be used.</exception>
    public static Profile? Find(string? name)
    {
        if (!File.Exists(FilePath))
        {
            return name is null ? null : throw new IOException($"There is no profile {name}, because there is no file {FilePath}.");
        }

        try
        {
            var text = WrittenText.Read(File.ReadAllBytes(FilePath), FilePath);
            using var file = JsonDocument.Parse(string.IsNullOrWhiteSpace(text) ? "{}" : text, Lenient);
            if (!file.RootElement.TryGetProperty(name ?? UsualName, out var profile))
            {
                return name is null ? null : throw new IOException($"There is no profile {name} in {FilePath}. There is: {string.Join(", ", file.RootElement.EnumerateObject().Select(p => p.Name))}");
            }

            string? Text(string key) => profile.TryGetProperty(key, out var value) ? value.GetString() : null;
            var found = new Profile(Text("url"), Text("user"), Text("password"));
            if (found.Url is { } url && !ApiOptions.IsUrl(url))
            {
                throw new IOException($"The url of the profile {name ?? UsualName} in {FilePath} cannot be read. Write an address like http://localhost:8080.");
            }

            foreach (var unknown in profile.EnumerateObject().Where(p => p.Name is not ("url" or "user" or "password")))
            {
                Console.Error.WriteLine($"flymq-cli: \"{unknown.Name}\" in {FilePath} is ignored. A profile has url, user and password.");
            }

            return found.Password is null || (FileRights.Of(FilePath) & Others) == 0
                ? found
                : throw new IOException($"Others can read the passwords in {FilePath}. Change that first: chmod 600 {FilePath}");
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // The parser's own message may quote a password.
            var where = error is JsonException { LineNumber: { } line } ? $"Line {line + 1} is not JSON." : "A profile is an object of texts.";
            throw new IOException($"{FilePath} cannot be read. Write it like {{\"{UsualName}\": {{\"url\": \"http://localhost:8080\", \"user\": \"admin\", \"password\": \"…\"}}}}. {where}", error);
        }
    }
}
