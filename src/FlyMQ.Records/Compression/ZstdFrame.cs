using System.Buffers.Binary;

namespace FlyMQ.Records.Compression;

/// <summary>
/// What the headers of a zstd frame and of its blocks say (RFC 8878). The library's stream takes a false content size and empty compressed blocks. Consumers with librdkafka would never get past
/// either.
/// </summary>
/// <param name="Length">The frame's own bytes.</param>
/// <param name="ContentSize">The bytes that it claims to become; null if it does not tell.</param>
/// <param name="TableBytes">The work for its tiny blocks, in the decompressed bytes that take as long.</param>
internal readonly record struct ZstdFrame(int Length, ulong? ContentSize, long TableBytes)
{
    /// <summary>The most decompressed bytes that the frame may refer back to. The decompressor keeps them in memory.</summary>
    public ulong WindowBytes { get; init; }

    /// <summary>A block of 16 bytes can ask for three new tables. Building them takes as long as decompressing so many bytes, and so does beginning a frame.</summary>
    public const int WorkOfTables = 16 << 10;

    /// <summary>A larger block pays for its tables with its own bytes.</summary>
    private const int TinyBlock = 256;

    private const uint Magic = 0xFD2F_B528, SkippableMagic = 0x184D_2A50;
    private const int RepeatedByteBlock = 1, CompressedBlock = 2, BlockHeaderSize = 3, MinCompressedBlock = 2;

    /// <summary>Reads the frame that the bytes begin with.</summary>
    /// <param name="source">The rest of a batch.</param>
    /// <param name="isFirst">True for the batch's first frame, whose header every consumer has in one piece.</param>
    /// <exception cref="InvalidDataException">There is no whole one.</exception>
    public static ZstdFrame Read(ReadOnlySpan<byte> source, bool isFirst)
    {
        var rest = source;
        var magic = Take(ref rest, sizeof(uint));
        if (IsSkippable(magic))
        {
            var skipped = Take(ref rest, sizeof(uint));
            Skip(ref rest, skipped);
            return new ZstdFrame(source.Length - rest.Length, ContentSize: null, TableBytes: 0);
        }

        var flags = magic == Magic ? (int)Take(ref rest, 1) : throw Corrupt();
        var (hasWindow, hasChecksum) = ((flags & 0x20) == 0, (flags & 0x04) != 0);
        var dictionaryIdSize = (1 << (flags & 3)) >> 1;
        var windowBytes = hasWindow ? WindowOf((int)Take(ref rest, 1)) : ulong.MaxValue;
        Skip(ref rest, (ulong)dictionaryIdSize);
        var sizeOfSize = 1 << (flags >> 6);
        ulong? contentSize = sizeOfSize == 1 && hasWindow ? null : Take(ref rest, sizeOfSize) + (sizeOfSize == 2 ? 256u : 0);
        if (!isFirst && HidesAnotherFrame(source, headerBytes: source.Length - rest.Length))
        {
            throw Corrupt();
        }

        var tinyBlocks = 0L;
        for (var isLast = false; !isLast;)
        {
            var header = Take(ref rest, BlockHeaderSize);
            (isLast, var type, var size) = ((header & 1) != 0, (int)(header >> 1) & 3, header >> 3);
            tinyBlocks += type == CompressedBlock && size < TinyBlock ? 1 : 0;
            Skip(ref rest, type switch { RepeatedByteBlock => 1, CompressedBlock when size < MinCompressedBlock => throw Corrupt(), _ => size });
        }

        Skip(ref rest, hasChecksum ? sizeof(uint) : 0u);
        return new ZstdFrame(source.Length - rest.Length, contentSize, TableBytes: Math.Max(0, tinyBlocks - 1) * WorkOfTables)
        {
            WindowBytes = Math.Min(windowBytes, contentSize ?? ulong.MaxValue),
        };
    }

    private static bool IsSkippable(ulong magic) => (magic & ~0xFu) == SkippableMagic;

    /// <summary>
    /// True if a magic number begins within the header. When libzstd gets a header in two pieces, it looks for a frame at the start of the second. The Java consumer would then read other records
    /// than the broker has checked.
    /// </summary>
    private static bool HidesAnotherFrame(ReadOnlySpan<byte> frame, int headerBytes)
    {
        for (var at = 1; at < headerBytes && BinaryPrimitives.TryReadUInt32LittleEndian(frame[at..], out var magic); at++)
        {
            // The numbers of older formats differ in their first byte.
            if (IsSkippable(magic) || magic >> 8 == Magic >> 8)
            {
                return true;
            }
        }

        return false;
    }

    // Five bits are an exponent, and three bits add eighths.
    private static ulong WindowOf(int descriptor) => (8ul + (uint)(descriptor & 7)) << (7 + (descriptor >> 3));

    private static ulong Take(ref ReadOnlySpan<byte> rest, int bytes)
    {
        var before = rest;
        Skip(ref rest, (ulong)bytes);
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        number.Clear();
        before[..bytes].CopyTo(number);
        return BinaryPrimitives.ReadUInt64LittleEndian(number);
    }

    private static void Skip(ref ReadOnlySpan<byte> rest, ulong bytes) => rest = bytes <= (ulong)rest.Length ? rest[(int)bytes..] : throw Corrupt();

    private static InvalidDataException Corrupt() => new("not a whole zstd frame");
}
