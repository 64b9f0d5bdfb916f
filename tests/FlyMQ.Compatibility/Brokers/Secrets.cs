using FlyMQ.Compatibility.Audit;

namespace FlyMQ.Compatibility.Brokers;

/// <summary>The passwords of the suite. All of them contain <see cref="Mark"/>. When a test ends, its broker's log and audit trail are searched for secrets.</summary>
internal static class Secrets
{
    public const string Mark = "-secret";

    public const string Right = "a" + Mark, Wrong = "wrong" + Mark;

    /// <summary>A password, the beginning of every token, the beginning of the admin's header for HTTP, and a key.</summary>
    private static readonly string[] Signs = [Mark, "eyJhbGci", "YWRtaW46", "PRIVATE KEY"];

    /// <summary>The lines of a broker's log and audit trail that show a secret. The banner may show the password that the first start has made.</summary>
    public static IReadOnlyList<string> ShownBy(string log, string dataFolder)
    {
        var made = Path.Combine(dataFolder, "admin-password");
        string[] signs = File.Exists(made) ? [.. Signs, File.ReadAllText(made).Trim()] : Signs;
        var shown = new List<string>();
        foreach (var file in TrailEvents.FilesOf(dataFolder).Append(log))
        {
            using var reader = TrailEvents.Open(file);
            while (reader.ReadLine() is { } line)
            {
                if (Array.Exists(signs, sign => line.Contains(sign, StringComparison.Ordinal)) && !(file == log && line.Contains("(shown once; also in ", StringComparison.Ordinal)))
                {
                    shown.Add($"{Path.GetFileName(file)}: {line}");
                }
            }
        }

        return shown;
    }
}
