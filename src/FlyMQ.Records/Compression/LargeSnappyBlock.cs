namespace FlyMQ.Records.Compression;

/// <summary>
/// Decompresses snappy blocks of many MiB into native memory. The library would take a buffer of that size from the shared pool, which keeps one for each thread. A few clients could fill the heap
/// that way. Used by one thread at a time.
/// </summary>
internal sealed class LargeSnappyBlock : IDisposable
{
    private const int Literal = 0, NearCopy = 1, Copy = 2;

    /// <summary>A literal's tag holds its length up to this value. Higher values say how many bytes of length follow.</summary>
    private const int MaxShortLiteral = 59;

    private NativeBytes? _memory;

    /// <param name="block">The block, with its length in front.</param>
    /// <param name="length">That length.</param>
    /// <returns>Valid until the next call.</returns>
    /// <exception cref="InvalidDataException">The bytes do not decompress.</exception>
    public ReadOnlySpan<byte> Decompress(ReadOnlySpan<byte> block, int length)
    {
        Dispose();
        _memory = new NativeBytes(length);
        var bytes = _memory.GetSpan();
        return TryDecompress(block, bytes) ? bytes : throw new InvalidDataException("not a snappy block");
    }

    public void Dispose()
    {
        ((IDisposable?)_memory)?.Dispose();
        _memory = null;
    }

    /// <returns>False unless the block's elements fill the destination exactly.</returns>
    internal static bool TryDecompress(ReadOnlySpan<byte> block, Span<byte> destination)
    {
        // The elements follow the length, a varint.
        var rest = block[(block.IndexOfAnyInRange((byte)0, (byte)0x7F) + 1)..];
        var written = 0;
        while (!rest.IsEmpty)
        {
            var (kind, high) = (rest[0] & 3, rest[0] >> 2);
            var numberBytes = kind switch { Literal => Math.Max(0, high - MaxShortLiteral), NearCopy => 1, Copy => 2, _ => 4 };
            if (rest.Length <= numberBytes)
            {
                return false;
            }

            var number = 0L;
            for (var i = numberBytes; i > 0; i--)
            {
                number = (number << 8) | rest[i];
            }

            rest = rest[(1 + numberBytes)..];
            var (length, distance) = kind switch
            {
                Literal => ((numberBytes == 0 ? high : number) + 1, 0L),
                NearCopy => ((high & 7) + 4, ((long)(high >> 3) << 8) | number),
                _ => (high + 1, number),
            };
            if (length > destination.Length - written || (kind == Literal ? length > rest.Length : distance == 0 || distance > written))
            {
                return false;
            }

            if (kind == Literal)
            {
                rest[..(int)length].CopyTo(destination[written..]);
                rest = rest[(int)length..];
            }
            else
            {
                Repeat(destination.Slice(written - (int)distance, (int)(distance + length)), (int)distance);
            }

            written += (int)length;
        }

        return written == destination.Length;
    }

    /// <summary>Fills the span with repetitions of its first bytes. A copy may be longer than its distance.</summary>
    private static void Repeat(Span<byte> bytes, int first)
    {
        for (var filled = first; filled < bytes.Length; filled *= 2)
        {
            bytes[..Math.Min(filled, bytes.Length - filled)].CopyTo(bytes[filled..]);
        }
    }
}
