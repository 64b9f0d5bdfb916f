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

    private const string NoTime = "It is no time and no age.";

    private static readonly string[] Compact = ["yyyyMMdd", "yyyyMMddHHmmss", "yyyyMMdd'T'HHmmssK"];

    /// <summary>The clocks of a user's machine and of a broker may differ by this much.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromMinutes(1);

    /// <summary>Reads a time that does not depend on the present. Null if the text is none.</summary>
    public static DateTimeOffset? Read(string text) => ReadingOf(text, now: null, TimeUse.Search).Time;

    /// <summary>Reads the <see cref="Relative"/> times too. A day begins at midnight UTC.</summary>
    public static DateTimeOffset? Read(string text, DateTimeOffset now) => ReadingOf(text, now, TimeUse.Search).Time;

    /// <exception cref="FormatException">The text has no reading or two, or is out of range. The message says why.</exception>
    public static DateTimeOffset Parse(string text, DateTimeOffset now, TimeUse use)
    {
        var (time, refusal) = ReadingOf(text, now, use);
        return time ?? throw new FormatException(refusal);
    }

    /// <summary>Reads a number like 20260102 or 20260102030405. Null unless it is a date in the years 1970 to 2199.</summary>
    public static DateTimeOffset? OfDigits(long number) =>
        number.ToString(CultureInfo.InvariantCulture) is { Length: 8 or 14 } digits
        && Read(digits) is { Year: >= 1970 and < 2200 } time
            ? time
            : null;

    /// <summary>As seconds it is a time since 2001, and as milliseconds one in the first months of 1970.</summary>
    public static bool LooksLikeSeconds(long number) => number is >= 1_000_000_000 and < 10_000_000_000;

    /// <summary>RFC 3339 in UTC, with milliseconds if there are any.</summary>
    internal static string Write(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture);

    /// <summary>A time with its distance from the present: <c>2026-01-01T00:00:00Z, 3 d 2 h ago</c>.</summary>
    internal static string Describe(DateTimeOffset time, DateTimeOffset now)
    {
        var span = TimeSpan.FromSeconds(Math.Round((now - time).Duration().TotalSeconds));
        (int Count, string Unit)[] parts =
        [
            (span.Days, "d"),
            (span.Hours, "h"),
            (span.Minutes, "min"),
            (span.Seconds, "s"),
        ];
        var largest = parts.SkipWhile(part => part.Count == 0).Take(2).Where(part => part.Count > 0);
        var distance = string.Join(' ', largest.Select(part => $"{part.Count} {part.Unit}"));
        return $"{Write(time)}, {(distance.Length == 0 ? "now" : time < now ? $"{distance} ago" : $"{distance} in the future")}";
    }

    private static Reading ReadingOf(string text, DateTimeOffset? now, TimeUse use)
    {
        text = text.Trim();
        var reading = (now is null ? null : RelativeOf(text, now.Value, use)) ?? DateOf(text, now);
        return reading.Time switch
        {
            { } time when time < DateTimeOffset.UnixEpoch && use == TimeUse.Change => Refused(
                $"It is {Write(time)}, which is before 1970."
            ),
            // "Dec 30" in January, or 23:00 in the morning, may mean the last one as well as the next.
            { } time when time - now > Skew && (reading.IsPartial || use == TimeUse.Change) => Refused(
                $"It is {Describe(time, now!.Value)}.{(reading.IsPartial ? " Write the whole date, with its year." : "")}"
            ),
            _ => reading,
        };
    }

    private static Reading? RelativeOf(string text, DateTimeOffset now, TimeUse use)
    {
        var today = new DateTimeOffset(now.UtcDateTime.Date, TimeSpan.Zero);
        return text.ToLowerInvariant() switch
        {
            "now" => new Reading(now),
            "today" => new Reading(today),
            "yesterday" => new Reading(today.AddDays(-1)),
            _ => (now.ToUnixTimeMilliseconds() - Quantities.Milliseconds(Ago().Replace(text, ""))) switch
            {
                null => null,
                < 0 when use == TimeUse.Change => Refused("That long ago is before 1970."),
                { } ms => new Reading(DateTimeOffset.FromUnixTimeMilliseconds((long)Math.Max(0, ms))),
            },
        };
    }

    private static Reading DateOf(string text, DateTimeOffset? now)
    {
        var invariant = CultureInfo.InvariantCulture;
        if (DateTimeOffset.TryParseExact(text, Compact, invariant, DateTimeStyles.AssumeUniversal, out var time))
        {
            return new Reading(time);
        }

        if (long.TryParse(text, NumberStyles.None, invariant, out var number))
        {
            return text.Length switch
            {
                9 or 10 => new Reading(DateTimeOffset.FromUnixTimeSeconds(number)),
                13 => new Reading(DateTimeOffset.FromUnixTimeMilliseconds(number)),
                _ => number == 0 ? new Reading(DateTimeOffset.UnixEpoch) : Refused("An age needs a unit."),
            };
        }

        text = Utc().Replace(OutputOfDate().Replace(text, "${day} ${month} ${year} ${time}"), "");
        var clock = TimeOfDay().Match(text);
        var date = text.Remove(clock.Index, clock.Length).Trim();
        if (WholeYear().IsMatch(date))
        {
            return NamedMonthOrYearFirst().IsMatch(date) ? Parsed(text) : WithYearLast(date, clock.Value);
        }

        if (Numbers().Count(date) > 1)
        {
            return Refused("Write the year with four digits.");
        }

        // .NET would take what is missing from the machine's clock.
        if (now is null || Parsed($"2000-01-01 {clock.Value}").Time is not { Offset: var zone } || text.Length == 0)
        {
            return Refused(NoTime);
        }

        var today = now.Value.ToOffset(zone);
        var whole =
            date.Length == 0 ? today.ToString("yyyy-MM-dd", invariant)
            : NamedMonthOrYearFirst().IsMatch(date) && Numbers().IsMatch(date) ? $"{date} {today.Year}"
            : null;
        return whole is null ? Refused(NoTime) : Parsed($"{whole} {clock.Value}") with { IsPartial = true };
    }

    // .NET takes the first of two small numbers for the month.
    private static Reading WithYearLast(string date, string clock)
    {
        if (YearLast().Match(date) is not { Success: true, Groups: var parts })
        {
            return Refused(NoTime);
        }

        var (first, second) = (NumberOf(parts[1]), NumberOf(parts[2]));
        return first == second || Math.Max(first, second) > 12
            ? Parsed($"{parts[3].Value}-{Math.Min(first, second):00}-{Math.Max(first, second):00} {clock}")
            : Refused("Its day and month are ambiguous. Write the year first.");

        static int NumberOf(Group digits) => int.Parse(digits.Value, CultureInfo.InvariantCulture);
    }

    private static Reading Parsed(string text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? new Reading(time)
            : Refused(NoTime);

    private static Reading Refused(string reason) => new(Time: null, reason);

    [GeneratedRegex("(?<![0-9])[0-9]{4}(?![0-9])")]
    private static partial Regex WholeYear();

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Numbers();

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

    /// <param name="Time">Null if the text is refused.</param>
    private readonly record struct Reading(DateTimeOffset? Time, string? Refusal = null)
    {
        /// <summary>The text lacks its year or its whole date, and the present one was put in.</summary>
        public bool IsPartial { get; init; }
    }
}
