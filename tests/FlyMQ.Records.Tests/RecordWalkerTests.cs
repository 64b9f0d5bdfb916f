using System.Buffers;
using CsCheck;
using FlyMQ.TestKit.Bytes;

namespace FlyMQ.Records.Tests;

public class RecordWalkerTests
{
    private static readonly int[] Lengths = [0, 1, 63, 64, 8191, 8192];
    private static readonly Gen<int> Length = Gen.Int[0, Lengths.Length - 1].Select(i => Lengths[i]);

    // The walker has a quicker way for records that are within one piece.
    [Fact]
    [Trait("scaled", "simulation")]
    public void Records_in_one_piece_are_judged_like_records_in_pieces_of_a_byte() =>
        Gen.Select(Gen.Select(Gen.Long[0, 1 << 21], Length, Length, Gen.Int[0, 2]).Array[1, 6], Gen.Select(Gen.Int[0, 40], Gen.Byte).Array[0, 2]).Sample(
            (records, changes) =>
            {
                using var builder = new RecordBatchBuilder();
                foreach (var (timestampMs, key, value, headers) in records)
                {
                    builder.Append(timestampMs, key == 0 ? null : new byte[key], new byte[value], [.. Enumerable.Repeat(new RecordHeader("h", new byte[key]), headers)]);
                }

                var bytes = builder.Build().AsMemory(RecordBatchHeader.Size);
                foreach (var (at, changed) in changes)
                {
                    bytes.Span[at % bytes.Length] = changed;
                }

                Assert.Equal(Walk(Pieces.Of(bytes, 1), records.Length), Walk(new ReadOnlySequence<byte>(bytes), records.Length));
            },
            iter: TestSize.Of(200, 2000));

    [Theory]
    [InlineData(5, RecordBatchFault.None)]
    [InlineData(6, RecordBatchFault.MalformedRecords)]
    public void A_number_may_be_padded_only_as_far_as_the_Java_client_reads(int bytesOfNumber, RecordBatchFault expected)
    {
        // Length, attributes, timestamp delta, offset delta, key length, value length, count of headers.
        foreach (var padded in (int[])[0, 3, 4, 5, 6])
        {
            byte[] fields = [(byte)(2 * (padded == 0 ? 6 : 5 + bytesOfNumber)), 0, 0, 0, 1, 1, 0];
            byte[] record = [.. fields[..padded], (byte)(fields[padded] | 0x80), .. Enumerable.Repeat((byte)0x80, bytesOfNumber - 2), 0, .. fields[(padded + 1)..]];
            Assert.Equal($"{expected}", Walk(new ReadOnlySequence<byte>(record), 1)[^1]);
            Assert.Equal($"{expected}", Walk(Pieces.Of(record, 1), 1)[^1]);
        }
    }

    /// <summary>A codec reads one block of memory. Twelve producers of 33 MB left more copies on the heap than a small container has room for.</summary>
    [Fact]
    public void The_copy_of_a_large_compressed_batch_stays_off_the_heap_and_counts_as_much_memory()
    {
        var value = new byte[9 << 20];
        new Random(1).NextBytes(value);
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Lz4 };
        var bytes = builder.Append(1, null, value).Build();
        RecordBatchHeader.TryRead(bytes, out var header);
        var batch = Pieces.Of(bytes, 64 << 10);

        var before = GC.GetAllocatedBytesForCurrentThread();
        using (var walker = new RecordWalker(batch, header, long.MaxValue))
        {
            Assert.Equal((true, value.Length, false, RecordBatchFault.None), (walker.MoveNext(), walker.ValueLength, walker.MoveNext(), walker.Fault));
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        using var bounded = new RecordWalker(batch, header, long.MaxValue, maxCodecBytes: RecordWalker.OrdinaryCodecBytes);
        Assert.Equal((false, RecordBatchFault.DecompressionLimitExceeded), (bounded.MoveNext(), bounded.Fault));
    }

    private static List<string> Walk(ReadOnlySequence<byte> bytes, int count)
    {
        List<string> seen = [];
        using var walker = new RecordWalker(bytes, count);
        while (walker.MoveNext())
        {
            seen.Add($"{walker.OffsetDelta} {walker.TimestampDelta} {walker.KeyLength} {walker.ValueLength} {walker.HasHeaders}");
        }

        return [.. seen, $"{walker.Fault}"];
    }
}
