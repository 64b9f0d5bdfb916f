using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace FlyMQ.Records;

/// <summary>The header whose value holds a record back from share groups until a time.</summary>
public static class DeliverAt
{
    /// <summary>Stands for a value that is none of the <see cref="Forms"/>.</summary>
    public const long Unreadable = -1;

    /// <summary>A value with more bytes is unreadable.</summary>
    public const int LongestText = 64;

    public const string Forms =
        "milliseconds or seconds since 1970 for a time after 2001, or an ISO 8601 time with a zone, such as 2030-01-31T08:00:00Z";

    /// <summary>September 2001 in seconds. A lower number is more likely a duration than a time.</summary>
    private const long LeastSeconds = 1_000_000_000;

    /// <summary>The year 2286. A number between this and <see cref="LeastMs"/> is more likely the digits of a date.</summary>
    private const long MostSeconds = 9_999_999_999;

    private const long LeastMs = 1000 * LeastSeconds;

    /// <summary>The end of the year 9999. A higher number counts microseconds or less.</summary>
    private const long MostMs = 253_402_300_799_999;

    public static ReadOnlySpan<byte> Name => "flymq-deliver-at"u8;

    /// <summary>The time in a record's last such header, as <see cref="Parse"/> gives it. 0 without any.</summary>
    public static long Of(in Record record)
    {
        var atMs = 0L;
        foreach (var header in record.Headers)
        {
            if (header.Key.SequenceEqual(Name))
            {
                atMs = Parse(header.Value);
            }
        }

        return atMs;
    }

    /// <returns>Milliseconds since 1970, or <see cref="Unreadable"/>. The value 0 means at once.</returns>
    public static long Parse(ReadOnlySpan<byte> value)
    {
        if (value.Length > LongestText)
        {
            return Unreadable;
        }

        value = value[Ascii.Trim(value)];
        if (!Utf8Parser.TryParse(value, out long number, out var read) || read < value.Length)
        {
            return ParseIso(value);
        }

        return number switch
        {
            0 or (>= LeastMs and <= MostMs) => number,
            >= LeastSeconds and <= MostSeconds => number * 1000,
            _ => Unreadable,
        };
    }

    private static long ParseIso(ReadOnlySpan<byte> value)
    {
        // The parser would also take dates such as 01/02/2030, and would give a time without a zone that of the broker.
        var isIso = value is [_, _, _, _, (byte)'-', _, _, (byte)'-', _, _, (byte)'T' or (byte)' ', _, _, _, _, _, ..];
        if (!isIso || !value[11..].ContainsAny("Z+-"u8))
        {
            return Unreadable;
        }

        Span<char> text = stackalloc char[LongestText];
        text = text[..Encoding.Latin1.GetChars(value, text)];
        return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            // Rounded up, so that no record comes early.
            ? Math.Max(0, time.ToUnixTimeMilliseconds() + Math.Sign(time.UtcTicks % TimeSpan.TicksPerMillisecond))
            : Unreadable;
    }
}
