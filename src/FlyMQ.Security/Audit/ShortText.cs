using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace FlyMQ.Security.Audit;

/// <summary>The beginning of a text that a client chose. A hash of the whole text follows it, so that a long name cannot pass for another one.</summary>
internal static class ShortText
{
    /// <summary>The most characters of a text in the trail. One of them can take six bytes there.</summary>
    public const int MaxCharacters = 512;

    private const int HashDigits = 2 * SHA256.HashSizeInBytes;

    [return: NotNullIfNotNull(nameof(text))]
    public static string? Of(string? text) => text is { Length: > MaxCharacters }
        ? string.Concat(text.AsSpan(0, EndOfPiece(text, 0, MaxCharacters - 1 - HashDigits)), "…", Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text))))
        : text;

    /// <summary>The end of a piece of at most <paramref name="characters"/>. It is never between the two halves of a surrogate pair.</summary>
    public static int EndOfPiece(string text, int start, int characters) =>
        text.Length - start <= characters ? text.Length : start + characters - (char.IsHighSurrogate(text[start + characters - 1]) ? 1 : 0);
}
