using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;

namespace FlyMQ.Mirroring.Rules;

/// <summary>Finds globs and lists among a mirror's patterns. They are regular expressions too, but match less. Pure.</summary>
public static class PatternHints
{
    public static void Add(MirrorSettings settings, Findings findings)
    {
        Add("topics", settings.TopicPattern, findings);
        Add("groups", settings.GroupPattern ?? "", findings);
    }

    /// <summary>The regular expression that a glob or a list stands for. Any other pattern stays as it is.</summary>
    public static string MeantBy(string pattern) =>
        pattern.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '*' or ',' or '|' or ' ')
            ? string.Join(
                    '|',
                    pattern.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                )
                .Replace(".*", "*", StringComparison.Ordinal)
                .Replace("*", ".*", StringComparison.Ordinal)
            : pattern;

    private static void Add(string what, string pattern, Findings findings)
    {
        if (MeantBy(pattern) is var meant && meant != pattern)
        {
            findings.Note(
                "pattern_unlikely",
                $"The pattern of {what}, {pattern}, is a regular expression, not a glob or a list. Did you mean {meant}?"
            );
        }
    }
}
