using System.Globalization;
using System.Text.RegularExpressions;

namespace FlyMQ.Metadata.Configs;

/// <summary>Sizes and durations as people write them: <c>512MiB</c>, <c>1.5 GB</c>, <c>7d</c>, <c>1h30m</c>.</summary>
public static partial class Quantities
{
    public const string SizeUnits = "B, KiB, MiB, GiB, TiB (powers of 1024), kB, MB, GB, TB (powers of 1000)";
    public const string TimeUnits = "ms, s, m, h, d, w";

    /// <summary>Null without a unit. A bare <c>M</c> is none: it means 1024² to Java and 1000² to Kubernetes.</summary>
    public static decimal? Bytes(string text) => Sum(text, unit => unit.ToUpperInvariant() switch
            {
                "B" => 1,
                "KIB" or "KI" => 1L << 10,
                "MIB" or "MI" => 1L << 20,
                "GIB" or "GI" => 1L << 30,
                "TIB" or "TI" => 1L << 40,
                "KB" => 1_000,
                "MB" => 1_000_000,
                "GB" => 1_000_000_000,
                "TB" => 1_000_000_000_000,
                _ => null,
            });

    /// <summary>Null without a unit. A capital <c>M</c> is none, because it may mean months.</summary>
    public static decimal? Milliseconds(string text) =>
        Sum(text, unit => (unit == "M" ? "" : unit.ToLowerInvariant()) switch
            {
                "ms" => 1,
                "s" or "sec" or "second" or "seconds" => 1_000,
                "m" or "min" or "minute" or "minutes" => 60_000,
                "h" or "hour" or "hours" => 3_600_000,
                "d" or "day" or "days" => 86_400_000,
                "w" or "week" or "weeks" => 604_800_000,
                _ => null,
            });

    /// <summary>The bare number that a key of Kafka's takes for a value with a unit. Any other value stays as it is.</summary>
    public static string InUnitOf(string key, string value) =>
        key.Split('.')[^1] switch
        {
            "ms" => Milliseconds(value),
            "bytes" => Bytes(value),
            _ => null,
        }
            is { } number
            ? number.ToString("0.#########", CultureInfo.InvariantCulture)
            : value;

    private static decimal? Sum(string text, Func<string, long?> factorOf)
    {
        if (Terms().Match(text) is not { Success: true } match)
        {
            return null;
        }

        decimal? sum = 0;
        foreach (var (number, unit) in match.Groups["number"].Captures.Zip(match.Groups["unit"].Captures))
        {
            sum += decimal.Parse(number.Value, CultureInfo.InvariantCulture) * factorOf(unit.Value);
        }

        return sum;
    }

    // The bounds keep the sum within a decimal.
    [GeneratedRegex(@"^\s*(?:(?<number>[0-9]{1,15}(?:\.[0-9]{1,9})?) ?(?<unit>[A-Za-z]+)\s*){1,5}$")]
    private static partial Regex Terms();
}
