using System.Text;
using System.Text.Unicode;
using FlyMQ.Records;

namespace FlyMQ.Admin.Contracts;

/// <summary>Converts between bytes and the text and encoding that stand for them in JSON.</summary>
public static class RecordBytes
{
    public const string Base64 = "base64";

    /// <summary>The encoding is null for UTF-8.</summary>
    public static (string Text, string? Encoding) ToText(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) ? (Encoding.UTF8.GetString(bytes), null) : (Convert.ToBase64String(bytes), Base64);

    /// <exception cref="FormatException">The encoding is unknown, or the text is not in it.</exception>
    public static byte[]? FromText(string? text, string? encoding) =>
        (text, encoding) switch
        {
            (_, not (null or "utf8" or Base64)) => throw new FormatException(
                $"The encoding {encoding} is unknown. Write utf8 or {Base64}."
            ),
            (null, _) => null,
            (_, Base64) => Convert.FromBase64String(text),
            _ => Encoding.UTF8.GetBytes(text),
        };

    /// <summary>Null stays null. C# would make empty memory of it.</summary>
    public static ReadOnlyMemory<byte>? MemoryOf(byte[]? bytes) =>
        bytes is null ? (ReadOnlyMemory<byte>?)null : bytes.AsMemory();

    /// <inheritdoc cref="FromText"/>
    public static RecordHeader HeaderOf(HeaderInfo header) =>
        new("", MemoryOf(FromText(header.Value, header.ValueEncoding)))
        {
            RawKey = FromText(header.Key, header.KeyEncoding),
        };
}
