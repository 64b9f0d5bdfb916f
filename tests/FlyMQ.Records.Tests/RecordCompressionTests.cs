using System.IO.Hashing;
using System.Text;
using CsCheck;
using FlyMQ.Records.Compression;
using FlyMQ.TestKit.Bytes;
using K4os.Compression.LZ4.Encoders;
using K4os.Compression.LZ4.Streams;

namespace FlyMQ.Records.Tests;

public class RecordCompressionTests
{
    public static TheoryData<CompressionType, int?> Levels
    {
        get
        {
            var data = new TheoryData<CompressionType, int?>();
            foreach (var codec in Enum.GetValues<CompressionType>())
            {
                foreach (var level in (int?[])[null, -1, 1, 9, 17])
                {
                    data.Add(codec, level);
                }
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Levels))]
    public void Every_codec_reads_what_it_wrote_at_every_level(CompressionType codec, int? level)
        => Gen.Select(Gen.Byte.Array[1, 1000], Gen.Int[1, 200]).Sample((unit, times) =>
        {
            var bytes = Enumerable.Repeat(unit, times).SelectMany(b => b).ToArray();
            using var compressed = new PooledBuffer();
            RecordCompression.Compress(codec, level, bytes, compressed);
            return Decompress(codec, compressed.WrittenSpan, bytes.Length).AsSpan().SequenceEqual(bytes);
        }, iter: 25);

