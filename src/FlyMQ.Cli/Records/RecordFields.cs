using System.Globalization;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Records;

/// <summary>Reads the numbers of a record in JSON or CSV. Each method throws a <see cref="FormatException"/>.</summary>
internal static class RecordFields
{
    public static int? PartitionOf(string? text) =>
        text is null ? null
        : WholeNumberOf(text) is >= 0 and <= int.MaxValue and var partition ? (int)partition
        : throw new FormatException($"The partition {text} is no whole number of 0 or more.");

    /// <summary>A bare number is a time only if it can mean nothing else. Retention deletes a record of 1970 at once.</summary>
    public static long? TimestampOf(string? text)
    {
        const string Advice =
            "Write a time like 2026-01-01T00:00:00Z, or all 13 digits of the milliseconds since 1970.";
        if (text is null)
        {
            return null;
        }

        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _))
        {
            return WrittenTime.Read(text)?.ToUnixTimeMilliseconds()
                ?? throw new FormatException($"The timestamp {text} is no time, or has two readings. {Advice}");
        }

        // A spreadsheet shortens milliseconds to 1.76723E+12.
        var number = text.AsSpan().ContainsAny('e', 'E') ? null : WholeNumberOf(text);
        return number switch
        {
            -1 or (>= 1_000_000_000_000 and < 10_000_000_000_000) => number,
            { } digits when WrittenTime.OfDigits(digits) is { } date => date.ToUnixTimeMilliseconds(),
            { } seconds when WrittenTime.LooksLikeSeconds(seconds) => throw new FormatException(
                $"The timestamp {text} looks like seconds. {Advice}"
            ),
            _ => throw new FormatException($"The timestamp {text} is a number that may mean several times. {Advice}"),
        };
    }

    // Some programs write 12 as 12.0.
    private static long? WholeNumberOf(string text) =>
        decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        && decimal.IsInteger(number)
        && number is >= long.MinValue and <= long.MaxValue
            ? (long)number
            : null;
}
