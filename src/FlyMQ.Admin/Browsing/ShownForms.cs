using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace FlyMQ.Admin.Browsing;

/// <summary>The forms in which the console and the CLI show bytes. People copy from these into a search.</summary>
internal static class ShownForms
{
    private const string HexPrefix = "hex:",
        Base64Prefix = "base64:";

    private static readonly SearchValues<byte> Controls = SearchValues.Create([
        .. Enumerable
            .Range(0, 128)
            .Where(c => char.IsControl((char)c) && c is not (9 or 10 or 13))
            .Select(c => (byte)c),
    ]);

    public static bool IsBinary(ReadOnlySpan<byte> bytes) => bytes.ContainsAny(Controls) || !Utf8.IsValid(bytes);

    public static bool IsJson(ReadOnlySpan<byte> bytes) => bytes.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..];

    public static bool NamesEncoding(string text) =>
        text.StartsWith(HexPrefix, StringComparison.Ordinal) || text.StartsWith(Base64Prefix, StringComparison.Ordinal);

    /// <summary>Reads <c>002a</c>, <c>00 2a</c>, <c>hex:002a</c> and <c>base64:ACo=</c>. Null for any other text.</summary>
    public static byte[]? BytesOf(string text)
    {
        if (text.StartsWith(Base64Prefix, StringComparison.Ordinal))
        {
            var encoded = text[Base64Prefix.Length..];
            return encoded.Length > 0 && Base64.IsValid(encoded) ? Convert.FromBase64String(encoded) : null;
        }

        var groups = (NamesEncoding(text) ? text[HexPrefix.Length..] : text).Split(
            ' ',
            StringSplitOptions.RemoveEmptyEntries
        );
        return groups.Length > 0 && groups.All(group => group.Length % 2 == 0 && group.All(char.IsAsciiHexDigit))
            ? Convert.FromHexString(string.Concat(groups))
            : null;
    }

    /// <summary>Puts a space between the pairs of digits.</summary>
    public static string SpacedHex(string digits) =>
        string.Create(Math.Max(0, (digits.Length / 2 * 3) - 1), digits, static (spaced, all) =>
        {
            for (var i = 0; i < spaced.Length; i++)
            {
                spaced[i] = i % 3 == 2 ? ' ' : all[i - (i / 3)];
            }
        });

    /// <summary>Reads the escapes of characters that cannot be seen: <c>\r</c>, <c>\x1b</c> and <c>\u200b</c>.</summary>
    public static string Unescaped(string text)
    {
        var plain = new StringBuilder();
        for (var rest = text.AsSpan(); !rest.IsEmpty; )
        {
            var (code, length) = rest switch
            {
                ['\\', 'r', ..] => ('\r', 2),
                ['\\', 'x', _, _, ..] when Invisible(rest[2..4]) is { } c => (c, 4),
                ['\\', 'u', _, _, _, _, ..] when Invisible(rest[2..6]) is { } c => (c, 6),
                _ => (rest[0], 1),
            };
            plain.Append(code);
            rest = rest[length..];
        }

        return plain.ToString();

        static char? Invisible(ReadOnlySpan<char> digits) =>
            ushort.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code)
            && char.GetUnicodeCategory((char)code)
                is UnicodeCategory.Control
                    or UnicodeCategory.Format
                    or UnicodeCategory.PrivateUse
                    or UnicodeCategory.OtherNotAssigned
                    or UnicodeCategory.LineSeparator
                    or UnicodeCategory.ParagraphSeparator
                ? (char)code
                : null;
    }

    /// <summary>
    /// A piece of JSON without the white space between its tokens. Punctuation becomes lone surrogates, which no text
    /// has. So it is not found within a string.
    /// </summary>
    /// <param name="isInString">The piece begins within a string.</param>
    public static string JsonTokens(string json, bool isInString = false) =>
        Rewritten(json, isInString, static (text, c) => text.Append("{}[],:".Contains(c) ? (char)(0xD800 + c) : c));

    /// <summary>JSON on one line, with a space after each colon and comma.</summary>
    public static string SpacedJson(string json) =>
        Rewritten(json, isInString: false, static (text, c) => text.Append(c).Append(' ', c is ':' or ',' ? 1 : 0));

    /// <param name="append">Gets the characters outside of strings that are no white space.</param>
    private static string Rewritten(string json, bool isInString, Action<StringBuilder, char> append)
    {
        var (text, isEscaped) = (new StringBuilder(json.Length), false);
        foreach (var c in json)
        {
            if (isInString)
            {
                text.Append(c);
            }
            else if (c > ' ')
            {
                append(text, c);
            }

            isInString ^= c == '"' && !isEscaped;
            isEscaped = isInString && c == '\\' && !isEscaped;
        }

        return text.ToString();
    }
}
