using System.Security.Cryptography;
using System.Text;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// Texts that clients choose, cut to a length that a page of metrics bears. The end of a text that is cut is a hash of the whole, so that two texts never become one, also
/// after a restart.
/// </summary>
public static class LabelText
{
    /// <summary>Kafka's longest metric names have about eighty characters.</summary>
    public const int MaxChars = 128;

    // A character of UTF-8 takes up to four bytes. Bytes beyond that are not even decoded.
    private const int MaxBytes = 4 * MaxChars;

    private const int HashBytes = 16;

    /// <param name="text">The text, of any length.</param>
    /// <param name="maxChars">Only texts that were cut have this length, so none of them can be mistaken for a text that was not.</param>
    public static string Bounded(string text, int maxChars = MaxChars) => text.Length < maxChars ? text : Cut(text, Encoding.UTF8.GetBytes(text), maxChars);

    public static string Bounded(ReadOnlySpan<byte> utf8)
    {
        var beginning = Encoding.UTF8.GetString(utf8.Length <= MaxBytes ? utf8 : utf8[..MaxBytes]);
        return beginning.Length < MaxChars ? beginning : Cut(beginning, utf8, MaxChars);
    }

    private static string Cut(string beginning, ReadOnlySpan<byte> whole, int maxChars)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(whole, hash);
        var end = "~" + Convert.ToHexStringLower(hash[..HashBytes]);
        var kept = beginning.AsSpan(0, maxChars - end.Length);
        // Half a character is none.
        return char.IsHighSurrogate(kept[^1]) ? $"{kept[..^1]}~{end}" : $"{kept}{end}";
    }
}
