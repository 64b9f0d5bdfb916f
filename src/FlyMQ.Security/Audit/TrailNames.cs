using System.Globalization;

namespace FlyMQ.Security.Audit;

/// <summary>The names of the trail's files.</summary>
internal static class TrailNames
{
    public const string Current = "audit.log", Compressed = ".gz", Running = "running";

    private const string Prefix = "audit-", Plain = ".log", TimeFormat = "yyyyMMdd'T'HHmmss'Z'", Torn = "torn-";

    /// <summary><c>audit-20261224T235959Z-000000000123.log</c>: the time of archiving, or of its newest event if that is later, and the number of the last line.</summary>
    /// <param name="attempt">Above 0 when the name is taken.</param>
    public static string Archive(DateTimeOffset time, long lastSeq, int attempt) =>
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-{lastSeq:D12}{(attempt == 0 ? "" : $"-{attempt}")}{Plain}");

    /// <summary>A file for bytes that were cut from the end of the trail after line <paramref name="seq"/>.</summary>
    public static string TornBytes(DateTimeOffset time, long seq) =>
        string.Create(CultureInfo.InvariantCulture, $"{Torn}{time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-{seq:D12}");

    /// <summary>True for all files with lines of the trail: the current one, archives, and files that logrotate has renamed.</summary>
    public static bool HoldsLines(string name) => name.StartsWith("audit", StringComparison.Ordinal) && name.Contains(Plain, StringComparison.Ordinal) && !name.EndsWith(".tmp", StringComparison.Ordinal);

    /// <summary>True for archives that wait to be compressed.</summary>
    public static bool IsPlainArchive(string name) => name.EndsWith(Plain, StringComparison.Ordinal) && TryReadArchive(name, out _, out _);

    /// <summary>Reads time and last line from an archive's name, compressed or not. False for other files.</summary>
    public static bool TryReadArchive(string name, out DateTimeOffset time, out long lastSeq)
    {
        lastSeq = 0;
        time = default;
        if (!name.StartsWith(Prefix, StringComparison.Ordinal) || (!name.EndsWith(Plain, StringComparison.Ordinal) && !name.EndsWith(Plain + Compressed, StringComparison.Ordinal)))
        {
            return false;
        }

        var parts = name[Prefix.Length..name.LastIndexOf(Plain, StringComparison.Ordinal)].Split('-');
        return parts.Length >= 2 && TryReadTime(parts[0], out time) && long.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out lastSeq);
    }

    /// <summary>Reads the time from the name of a file that <see cref="TornBytes"/> named.</summary>
    public static bool TryReadTornBytes(string name, out DateTimeOffset time)
    {
        time = default;
        return name.StartsWith(Torn, StringComparison.Ordinal) && name.Length > Torn.Length + 16 && TryReadTime(name.Substring(Torn.Length, 16), out time);
    }

    private static bool TryReadTime(string text, out DateTimeOffset time) =>
        DateTimeOffset.TryParseExact(text, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out time);
}
