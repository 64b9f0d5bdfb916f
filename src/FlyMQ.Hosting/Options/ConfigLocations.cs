using FlyMQ.Base.Text;

namespace FlyMQ.Hosting.Options;

/// <summary>The places of the configuration file.</summary>
public static class ConfigLocations
{
    public const string Variable = "FLYMQ_CONFIG";

    public static readonly IReadOnlyList<string> Searched = ["./flymq.json", "/etc/flymq/flymq.json"];

    /// <summary>The file that is named, or the first one found where it usually is; null when there is none.</summary>
    /// <exception cref="IOException">A named file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">A file that is there may not be read.</exception>
    public static ConfigFile? Read(string? named, string? home = null)
    {
        var path = named is null ? Searched.FirstOrDefault(File.Exists)
            : File.Exists(named) ? named
            : WrittenText.PathOf(named, home) ?? throw new IOException("it begins with ~, and HOME is not set.");
        return path is null ? null
            : path.Length == 0 ? throw new IOException("the path is empty.")
            : Directory.Exists(path) ? throw new IOException("it is a folder. Docker makes one when the file to mount is missing.")
            : new ConfigFile(path, File.ReadAllBytes(path));
    }
}
