using System.Numerics;
using System.Runtime.InteropServices;
using FlyMQ.Records.Compression;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace FlyMQ.Records.Tests;

/// <summary>The library let a match reach as far back as its buffer did. That buffer had bytes of other clients' batches, and its size depended on them.</summary>
public sealed class ZstdWindowTests
{
    private const int Raw = 0, Repeated = 1, Compressed = 2, MaxBlock = 128 << 10, MatchLength = 15;

    // Every batch of a test gets the same decompressor.
    private readonly ZstdSpares _spares = new(32 << 20);

    [Fact]
    public void A_match_does_not_bring_back_bytes_of_an_earlier_batch()
    {
        byte[] secret = [.. "password=CorrectHorseBatteryStaple"u8, .. Text(seed: 1, 1000)];
        Assert.Equal(secret, Read(Compress(secret, windowLog: 21)));

        // The buffer wraps after 18 blocks. Then the match is at the very place that is being written.
        var read = Read([.. Header(windowLog: 21), .. Enumerable.Range(0, 18).SelectMany(_ => Block(Repeated, MaxBlock, [0])), .. LiteralAndMatch(18 * MaxBlock)]);

        Assert.Null(read is null ? null : System.Text.Encoding.ASCII.GetString(read[^MatchLength..]));
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(10, true)]
    [InlineData(17, false)]
    [InlineData(17, true)]
    [InlineData(18, false)]
    [Trait("scaled", "simulation")]
    public void A_block_reaches_the_window_before_it_and_no_further_whatever_was_read_before(int windowLog, bool afterLargerWindow)
    {
        var (random, window) = (new Random(windowLog), 1 << windowLog);
        Assert.NotNull(Read(Compress(Text(seed: 1, 100), afterLargerWindow ? 21 : 10)));
        for (var round = 0; round < TestSize.Of(4, 40); round++)
        {
            var content = new byte[random.Next(window + 1, 7 * window)];
            random.NextBytes(content);
            byte[] before = [.. Header(windowLog), .. content.Chunk(random.Next(window / 8, Math.Min(window, MaxBlock))).SelectMany(bytes => Block(Raw, bytes.Length, bytes))];
            byte[] expected = [.. content, (byte)'~', .. content[^window..][..MatchLength]];

            Assert.True(expected.AsSpan().SequenceEqual(Read([.. before, .. LiteralAndMatch(window + 1)])));
            Assert.Null(Read([.. before, .. LiteralAndMatch(window + 2)])?.Length);
            Assert.Null(Read([.. before, .. LiteralAndMatch(random.Next(window + 2, content.Length + 2))])?.Length);
        }
    }

    [Theory]
    [InlineData(10, 3)]
    [InlineData(14, 19)]
    [InlineData(17, 9)]
    [InlineData(19, 1)]
    public void Honest_frames_that_are_many_times_their_window_are_read(int windowLog, int level)
    {
        // The best matches lie just within the window.
        var unit = Text(windowLog, (1 << windowLog) - 1);
        byte[] content = [.. Enumerable.Range(0, 9).SelectMany(i => i % 3 == 0 ? Text(i, unit.Length) : unit)];
        var frame = Compress(content, windowLog, level);

        Assert.True(Read([.. frame, .. frame]).AsSpan().SequenceEqual([.. content, .. content]));
    }

    [Fact]
    [Trait("long", "simulation")]
    public void The_content_of_a_changed_frame_does_not_depend_on_the_batch_before_it()
    {
        var random = new Random(1);
        byte[][] before = [Compress(random.GetItems("QRSTUVWXYZ"u8, 20_000), windowLog: 21), Compress(random.GetItems("qrstuvwxyz"u8, 20_000), windowLog: 21)];
        var accepted = 0;
        for (var i = 0; i < 5000; i++)
        {
            // Without the checksum, which would refuse nearly all of them.
            var frame = Compress(Text(i, random.Next(50, 9000)), windowLog: random.Next(10, 14))[..^sizeof(uint)];
            frame[4] ^= 0x04;
            frame[random.Next(5, frame.Length)] = (byte)random.Next(256);

            var contents = before.Select(other => Read(other) is not null && Read(frame) is { } content ? Convert.ToHexString(content) : null).ToList();

            Assert.True(contents[0] == contents[1], $"frame {i}");
            accepted += contents[0] is null ? 0 : 1;
        }

        Assert.InRange(accepted, 500, 4900);
    }

    /// <summary>The library freed its old buffer twice then, which ends the process.</summary>
    [Fact]
    public unsafe void A_window_that_finds_no_memory_fails_only_its_own_batch()
    {
        var content = Text(seed: 1, 1000);
        _spares.Return(new ZstdSpares.Spare(new ZstdDecoder(&AllocateLittle), UsedWindowBytes: 0));
        Assert.Equal(content, Read(Compress(content, windowLog: 17)));

        Assert.Throws<InsufficientMemoryException>(() => Read(Compress(content, windowLog: 21)));

        Assert.Equal(content, Read(Compress(content, windowLog: 17)));

        static void* AllocateLittle(nuint bytes) => bytes <= 1 << 20 ? NativeMemory.Alloc(bytes) : throw new InsufficientMemoryException();
    }

    private static byte[] Text(int seed, int length) => new Random(seed).GetItems("0123456789abcdef"u8, length);

    private static byte[] Header(int windowLog) => [0x28, 0xB5, 0x2F, 0xFD, 0, (byte)((windowLog - 10) << 3)];

    private static byte[] Block(int type, int size, byte[] bytes, bool isLast = false) => [.. BitConverter.GetBytes((size << 3) | (type << 1) | (isLast ? 1 : 0))[..3], .. bytes];

    /// <summary>A last block with one literal and one sequence. Each of its three tables has a single symbol, so the offset's bits are all of its stream (RFC 8878, 3.1.1.3).</summary>
    private static byte[] LiteralAndMatch(int distance)
    {
        var code = BitOperations.Log2((uint)distance + 3);
        byte[] bytes = [(1 << 3) | Repeated, (byte)'~', 1, 0x54, 1, (byte)code, MatchLength - 3, .. BitConverter.GetBytes(distance + 3)[..((code / 8) + 1)]];
        return Block(Compressed, bytes.Length, bytes, isLast: true);
    }

    private static byte[] Compress(byte[] content, int windowLog, int level = 3)
    {
        using var compressed = new MemoryStream();
        using (var zstd = new CompressionStream(compressed, level))
        {
            zstd.SetParameter(ZSTD_cParameter.ZSTD_c_windowLog, windowLog);
            zstd.SetParameter(ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
            zstd.Write(content);
        }

        return compressed.ToArray();
    }

    /// <returns>Null if the bytes are refused.</returns>
    private byte[]? Read(byte[] frames)
    {
        using var reader = new ZstdPieces(long.MaxValue, _spares);
        List<byte> all = [];
        while (reader.TryRead(frames, out var piece) == RecordBatchFault.None)
        {
            if (piece.IsEmpty)
            {
                return [.. all];
            }

            all.AddRange(piece);
        }

        return null;
    }
}
