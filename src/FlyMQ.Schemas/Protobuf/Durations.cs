using System.Globalization;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Google's <c>Duration</c> in JSON: seconds with up to nine decimals, and an <c>s</c>.</summary>
internal static class Durations
{
    /// <summary>Ten thousand years.</summary>
    private const long MaxSeconds = 315_576_000_000;

    private const decimal NanosOfSecond = Instants.NanosOfSecond;

    /// <summary>Null if the numbers are out of range, or have different signs.</summary>
    public static string? Print(long seconds, int nanos) =>
        seconds is >= -MaxSeconds and <= MaxSeconds
        && nanos is > -Instants.NanosOfSecond and < Instants.NanosOfSecond
        && Math.Sign(seconds) * Math.Sign(nanos) >= 0
            ? (seconds + (nanos / NanosOfSecond)).ToString("0.#########s", CultureInfo.InvariantCulture)
            : null;

    /// <summary>Null if it is no duration.</summary>
    public static (long Seconds, int Nanos)? Parse(string? text) =>
        text is [.. var digits, 's']
        && decimal.TryParse(
            digits,
            NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint,
            CultureInfo.InvariantCulture,
            out var seconds
        )
        && seconds.Scale <= 9
        && Math.Abs(seconds) < MaxSeconds + 1
            ? ((long)seconds, (int)(seconds % 1 * NanosOfSecond))
            : null;
}
