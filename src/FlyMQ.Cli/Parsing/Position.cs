using System.CommandLine;
using System.Globalization;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Parsing;

/// <summary>A place in a partition, as people write it: a word such as <c>earliest</c>, an offset, or a time.</summary>
internal sealed record Position(string? Word = null, long? Offset = null, DateTimeOffset? Time = null)
{
    private const string Times = "a time like 2026-01-01T00:00:00Z, or an age like 90m or 7d";

    /// <summary>The form for a query.</summary>
    public string Text =>
        Word
        ?? Offset?.ToString(CultureInfo.InvariantCulture)
        ?? Time!.Value.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <param name="countsFromEnd">Whether a negative offset is accepted.</param>
    public static Option<Position?> Option(string name, string about, string[] words, bool countsFromEnd = false)
    {
        string[] kinds =
        [
            .. words,
            "an offset",
            .. countsFromEnd ? ["-10 for each partition's last ten"] : Array.Empty<string>(),
            Times,
        ];
        var accepted = string.Join(", ", kinds);
        var option = new Option<Position?>(name)
        {
            Description = $"{about}: {accepted}.",
            HelpName = "position",
            Arity = ArgumentArity.ExactlyOne,
            CustomParser = result =>
            {
                var text = result.Tokens[0].Value;
                var position = words.Contains(text) ? new Position(text) : Parse(text, DateTimeOffset.UtcNow);
                if (position is null || (position.Offset < 0 && !countsFromEnd))
                {
                    result.AddError($"{name} does not accept {text}. Accepted: {accepted}.");
                }

                return position;
            },
        };
        option.CompletionSources.Add(words);
        return option;
    }

    /// <returns>Null if the text is neither an offset, nor an age, nor a time.</returns>
    private static Position? Parse(string text, DateTimeOffset now)
    {
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var offset))
        {
            // "+5" looks like a shift, and would be taken for the offset 5.
            // Thirteen digits are milliseconds since 1970 far more often than an offset.
            return text[0] == '+' || offset is >= 1_000_000_000_000 and < 10_000_000_000_000
                ? null
                : new Position(Offset: offset);
        }

        return WrittenTime.Read(text, now) is { } time ? new Position(Time: time) : null;
    }
}
