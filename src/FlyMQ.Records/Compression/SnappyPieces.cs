using System.Buffers.Binary;
using Snappier;

namespace FlyMQ.Records.Compression;

/// <summary>
/// Snappy has no container of its own. The Java client writes the one of xerial's library: a 16-byte header, then blocks of 32 KiB, each headed by its length.
/// librdkafka and others send one raw block, which has to be opened whole.
/// </summary>
internal sealed class SnappyPieces(long maxBytes) : PieceReader(maxBytes)
{
    // Three bytes copy 64 at most. A block that claims to become more lies, and gets no memory.
    private const int MaxPerByte = 22;

    /// <summary>The bytes that an element takes in the block, by its tag; 0 for a long literal.</summary>
    private static readonly byte[] ElementSizes = [.. Enumerable.Range(0, 256).Select(ElementSize)];

    /// <summary>
    /// The most that one block may become, however large a batch the topic takes. A block may refer to any byte before it, so that all of it is in memory. Clients bound a batch before they
    /// compress it, and no request has more than 100 MB by default.
    /// </summary>
    private const int MaxBlockBytes = 128 << 20;

    /// <summary>A larger block takes no memory from the shared pool.</summary>
    private const int MaxPooledBytes = 1 << 20;

    private byte[] _piece = [];
    private LargeSnappyBlock? _large;
    private int _position;

    public override void Dispose()
    {
        Return(ref _piece);
        _large?.Dispose();
    }

    protected override ReadOnlySpan<byte> Read(ReadOnlySpan<byte> source)
    {
        if (_position == 0 && !SnappyWriter.HasHeader(source))
        {
            _position = source.Length;
            return Decompress(source);
        }

        // Only the first header is skipped. Java also skips one between blocks, but consumers with librdkafka would never get past it.
        _position = Math.Max(_position, SnappyWriter.HeaderSize);
        while (_position < source.Length)
        {
            var rest = source[_position..];
            if (!BinaryPrimitives.TryReadInt32BigEndian(rest, out var length) || length < 0 || length > rest.Length - sizeof(int))
            {
                throw new InvalidDataException("a snappy block that is cut");
            }

            _position += sizeof(int) + length;
            var piece = Decompress(rest.Slice(sizeof(int), length));
            if (!piece.IsEmpty)
            {
                return piece;
            }
        }

        return [];
    }

    private ReadOnlySpan<byte> Decompress(ReadOnlySpan<byte> block)
    {
        var length = block.IsEmpty ? -1 : Snappy.GetUncompressedLength(block);
        if (length < 0 || length > (long)block.Length * MaxPerByte)
        {
            throw new InvalidDataException("not a snappy block");
        }

        if (length > MaxBlockBytes)
        {
            throw new BufferLimitException(MaxBlockBytes);
        }

        EnsureRoomFor(length);
        EnsureMemoryFor(length);
        if (length > MaxPooledBytes)
        {
            return (_large ??= new LargeSnappyBlock()).Decompress(block, length);
        }

        if (_piece.Length < length)
        {
            Return(ref _piece);
            _piece = Rent(length);
        }

        return Snappy.TryDecompress(block, _piece, out var written) && written == length && EndsWithAnElement(block)
            ? _piece.AsSpan(0, written)
            : throw new InvalidDataException("not a snappy block");
    }

    /// <summary>
    /// Steps over the elements of a block that decompresses. Our decompressor stops once it has all the bytes it was promised. That of the Java client refuses
    /// a block that goes on with part of an element, and its consumers would never get past the batch.
    /// </summary>
    private static bool EndsWithAnElement(ReadOnlySpan<byte> block)
    {
        var position = 0L;
        // The promised length, a varint.
        while ((block[(int)position++] & 0x80) != 0)
        {
        }

        while (position < block.Length)
        {
            var size = ElementSizes[block[(int)position]];
            position += size > 0 ? size : LongLiteralSize(block[(int)position..]);
        }

        return position == block.Length;
    }

    private static byte ElementSize(int tag) => (tag & 3) switch
    {
        0 => (byte)(tag >> 2 < 60 ? (tag >> 2) + 2 : 0),
        1 => 2,
        2 => 3,
        _ => 5,
    };

    /// <summary>A literal of more than 60 bytes: the tag says in how many bytes its length follows.</summary>
    private static long LongLiteralSize(ReadOnlySpan<byte> element)
    {
        var lengthBytes = (element[0] >> 2) - 59;
        if (element.Length <= lengthBytes)
        {
            return 1 + lengthBytes;
        }

        Span<byte> length = stackalloc byte[sizeof(uint)];
        length.Clear();
        element.Slice(1, lengthBytes).CopyTo(length);
        return 2L + lengthBytes + BinaryPrimitives.ReadUInt32LittleEndian(length);
    }
}
