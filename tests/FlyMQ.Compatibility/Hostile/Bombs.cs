using System.Buffers.Binary;
using System.IO.Compression;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Hostile;

/// <summary>
/// Record batches of less than a megabyte that hold one correct record with a value of zeros, as large as the codec can make it. Written by hand: no library would compress
/// them as well, and none has to be trusted.
/// </summary>
internal static class Bombs
{
    private const int Gzip = 1, Snappy = 2, Lz4 = 3, Zstd = 4;
    private const int Block = 1 << 20;

    public static byte[] OfGzip() => Frames.CompressedBatch(Gzip, Zeros(700, head => [.. GzipMember(head), .. Repeat(GzipMember(new byte[Block]), 700)]));

    /// <param name="windowLog">The decompressor keeps 2 to this power bytes in memory.</param>
    /// <param name="paddingBytes">The size of a frame that decompressors skip. It makes the batch look no better compressed than ordinary data.</param>
    public static byte[] OfZstd(int mebibytes = 1000, int windowLog = 20, int paddingBytes = 0) => Frames.CompressedBatch(Zstd, Zeros(mebibytes, head =>
    {
        // No checksum, no content size. Blocks of 128 KiB: raw (0) or one byte repeated (1).
        const int blockBytes = 128 << 10;
        byte[] frame = [0x28, 0xB5, 0x2F, 0xFD, 0x00, (byte)((windowLog - 10) << 3), .. BlockHeader(head.Length, 0, isLast: false), .. head];
        byte[] repeated = [.. BlockHeader(blockBytes, 1, isLast: false), 0];
        byte[] padding = paddingBytes == 0 ? [] : [0x50, 0x2A, 0x4D, 0x18, .. LittleEndian((uint)paddingBytes), .. new byte[paddingBytes]];
        return [.. padding, .. frame, .. Repeat(repeated, (mebibytes * (Block / blockBytes)) - 1), .. BlockHeader(blockBytes, 1, isLast: true), 0];
    }));

    public static byte[] OfLz4() => Frames.CompressedBatch(Lz4, Zeros(200, head =>
    {
        const uint isUncompressed = 0x80000000;
        // Independent blocks of at most 4 MiB, no checksums; the last byte is the header's own.
        byte[] start = [0x04, 0x22, 0x4D, 0x18, 0x60, 0x70, 0x73];
        // One literal zero, a match of itself, and the five literals that must end a block.
        var match = Block - 1 - 5 - 4 - 15;
        byte[] block = [0x1F, 0, 1, 0, .. Repeat([255], match / 255), (byte)(match % 255), 0x50, 0, 0, 0, 0, 0];
        return [.. start, .. LittleEndian((uint)head.Length | isUncompressed), .. head, .. Repeat([.. LittleEndian((uint)block.Length), .. block], 200), 0, 0, 0, 0];
    }));

    public static byte[] OfSnappy() => Frames.CompressedBatch(Snappy, Zeros(20, head =>
    {
        // Java's framing: blocks with their size before them.
        byte[] start = [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1];
        byte[] literal = [(byte)head.Length, (byte)((head.Length - 1) << 2), .. head];
        // A literal zero, then copies of 64 bytes from one byte before, then one of the 63 that are left.
        byte[] block = [0x80, 0x80, 0x40, 0, 0, .. Repeat([0xFE, 1, 0], (Block / 64) - 1), 0xFA, 1, 0];
        return [.. start, .. BigEndian(literal.Length), .. literal, .. Repeat([.. BigEndian(block.Length), .. block], 20)];
    }));

    /// <summary>One block without framing, as librdkafka writes it. The decompressor keeps all 20 MiB in memory.</summary>
    public static byte[] OfOneSnappyBlock() => Frames.CompressedBatch(Snappy, Zeros(20, head =>
    {
        // The size, the head and a zero as literals, then copies as above.
        byte[] size = [(byte)(0x80 | head.Length), 0x80, 0x80, (20 * Block) >> 21];
        return [.. size, (byte)(head.Length << 2), .. head, 0, .. Repeat([0xFE, 1, 0], (20 * Block / 64) - 1), 0xFA, 1, 0];
    }));

    /// <summary>One record: what stands before its value, and then zeros, of which the last one says that there are no headers.</summary>
    private static byte[] Zeros(int blocks, Func<byte[], byte[]> compress)
    {
        // Attributes, timestamp and offset are 0, the key is null.
        var valueBytes = (blocks * Block) - 1;
        var inner = new FrameWriter().Int8(0).Varint(0).Varint(0).Varint(-1).Varint(valueBytes).ToArray();
        return compress(new FrameWriter().Varint(inner.Length + valueBytes + 1).Raw(inner).ToArray());
    }

    private static byte[] GzipMember(byte[] content)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.SmallestSize))
        {
            gzip.Write(content);
        }

        return compressed.ToArray();
    }

    private static byte[] BlockHeader(int size, int type, bool isLast) => LittleEndian((uint)((size << 3) | (type << 1) | (isLast ? 1 : 0)))[..3];

    private static byte[] LittleEndian(uint value)
    {
        var bytes = new byte[4];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, value);
        return bytes;
    }

    private static byte[] BigEndian(int value)
    {
        var bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);
        return bytes;
    }

    private static byte[] Repeat(byte[] bytes, int times)
    {
        var all = new byte[bytes.Length * times];
        for (var i = 0; i < times; i++)
        {
            bytes.CopyTo(all, i * bytes.Length);
        }

        return all;
    }
}
