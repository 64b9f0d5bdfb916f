using System.Globalization;
using System.Numerics;

namespace FlyMQ.Admin.Contracts;

/// <summary>
/// Shows keys and values that are no text, and reads them again. Integers are signed and big-endian, as Kafka's
/// serializers write them.
/// </summary>
public static class RecordViews
{
    public const string Text = "text",
        Hex = "hex",
        Integer = "int",
        Uuid = "uuid";

    /// <summary>The ways to show bytes. The first is the default.</summary>
    public static string[] Names { get; } = [Text, Integer, Uuid, Hex];

    /// <summary>The ways to read a text. An integer needs its size.</summary>
    public static string[] Encodings { get; } = ["int8", "int16", "int32", "int64", Uuid, Hex, RecordBytes.Base64];

    /// <summary>Bytes whose length does not fit the view are shown as hex.</summary>
    /// <param name="view">One of <see cref="Names"/>, but not <see cref="Text"/>.</param>
    /// <returns>The text, and the one of <see cref="Encodings"/> that reads it again.</returns>
    public static (string Text, string Encoding) Show(ReadOnlySpan<byte> bytes, string view) =>
        (view, bytes.Length) switch
        {
            (Integer, 1 or 2 or 4 or 8) => (
                new BigInteger(bytes, isBigEndian: true).ToString(CultureInfo.InvariantCulture),
                Encodings[BitOperations.Log2((uint)bytes.Length)]
            ),
            (Uuid, 16) => (new Guid(bytes, bigEndian: true).ToString(), Uuid),
            _ => (Convert.ToHexStringLower(bytes), Hex),
        };

    /// <param name="encoding">One of <see cref="Encodings"/>, or one that <see cref="RecordBytes"/> knows.</param>
    /// <exception cref="FormatException">The encoding is unknown, or the text is not in it.</exception>
    public static byte[]? Read(string? text, string? encoding)
    {
        if (encoding is not (null or "utf8") && !Encodings.Contains(encoding))
        {
            throw new FormatException(
                $"The encoding {encoding} is unknown. There are: utf8, {string.Join(", ", Encodings)}"
            );
        }

        try
        {
            return (text, encoding) switch
            {
                (null, _) => null,
                (_, null or "utf8" or RecordBytes.Base64) => RecordBytes.FromText(text, encoding),
                (_, Hex) => Convert.FromHexString(text.Trim()),
                (['h', 'e', 'x', ':', .. var digits], _) => Convert.FromHexString(digits),
                (_, Uuid) => Guid.Parse(text).ToByteArray(bigEndian: true),
                _ => IntegerOf(long.Parse(text, CultureInfo.InvariantCulture), 1 << Array.IndexOf(Encodings, encoding)),
            };
        }
        catch (Exception error) when (error is FormatException or OverflowException)
        {
            throw new FormatException($"{(text!.Length > 40 ? $"{text[..40]}…" : text)} is no {encoding}.", error);
        }
    }

    private static byte[] IntegerOf(long number, int size)
    {
        var bytes = new byte[sizeof(long)];
        System.Buffers.Binary.BinaryPrimitives.WriteInt64BigEndian(bytes, number);
        return number >> ((8 * size) - 1) is 0 or -1 ? bytes[^size..] : throw new OverflowException();
    }
}
