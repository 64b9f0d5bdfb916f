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

    /// <summary>
    /// The most that one block may become, however large a batch the topic takes. A block may refer to any byte before it, so that all of it is in memory. Clients bound a batch before they
    /// compress it, and no request has more than 100 MB by default.
    /// </summary>
    private const int MaxBlockBytes = 128 << 20;

    /// <summary>A larger block takes no memory from the shared pool.</summary>
    private const int MaxPooledBytes = 1 << 20;

    private byte[] _piece = [];
    private NativeBytes? _large;
    private int _position;

    public override void Dispose()
    {
        Return(ref _piece);
        FreeLarge();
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
        var piece = BufferOf(length);
        return SnappyBlock.TryDecompress(block, piece) ? piece : throw new InvalidDataException("not a snappy block");
    }

    private Span<byte> BufferOf(int length)
    {
        if (length > MaxPooledBytes)
        {
            FreeLarge();
            _large = new NativeBytes(length);
            return _large.GetSpan();
        }

        if (_piece.Length < length)
        {
            Return(ref _piece);
            _piece = Rent(length);
        }

        return _piece.AsSpan(0, length);
    }

    private void FreeLarge()
    {
        ((IDisposable?)_large)?.Dispose();
        _large = null;
    }
}
