using System.Globalization;
using System.Text.RegularExpressions;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>
/// A point in time as people and programs write it. Without a zone it is UTC. A date that has two readings is refused.
/// </summary>
public static partial class WrittenTime
{
    public const string Accepted =
        "a time like 2026-01-01T00:00:00Z, or seconds or milliseconds since 1970. "
        + "Write the year first, because 02.01.2026 and 02/01/2026 are ambiguous";

    public const string Relative = "now, today, yesterday, or the time since then, like 90m or 7d";

    private static readonly string[] Compact = ["yyyyMMdd", "yyyyMMddHHmmss", "yyyyMMdd'T'HHmmssK"];

    /// <summary>Reads a time that does not depend on the present. Null if the text is none.</summary>
    public static DateTimeOffset? Read(string text)
    {
        text = text.Trim();
        var invariant = CultureInfo.InvariantCulture;
        if (DateTimeOffset.TryParseExact(text, Compact, invariant, DateTimeStyles.AssumeUniversal, out var time))
        {
            return time;
        }

        if (long.TryParse(text, NumberStyles.None, invariant, out var number))
        {
            return text.Length switch
            {
                9 or 10 => DateTimeOffset.FromUnixTimeSeconds(number),
                13 => DateTimeOffset.FromUnixTimeMilliseconds(number),
                _ => number == 0 ? DateTimeOffset.UnixEpoch : null,
            };
        }

        text = Utc().Replace(OutputOfDate().Replace(text, "${day} ${month} ${year} ${time}"), "");
        return
            WithYearFirst(text) is { } clear
            && DateTimeOffset.TryParse(clear, invariant, DateTimeStyles.AssumeUniversal, out time)
            ? time
            : null;
    }

    /// <summary>Reads the <see cref="Relative"/> times too. A day begins at midnight UTC.</summary>
    public static DateTimeOffset? Read(string text, DateTimeOffset now)
    {
        var today = new DateTimeOffset(now.UtcDateTime.Date, TimeSpan.Zero);
        return text.Trim().ToLowerInvariant() switch
        {
            "now" => now,
            "today" => today,
            "yesterday" => today.AddDays(-1),
            _ when Quantities.Milliseconds(Ago().Replace(text, "")) is { } ms =>
                DateTimeOffset.FromUnixTimeMilliseconds((long)Math.Max(0, now.ToUnixTimeMilliseconds() - ms)),
            _ => Read(text),
        };
    }

    // .NET takes the first of two small numbers for the month.
    private static string? WithYearFirst(string text)
    {
        var clock = TimeOfDay().Match(text);
        var date = text.Remove(clock.Index, clock.Length).Trim();
        if (date.Length == 0 || NamedMonthOrYearFirst().IsMatch(date))
        {
            return text;
        }

        if (YearLast().Match(date) is not { Success: true, Groups: var parts })
        {
            return null;
        }

        var (first, second) = (NumberOf(parts[1]), NumberOf(parts[2]));
        return first == second || Math.Max(first, second) > 12
            ? $"{parts[3].Value}-{Math.Min(first, second):00}-{Math.Max(first, second):00} {clock.Value}"
            : null;

        static int NumberOf(Group digits) => int.Parse(digits.Value, CultureInfo.InvariantCulture);
    }

    [GeneratedRegex(@"^[A-Za-z]{3} +(?<month>[A-Za-z]{3}) +(?<day>[0-9]{1,2}) +(?<time>[0-9]+:.*) (?<year>[0-9]{4})$")]
    private static partial Regex OutputOfDate();

    [GeneratedRegex(@" ?UTC(?=$|[+-])", RegexOptions.IgnoreCase)]
    private static partial Regex Utc();

    [GeneratedRegex(@"^-| ago$")]
    private static partial Regex Ago();

    [GeneratedRegex(
        @"[0-9]{1,2}:[0-9]{2}(:[0-9]{2}([.,][0-9]+)?)? ?([AP]M)? ?(Z|GMT|[+-][0-9:]{1,5})?",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex TimeOfDay();

    [GeneratedRegex("^[0-9]{4}|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec", RegexOptions.IgnoreCase)]
    private static partial Regex NamedMonthOrYearFirst();

    [GeneratedRegex("^([0-9]{1,2})[-./ ]+([0-9]{1,2})[-./ ]+([0-9]{4}),?$")]
    private static partial Regex YearLast();
}
