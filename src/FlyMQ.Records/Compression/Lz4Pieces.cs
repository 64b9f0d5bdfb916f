using System.Buffers.Binary;
using System.IO.Hashing;
using K4os.Compression.LZ4;

namespace FlyMQ.Records.Compression;

/// <summary>
/// The LZ4 frame format (1.6), one block at a time. Written here rather than taken from a stream class because old Kafka clients need a header checksum ignored.
/// Content and block checksums are verified. Consumers would never get past a batch that their client cannot read, so these are refused: blocks that refer to each other, dictionaries and
/// empty blocks (Java), a wrong content size and bytes after the frame (librdkafka).
/// </summary>
internal sealed class Lz4Pieces(long maxBytes, Lz4HeaderChecksum headerChecksum) : PieceReader(maxBytes)
{
    private const int UncompressedBlock = unchecked((int)0x8000_0000);

    /// <summary>The most that one compressed byte can add to the length of a match.</summary>
    private const int MaxPerByte = 255;

    // Version 1, independent blocks, no dictionary. The other flags are free.
    private const byte FixedFlags = 0b1110_0011, RequiredFlags = 0b0110_0000, ReservedSizeBits = 0b1000_1111;

    private byte[] _block = [];
    private Frame _frame;
    private XxHash32? _contentChecksum;
    private int _position;
    private bool _ended;

    public override void Dispose() => Return(ref _block);

    protected override ReadOnlySpan<byte> Read(ReadOnlySpan<byte> source)
    {
        if (_position == 0)
        {
            ReadHeader(source);
        }

        if (_ended)
        {
            return [];
        }

        if (ReadInt(source) is not 0 and var blockSize)
        {
            var piece = ReadBlock(source, blockSize);
            _contentChecksum?.Append(piece);
            return piece;
        }

        _ended = true;
        var isWhole = (_contentChecksum is null || (uint)ReadInt(source) == _contentChecksum.GetCurrentHashAsUInt32()) && (_frame.ContentSize == 0 || _frame.ContentSize == ReadBytes);
        return isWhole && _position == source.Length ? [] : throw Corrupt();
    }

    private ReadOnlySpan<byte> ReadBlock(ReadOnlySpan<byte> source, int blockSize)
    {
        var isCompressed = (blockSize & UncompressedBlock) == 0;
        blockSize &= int.MaxValue;
        if (blockSize > _frame.BlockMaxSize || blockSize > source.Length - _position)
        {
            throw Corrupt();
        }

        var block = source.Slice(_position, blockSize);
        _position += blockSize;
        if (_frame.HasBlockChecksums && (uint)ReadInt(source) != XxHash32.HashToUInt32(block))
        {
            throw Corrupt();
        }

        // A frame of a hundred bytes may announce blocks of 4 MiB. The decoder wants room behind the last match, so the target is a little larger than the block can become.
        var targetSize = (int)Math.Min(_frame.BlockMaxSize, isCompressed ? (blockSize + 1L) * MaxPerByte : blockSize);
        if (_block.Length < targetSize)
        {
            Return(ref _block);
            _block = Rent(targetSize);
        }

        var target = _block.AsSpan(0, targetSize);
        var written = blockSize;
        if (isCompressed)
        {
            written = HasOffsetZero(block) ? -1 : LZ4Codec.Decode(block, target);
        }
        else
        {
            block.CopyTo(target);
        }

        return written <= 0 ? throw Corrupt() : target[..written];
    }

    /// <summary>
    /// Steps over the sequences of a block. A match at offset 0 is invalid, but the decoder takes it and leaves there what its buffer held before: records of other clients. It finds all other
    /// faults.
    /// </summary>
    private static bool HasOffsetZero(ReadOnlySpan<byte> block)
    {
        for (var at = 0; at < block.Length;)
        {
            var token = block[at++];
            var literals = ReadLength(block, ref at, token >> 4);
            at += literals;
            // The last sequence has no match.
            if (at > block.Length - sizeof(ushort))
            {
                break;
            }

            if (BinaryPrimitives.ReadUInt16LittleEndian(block[at..]) == 0)
            {
                return true;
            }

            at += sizeof(ushort);
            ReadLength(block, ref at, token & 0xF);
        }

        return false;

        // A block has 4 MiB at most, so no length overflows.
        static int ReadLength(ReadOnlySpan<byte> block, ref int at, int length)
        {
            for (var goesOn = length == 0xF; goesOn && at < block.Length; goesOn = block[at++] == byte.MaxValue)
            {
                length += block[at];
            }

            return length;
        }
    }

    private void ReadHeader(ReadOnlySpan<byte> source)
    {
        if (source.Length < 7 || BinaryPrimitives.ReadUInt32LittleEndian(source) != Lz4Writer.Magic)
        {
            throw Corrupt();
        }

        var flags = source[4];
        var blockSizeCode = (source[5] >> 4) & 0x7;
        var descriptorSize = (flags & 0x08) != 0 ? 2 + sizeof(long) : 2;
        if ((flags & FixedFlags) != RequiredFlags || (source[5] & ReservedSizeBits) != 0 || blockSizeCode < 4 || source.Length < 4 + descriptorSize + 1)
        {
            throw Corrupt();
        }

        var checksum = source[4 + descriptorSize];
        if (headerChecksum == Lz4HeaderChecksum.Verified && checksum != Lz4Writer.HeaderChecksum(source.Slice(4, descriptorSize)))
        {
            throw Corrupt();
        }

        _frame = new Frame(
            HasBlockChecksums: (flags & 0x10) != 0, BlockMaxSize: 1 << (8 + (2 * blockSizeCode)), ContentSize: descriptorSize > 2 ? BinaryPrimitives.ReadInt64LittleEndian(source[6..]) : 0);
        _contentChecksum = (flags & 0x04) != 0 ? new XxHash32() : null;
        _position = 4 + descriptorSize + 1;
    }

    private int ReadInt(ReadOnlySpan<byte> source)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(source[_position..], out var value))
        {
            throw Corrupt();
        }

        _position += sizeof(int);
        return value;
    }

    private static InvalidDataException Corrupt() => new("not a whole lz4 frame");

    // A content size of 0 is one that the frame does not tell.
    private readonly record struct Frame(bool HasBlockChecksums, int BlockMaxSize, long ContentSize);
}
