using System.Net.Http.Headers;

namespace FlyMQ.Tiering.Http;

/// <summary>Checks that an answer has the bytes that were asked for. A proxy may ignore or shorten a range (RFC 9110).</summary>
public static class ByteRanges
{
    /// <param name="contentRange">The header; null if the answer is the whole object.</param>
    /// <returns>The bytes to take from the beginning of the answer. Fewer than wanted only at the object's end.</returns>
    /// <exception cref="InvalidDataException">The answer has other bytes.</exception>
    public static int CountOf(string? contentRange, long contentLength, long position, int wanted)
    {
        // At an object's very end, Azurite answers with an empty range instead of 416.
        if (contentLength == 0 && contentRange == $"bytes {position}-{position - 1}/{position}")
        {
            return 0;
        }

        var (from, length) =
            contentRange is null ? (0, contentLength)
            : ContentRangeHeaderValue.TryParse(contentRange, out var range) ? (range.From ?? -1, range.Length ?? -1)
            : (-1L, -1L);
        return from == position && length >= position
            ? (int)Math.Min(wanted, length - position)
            : throw new InvalidDataException($"The answer does not have the bytes from {position} on.");
    }
}