    [Fact]
    public void No_level_of_zstd_takes_hundreds_of_megabytes()
    {
        // As for a batch of 64 MiB: the tables depend on what is announced.
        using var compressed = new PooledBuffer();
        var before = Environment.WorkingSet;
        using var writer = PieceWriter.Open(CompressionType.Zstd, 22, 64 << 20, compressed);
        writer.Write(new byte[1 << 20]);
        Assert.InRange(Environment.WorkingSet - before, long.MinValue, 300 << 20);
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_bomb_ends_at_the_bound(CompressionType codec)
    {
        const int limit = 100_000;
        using var compressed = new PooledBuffer();
        RecordCompression.Compress(codec, null, new byte[64 << 20], compressed);
        using var destination = new PooledBuffer(limit);
        Assert.Equal(RecordBatchFault.DecompressionLimitExceeded, RecordCompression.TryDecompress(codec, compressed.WrittenSpan, destination));
        Assert.True(destination.Length <= limit);
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void Changed_and_cut_bytes_are_a_fault_or_other_bytes_never_an_exception(CompressionType codec)
        => Gen.Select(Gen.Byte.Array[1, 3000], Gen.Int[0, int.MaxValue], Gen.Byte, Gen.Bool).Sample((bytes, at, value, cut) =>
        {
            using var compressed = new PooledBuffer();
            RecordCompression.Compress(codec, null, [.. bytes, .. bytes], compressed);
            var changed = compressed.WrittenSpan.ToArray();
            changed[at % changed.Length] = value;
            using var destination = new PooledBuffer(1 << 20);
            var fault = RecordCompression.TryDecompress(codec, cut ? changed.AsSpan(0, at % changed.Length) : changed, destination);
            return fault is RecordBatchFault.None or RecordBatchFault.CorruptCompression or RecordBatchFault.DecompressionLimitExceeded;
        }, iter: 1500);

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void Compressed_bytes_that_are_cut_are_a_fault_wherever_they_are_cut(CompressionType codec)
    {
        var bytes = new byte[200_000];
        new Random(1).NextBytes(bytes.AsSpan(50_000));
        using var compressed = new PooledBuffer();
        RecordCompression.Compress(codec, null, bytes, compressed);
        for (var length = 0; length < compressed.Length; length += length < 100 || length > compressed.Length - 100 ? 1 : 997)
        {
            using var destination = new PooledBuffer();
            // A xerial stream has no end mark: cut between two blocks it is a shorter one, and the count of records tells.
            if (RecordCompression.TryDecompress(codec, compressed.WrittenSpan[..length], destination) != RecordBatchFault.CorruptCompression)
            {
                Assert.True(codec == CompressionType.Snappy && destination.Length % 32768 == 0, $"{length} of {compressed.Length} bytes decompress.");
            }
        }
    }

    // The format description's own example of a copy, and a literal: 11 bytes "Wikipedia" style.
    [Fact]
    public void Raw_snappy_is_read_as_well_as_xerial_framing()
    {
        byte[] raw = [0x05, 0x10, (byte)'h', (byte)'e', (byte)'l', (byte)'l', (byte)'o'];
        Assert.Equal("hello", Encoding.ASCII.GetString(Decompress(CompressionType.Snappy, raw, 100)));
        byte[] header = [0x82, 0x53, 0x4E, 0x41, 0x50, 0x50, 0x59, 0x00, 0, 0, 0, 1, 0, 0, 0, 1];
        byte[] framed = [.. header, 0, 0, 0, (byte)raw.Length, .. raw, 0, 0, 0, (byte)raw.Length, .. raw];
        Assert.Equal("hellohello", Encoding.ASCII.GetString(Decompress(CompressionType.Snappy, framed, 100)));
        using var written = new PooledBuffer();
        RecordCompression.Compress(CompressionType.Snappy, null, "hello"u8, written);
        Assert.Equal((byte[])[.. header, 0, 0, 0, (byte)raw.Length, .. raw], written.WrittenSpan.ToArray());
    }

    [Theory]
    [InlineData(new byte[] { 0x00 })]
    [InlineData(new byte[] { 0x00, (byte)'!' })]
    [InlineData(new byte[] { 0x01, 0x01 })]
    [InlineData(new byte[] { 0xFC, 0xFF, 0xFF, 0xFF, 0xFF })]
    public void A_snappy_block_that_goes_on_after_its_last_byte_is_a_fault_because_the_Java_client_cannot_read_it(byte[] more)
    {
        byte[] block = [0x05, 0x10, (byte)'h', (byte)'e', (byte)'l', (byte)'l', (byte)'o', .. more];
        using var destination = new PooledBuffer();
        Assert.Equal(RecordBatchFault.CorruptCompression, RecordCompression.TryDecompress(CompressionType.Snappy, block, destination));
    }

    /// <summary>The library took the first two blocks, and consumers never got past them. In the release binary it misread a literal whose length has four bytes.</summary>
    [Theory]
    [InlineData(new byte[] { 0, 0x00, (byte)'a' }, null)]
    [InlineData(new byte[] { 2, 0xFC, 2, 0, 0, 0, (byte)'a', 0x00, (byte)'b' }, null)]
    [InlineData(new byte[] { 2, 0xFC, 1, 0, 0, 0, (byte)'a', (byte)'b' }, "ab")]
    [InlineData(new byte[] { 0 }, "")]
    public void An_odd_snappy_block_is_judged_as_consumers_judge_it(byte[] block, string? expected)
    {
        using var read = new PooledBuffer();
        Assert.Equal(expected, RecordCompression.TryDecompress(CompressionType.Snappy, block, read) == RecordBatchFault.None ? Encoding.ASCII.GetString(read.WrittenSpan) : null);
    }

    /// <summary>The shared pool kept two arrays of 32 MiB for each thread that had seen such a block. Forty clients filled the heap of a small container.</summary>
    [Fact]
    public void A_large_snappy_block_takes_no_memory_from_the_heap()
    {
        var bytes = Enumerable.Range(0, 40 << 20).Select(i => (byte)(i % 251 * (i / 5000 + 1))).ToArray();
        var block = Snappier.Snappy.CompressToArray(bytes);
        using var reader = PieceReader.Open(CompressionType.Snappy, bytes.Length)!;

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(RecordBatchFault.None, reader.TryRead(block, out var piece));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        Assert.True(piece.SequenceEqual(bytes));
    }

    /// <summary>A streaming compressor names its whole window, however little it then writes. Such honest batches must not wait for a turn.</summary>
    [Theory]
    [InlineData(27, 4 << 20, RecordBatchFault.None)]
    [InlineData(22, 20 << 20, RecordBatchFault.None)]
    [InlineData(23, (4 << 20) + 1, RecordBatchFault.DecompressionLimitExceeded)]
    public void Zstd_passes_the_bound_on_memory_only_when_it_fills_a_large_window(int windowLog, int length, RecordBatchFault expected)
    {
        using var compressed = new MemoryStream();
        using (var zstd = new ZstdSharp.CompressionStream(compressed))
        {
            zstd.SetParameter(ZstdSharp.Unsafe.ZSTD_cParameter.ZSTD_c_windowLog, windowLog);
            zstd.Write(new byte[length]);
        }

        Assert.Equal(expected, ReadAll(CompressionType.Zstd, compressed.ToArray(), boundsMemory: true));
        Assert.Equal(RecordBatchFault.None, ReadAll(CompressionType.Zstd, compressed.ToArray(), boundsMemory: false));
    }

    [Theory]
    [InlineData(4 << 20, RecordBatchFault.None)]
    [InlineData((4 << 20) + 1, RecordBatchFault.DecompressionLimitExceeded)]
    public void Snappy_passes_the_bound_on_memory_with_a_large_block(int length, RecordBatchFault expected)
    {
        var block = Snappier.Snappy.CompressToArray(new byte[length]);
        Assert.Equal(expected, ReadAll(CompressionType.Snappy, block, boundsMemory: true));
        Assert.Equal(RecordBatchFault.None, ReadAll(CompressionType.Snappy, block, boundsMemory: false));
    }

    [Fact]
    public void A_changed_snappy_block_is_accepted_only_with_the_content_that_the_library_reads()
    {
        var random = new Random(1);
        var accepted = 0;
        for (var i = 0; i < 30_000; i++)
        {
            var bytes = new byte[random.Next(1, 400)];
            random.NextBytes(bytes.AsSpan(0, random.Next(bytes.Length)));
            bytes.AsSpan(0, bytes.Length / 4).CopyTo(bytes.AsSpan(random.Next(bytes.Length / 2)));
            var block = Snappier.Snappy.CompressToArray(bytes);
            var changes = random.Next(3);
            for (var change = 0; change < changes; change++)
            {
                // The length stays.
                block[random.Next(2, block.Length)] = (byte)random.Next(256);
            }

            // Bytes that the buffer had before must not show.
            bytes.AsSpan().Fill(0xEE);
            var isValid = SnappyBlock.TryDecompress(block, bytes);

            Assert.True(isValid ? Snappier.Snappy.DecompressToArray(block).AsSpan().SequenceEqual(bytes) : changes > 0, $"block {i}");
            accepted += isValid ? 1 : 0;
        }

        Assert.InRange(accepted, 10_000, 29_000);
    }

    // Compressors hardly write these: a literal whose length has four bytes, and a copy whose distance has four.
    [Theory]
    [InlineData(2u, "ababab")]
    [InlineData(0u, null)]
    [InlineData(3u, null)]
    [InlineData(uint.MaxValue, null)]
    public void A_copy_in_a_snappy_block_stays_within_what_is_written(uint distance, string? expected)
    {
        byte[] block = [6, 0xFC, 1, 0, 0, 0, (byte)'a', (byte)'b', 0x0F, .. BitConverter.GetBytes(distance)];
        var bytes = new byte[6];

        Assert.Equal(expected, SnappyBlock.TryDecompress(block, bytes) ? Encoding.ASCII.GetString(bytes) : null);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public void Lz4_frames_of_another_writer_are_read(bool contentChecksum, bool blockChecksum)
    {
        var bytes = Enumerable.Range(0, 400_000).Select(i => (byte)(i % 251 * (i / 5000 + 1))).ToArray();
        var frame = Lz4Frame(bytes, new LZ4EncoderSettings { ChainBlocks = false, ContentChecksum = contentChecksum, BlockChecksum = blockChecksum, BlockSize = 64 * 1024 });
        Assert.True(Decompress(CompressionType.Lz4, frame, bytes.Length).AsSpan().SequenceEqual(bytes));
    }

    [Fact]
    public void Lz4_blocks_that_refer_to_each_other_are_a_fault_because_the_Java_client_cannot_read_them()
    {
        var frame = Lz4Frame(new byte[200_000], new LZ4EncoderSettings { ChainBlocks = true, BlockSize = 64 * 1024 });
        using var destination = new PooledBuffer();
        Assert.Equal(RecordBatchFault.CorruptCompression, RecordCompression.TryDecompress(CompressionType.Lz4, frame, destination));
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    public void A_second_stream_or_other_bytes_after_the_first_are_a_fault_because_librdkafka_cannot_read_them(CompressionType codec)
    {
        var first = Compress(codec, "hello"u8);
        Assert.All(
            (byte[][])[[.. first, .. first], [.. first, 0], [.. first, .. first[^8..]]],
            bytes => Assert.Equal(RecordBatchFault.CorruptCompression, FaultOf(codec, bytes)));
    }

    [Fact]
    public void An_empty_gzip_member_before_the_records_is_a_fault()
    {
        byte[] empty = [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 0, 3, 0, .. new byte[8]];
        Assert.Equal(RecordBatchFault.None, FaultOf(CompressionType.Gzip, empty));
        Assert.Equal(RecordBatchFault.CorruptCompression, FaultOf(CompressionType.Gzip, [.. empty, .. Compress(CompressionType.Gzip, "hello"u8)]));
    }

    [Fact]
    public void Each_optional_field_of_a_gzip_header_is_read_and_each_checksum_is_verified()
    {
        var plain = Compress(CompressionType.Gzip, "hello"u8);
        byte[] header = [.. plain[..3], 0x1E, .. plain[4..10], 2, 0, 0, 0, .. "name\0"u8, .. "comment\0"u8];
        byte[] member = [.. header, .. BitConverter.GetBytes((ushort)Crc32.HashToUInt32(header)), .. plain[10..]];
        Assert.Equal("hello"u8, Decompress(CompressionType.Gzip, member, 100));
        foreach (var changed in Enumerable.Range(0, header.Length + 2).Concat(Enumerable.Range(member.Length - 8, 8)))
        {
            Assert.Equal(RecordBatchFault.CorruptCompression, FaultOf(CompressionType.Gzip, [.. member[..changed], (byte)(member[changed] ^ 0x20), .. member[(changed + 1)..]]));
        }
    }

    [Theory]
    [InlineData(new byte[] { 0, 0, 0, 0x80 })]
    [InlineData(new byte[] { 1, 0, 0, 0, 0 })]
    public void An_empty_lz4_block_is_a_fault_because_the_Java_client_cannot_read_it(byte[] block)
    {
        var frame = Compress(CompressionType.Lz4, "hello"u8);
        Assert.Equal(RecordBatchFault.CorruptCompression, FaultOf(CompressionType.Lz4, [.. frame[..7], .. block, .. frame[7..]]));
    }

    [Theory]
    [InlineData(5, RecordBatchFault.None)]
    [InlineData(0, RecordBatchFault.None)]
    [InlineData(4, RecordBatchFault.CorruptCompression)]
    [InlineData(6, RecordBatchFault.CorruptCompression)]
    public void An_lz4_frame_that_tells_its_size_must_tell_the_truth(long size, RecordBatchFault expected)
    {
        var frame = Compress(CompressionType.Lz4, "hello"u8);
        byte[] descriptor = [(byte)(frame[4] | 0x08), frame[5], .. BitConverter.GetBytes(size)];
        Assert.Equal(expected, FaultOf(CompressionType.Lz4, [.. frame[..4], .. descriptor, (byte)(XxHash32.HashToUInt32(descriptor) >> 8), .. frame[7..]]));
    }

    /// <summary>The lz4 decoder left in the match's place what its buffer held before. So a producer could read records of other topics.</summary>
    [Theory]
    [InlineData(1, RecordBatchFault.None)]
    [InlineData(0, RecordBatchFault.CorruptCompression)]
    public void A_match_must_lie_in_the_batchs_own_bytes(byte offset, RecordBatchFault expected)
    {
        // A sequence with long lengths comes first.
        byte[] block = [0xFF, 255, 0, .. new byte[270], 1, 0, 255, 3, 0x14, 7, offset, 0, 0xC0, .. new byte[12]];
        byte[] frame = [.. Compress(CompressionType.Lz4, "hello"u8)[..7], .. BitConverter.GetBytes(block.Length), .. block, 0, 0, 0, 0];
        Assert.Equal(expected, FaultOf(CompressionType.Lz4, frame));
        Assert.Equal(expected, FaultOf(CompressionType.Snappy, [9, 0x00, 7, 0x11, offset]));
        Assert.Equal(expected, FaultOf(CompressionType.Snappy, [109, 0x00, 7, 0x1E, offset, 0, 0xF0, 99, .. new byte[100]]));
    }

    [Theory]
    [InlineData(27, RecordBatchFault.None)]
    [InlineData(28, RecordBatchFault.CorruptCompression)]
    public void A_small_zstd_frame_may_have_no_larger_window_than_the_Java_client_takes(int windowLog, RecordBatchFault expected)
    {
        // It tells its size, and has one raw block.
        byte[] frame = [0x28, 0xB5, 0x2F, 0xFD, 0x80, (byte)((windowLog - 10) << 3), 5, 0, 0, 0, (5 << 3) | 1, 0, 0, .. "hello"u8];
        Assert.Equal(expected, FaultOf(CompressionType.Zstd, frame));
        Assert.Equal(expected, FaultOf(CompressionType.Zstd, [.. Compress(CompressionType.Zstd, "first"u8), .. frame]));
    }

    /// <param name="size">The content size that the frame tells.</param>
    /// <param name="lastBlock">The header of an empty last block: 1 for a raw one, 5 for a compressed one.</param>
    [Theory]
    [InlineData(5, 1, RecordBatchFault.None)]
    [InlineData(1 << 30, 1, RecordBatchFault.CorruptCompression)]
    [InlineData(-2, 1, RecordBatchFault.CorruptCompression)]
    [InlineData(5, 5, RecordBatchFault.CorruptCompression)]
    public void A_zstd_frame_that_librdkafka_cannot_read_is_a_fault(long size, byte lastBlock, RecordBatchFault expected)
    {
        byte[] skippable = [0x53, 0x2A, 0x4D, 0x18, 1, 0, 0, 0, 7];
        byte[] frame = [0x28, 0xB5, 0x2F, 0xFD, 0xC0, 0, .. BitConverter.GetBytes(size), 5 << 3, 0, 0, .. "hello"u8, lastBlock, 0, 0];
        Assert.Equal(expected, FaultOf(CompressionType.Zstd, frame));
        Assert.Equal(expected, FaultOf(CompressionType.Zstd, [.. skippable, .. Compress(CompressionType.Zstd, new byte[300]), .. frame, .. skippable]));
    }

    /// <summary>Where such a header crossed the end of its buffer, the Java consumer stopped, or read records that the broker had never seen.</summary>
    /// <param name="header">The bytes after the magic number. They tell a size of <paramref name="size"/>. The first block has three bytes, so its header begins with 0x18.</param>
    [Theory]
    [InlineData(new byte[] { 0x50, 0x2A, 0x4D, 0x18 }, 0x184D + 256, RecordBatchFault.CorruptCompression)]
    [InlineData(new byte[] { 0x40, 0x5F, 0x2A, 0x4D }, 0x4D2A + 256, RecordBatchFault.CorruptCompression)]
    [InlineData(new byte[] { 0x40, 0x2A, 0x4D, 0x18 }, 0x184D + 256, RecordBatchFault.None)]
    public void The_header_of_a_later_zstd_frame_must_not_hide_the_beginning_of_another(byte[] header, int size, RecordBatchFault expected)
    {
        byte[] frame = [0x28, 0xB5, 0x2F, 0xFD, .. header, 3 << 3, 0, 0, .. "abc"u8, .. BitConverter.GetBytes(((size - 3) << 3) | 3)[..3], 7];
        Assert.Equal(RecordBatchFault.None, FaultOf(CompressionType.Zstd, frame));
        Assert.Equal(expected, FaultOf(CompressionType.Zstd, [.. Compress(CompressionType.Zstd, "first"u8), .. frame]));
    }

    [Fact]
    public void A_raw_block_that_would_take_more_memory_than_any_client_needs_is_not_opened()
    {
        // 256 MiB, as a varint, and enough bytes that it might be true.
        byte[] block = [0x80, 0x80, 0x80, 0x80, 0x01, .. new byte[16 << 20]];
        using var destination = new PooledBuffer(int.MaxValue);
        var before = Allocated.Bytes;
        Assert.Equal(RecordBatchFault.DecompressionLimitExceeded, RecordCompression.TryDecompress(CompressionType.Snappy, block, destination));
        Assert.InRange(Allocated.Bytes - before, 0, 1 << 20);
    }

    [Fact]
    public void Lz4_frames_are_read_by_another_reader()
    {
        var bytes = Enumerable.Range(0, 200_000).Select(i => (byte)(i % 13)).ToArray();
        using var compressed = new PooledBuffer();
        RecordCompression.Compress(CompressionType.Lz4, null, bytes, compressed);
        using var decoder = LZ4Stream.Decode(new MemoryStream(compressed.WrittenSpan.ToArray()));
        var read = new MemoryStream();
        decoder.CopyTo(read);
        Assert.True(read.ToArray().AsSpan().SequenceEqual(bytes));
    }

    [Fact]
    public void The_header_checksum_that_old_clients_got_wrong_is_ignored_only_for_their_formats()
    {
        using var compressed = new PooledBuffer();
        RecordCompression.Compress(CompressionType.Lz4, null, "some bytes"u8, compressed);
        var frame = compressed.WrittenSpan.ToArray();
        // KAFKA-3160: computed over the magic as well.
        frame[6] = (byte)(XxHash32.HashToUInt32(frame.AsSpan(0, 6)) >> 8);
        using var refused = new PooledBuffer();
        Assert.Equal(RecordBatchFault.CorruptCompression, RecordCompression.TryDecompress(CompressionType.Lz4, frame, refused));
        using var accepted = new Compression.Lz4Pieces(100, Compression.Lz4HeaderChecksum.Ignored);
        Assert.Equal(RecordBatchFault.None, accepted.TryRead(frame, out var piece));
        Assert.Equal("some bytes", Encoding.ASCII.GetString(piece));
    }

    private static byte[] Lz4Frame(byte[] bytes, LZ4EncoderSettings settings)
    {
        var stream = new MemoryStream();
        using (var encoder = LZ4Stream.Encode(stream, settings, leaveOpen: true))
        {
            encoder.Write(bytes);
        }

        return stream.ToArray();
    }

    private static byte[] Compress(CompressionType codec, ReadOnlySpan<byte> bytes)
    {
        using var compressed = new PooledBuffer();
        RecordCompression.Compress(codec, null, bytes, compressed);
        return compressed.WrittenSpan.ToArray();
    }

    private static RecordBatchFault FaultOf(CompressionType codec, byte[] source)
    {
        using var destination = new PooledBuffer();
        return RecordCompression.TryDecompress(codec, source, destination);
    }

    private static byte[] Decompress(CompressionType codec, ReadOnlySpan<byte> source, int limit)
    {
        using var destination = new PooledBuffer(limit);
        Assert.Equal(RecordBatchFault.None, RecordCompression.TryDecompress(codec, source, destination));
        return destination.WrittenSpan.ToArray();
    }

    private static RecordBatchFault ReadAll(CompressionType codec, byte[] compressed, bool boundsMemory)
    {
        using var reader = PieceReader.Open(codec, long.MaxValue)!;
        reader.MaxMemoryBytes = boundsMemory ? PieceReader.OrdinaryMemory : long.MaxValue;
        RecordBatchFault fault;
        while ((fault = reader.TryRead(compressed, out var piece)) == RecordBatchFault.None && !piece.IsEmpty)
        {
        }

        return fault;
    }
}
