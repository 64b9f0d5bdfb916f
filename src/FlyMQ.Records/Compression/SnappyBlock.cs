using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace FlyMQ.Records.Compression;

/// <summary>Decompresses one block of snappy. The library accepts blocks that consumers refuse, and keeps a buffer of the block's size for each thread (docs/decisions/0012).</summary>
internal static class SnappyBlock
{
    private const int Literal = 0, NearCopy = 1, Copy = 2;

    /// <summary>A literal's tag holds its length up to this value. Higher values say how many bytes of length follow.</summary>
    private const int MaxShortLiteral = 59;

    /// <summary>Most elements are no longer than this, and are copied in one step. Later elements overwrite the surplus.</summary>
    private const int StepBytes = 16;

    /// <param name="block">The block, with its length in front.</param>
    /// <param name="destination">Has that length.</param>
    /// <returns>False unless the block's elements fill the destination exactly.</returns>
    public static bool TryDecompress(ReadOnlySpan<byte> block, Span<byte> destination)
    {
        // The elements follow the length, a varint.
        var rest = block[(block.IndexOfAnyInRange((byte)0, (byte)0x7F) + 1)..];
        var written = 0;
        while (!rest.IsEmpty)
        {
            var (kind, high) = (rest[0] & 3, rest[0] >> 2);
            long length;
            if (kind == Literal)
            {
                length = 1 + (high <= MaxShortLiteral ? high + TakeNumber(ref rest, 0) : TakeNumber(ref rest, high - MaxShortLiteral));
                if (length > destination.Length - written || length > rest.Length)
                {
                    return false;
                }

                CopyFirst((int)length, rest, destination[written..]);
                rest = rest[(int)length..];
            }
            else
            {
                length = kind == NearCopy ? (high & 7) + 4 : high + 1;
                var distance = kind switch { NearCopy => ((high >> 3) << 8) + TakeNumber(ref rest, 1), Copy => TakeNumber(ref rest, 2), _ => TakeNumber(ref rest, 4) };
                if (length > destination.Length - written || distance == 0 || distance > written)
                {
                    return false;
                }

                if (length <= distance)
                {
                    CopyFirst((int)length, destination[(written - (int)distance)..], destination[written..]);
                }
                else
                {
                    Repeat(destination.Slice(written - (int)distance, (int)(distance + length)), (int)distance);
                }
            }

            written += (int)length;
        }

        return written == destination.Length;
    }

    /// <summary>Steps over a tag, and reads the little-endian number behind it.</summary>
    /// <returns>More than any length or distance can be if the block ends within the number.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long TakeNumber(ref ReadOnlySpan<byte> rest, int bytes)
    {
        if (rest.Length <= bytes)
        {
            return uint.MaxValue;
        }

        var number = 0L;
        for (var i = bytes; i > 0; i--)
        {
            number = (number << 8) | rest[i];
        }

        rest = rest[(1 + bytes)..];
        return number;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void CopyFirst(int count, ReadOnlySpan<byte> from, Span<byte> to)
    {
        if (count <= StepBytes && from.Length >= StepBytes && to.Length >= StepBytes)
        {
            Vector128.Create(from).CopyTo(to);
        }
        else
        {
            from[..count].CopyTo(to);
        }
    }

    /// <summary>Fills the span with repetitions of its first bytes.</summary>
    private static void Repeat(Span<byte> bytes, int first)
    {
        if (first == 1)
        {
            bytes.Fill(bytes[0]);
            return;
        }

        for (var filled = first; filled < bytes.Length; filled *= 2)
        {
            CopyFirst(Math.Min(filled, bytes.Length - filled), bytes, bytes[filled..]);
        }
    }
}
