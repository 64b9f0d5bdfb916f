using System.Globalization;

namespace FlyMQ.Schemas.Values;

/// <summary>Times as RFC 3339 writes them, to the nanosecond.</summary>
public static class Instants
{
    public const int NanosOfSecond = 1_000_000_000;

    private const int CharsToSeconds = 19;
    private const string ToSeconds = "yyyy-MM-dd'T'HH:mm:ss";

    /// <param name="nanos">Since 1970.</param>
    /// <param name="isLocal">The time has no zone.</param>
    /// <returns>Null outside the years 1 to 9999.</returns>
    public static string? Print(Int128 nanos, bool isLocal)
    {
        var fraction = (int)(((nanos % NanosOfSecond) + NanosOfSecond) % NanosOfSecond);
        var seconds = (nanos - fraction) / NanosOfSecond;
        if (
            seconds < DateTimeOffset.MinValue.ToUnixTimeSeconds()
            || seconds > DateTimeOffset.MaxValue.ToUnixTimeSeconds()
        )
        {
            return null;
        }

        var whole = DateTimeOffset.FromUnixTimeSeconds((long)seconds).ToString(ToSeconds, CultureInfo.InvariantCulture);
        var digits =
            fraction == 0 ? ""
            : fraction % 1_000_000 == 0 ? $".{fraction / 1_000_000:D3}"
            : fraction % 1000 == 0 ? $".{fraction / 1000:D6}"
            : $".{fraction:D9}";
        return $"{whole}{digits}{(isLocal ? "" : "Z")}";
    }

    /// <returns>The nanoseconds since 1970. Null if it is no time, or if it has a zone and is local, or the reverse.</returns>
    public static Int128? Parse(string? text, bool isLocal)
    {
        if (text is not { Length: >= CharsToSeconds })
        {
            return null;
        }

        var rest = text[CharsToSeconds..];
        var fraction = rest.StartsWith('.') ? string.Concat(rest.Skip(1).TakeWhile(char.IsAsciiDigit)) : "";
        var zone = fraction.Length == 0 ? rest : rest[(1 + fraction.Length)..];
        return
            fraction.Length <= 9
            && zone.Length == 0 == isLocal
            && DateTimeOffset.TryParseExact(
                text[..CharsToSeconds] + zone,
                $"{ToSeconds}K",
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out var time
            )
            ? ((Int128)time.ToUnixTimeSeconds() * NanosOfSecond)
                + int.Parse(fraction.PadRight(9, '0'), CultureInfo.InvariantCulture)
            : null;
    }
}
