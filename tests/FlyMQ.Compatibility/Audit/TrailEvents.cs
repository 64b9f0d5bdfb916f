using System.IO.Compression;
using System.Text.Json;

namespace FlyMQ.Compatibility.Audit;

/// <summary>Reads the audit trail in a broker's data folder, without any of the broker's code.</summary>
internal static class TrailEvents
{
    /// <summary>The whole lines of the archives and of <c>audit.log</c>, the oldest first. A test that runs at midnight has an archive.</summary>
    public static IReadOnlyList<string> LinesOf(string dataFolder) => [.. FilesOf(dataFolder).SelectMany(file => TextOf(file).Split('\n').SkipLast(1)).Distinct()];

    public static IReadOnlyList<JsonElement> Of(string dataFolder) => [.. LinesOf(dataFolder).Select(line => JsonDocument.Parse(line).RootElement)];

    /// <summary>A text field of an event; null where the broker itself acted.</summary>
    public static string? Text(this JsonElement element, string name) => element.GetProperty(name).GetString();

    public static IEnumerable<string> FilesOf(string dataFolder) => Directory.Exists(Path.Combine(dataFolder, "audit"))
        ? Directory.GetFiles(Path.Combine(dataFolder, "audit"), "audit*").Where(file => Path.GetExtension(file) is ".log" or ".gz").Order(StringComparer.Ordinal)
        : [];

    public static StreamReader Open(string file) => new(Path.GetExtension(file) == ".gz" ? new GZipStream(File.OpenRead(file), CompressionMode.Decompress) : File.OpenRead(file));

    private static string TextOf(string file)
    {
        using var reader = Open(file);
        return reader.ReadToEnd();
    }
}
