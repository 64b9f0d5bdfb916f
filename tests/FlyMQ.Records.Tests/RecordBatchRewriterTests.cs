using System.Buffers;
using CsCheck;
using FlyMQ.TestKit.Bytes;

namespace FlyMQ.Records.Tests;

public class RecordBatchRewriterTests
{
    [Fact]
    public void Another_codec_keeps_the_records_and_the_producer()
        => Gen.Select(PlainRecord.Some, Gen.Enum<CompressionType>(), Gen.Enum<CompressionType>(), Gen.Int[1, 400]).Sample((records, from, to, pieceSize) =>
        {
            using var builder = new RecordBatchBuilder { Compression = from, ProducerId = 5, ProducerEpoch = 3, BaseSequence = 8 };
            var batch = Pieces.Of(PlainRecord.Fill(builder, records).Build(), pieceSize);
            Assert.Equal(RecordBatchFault.None, RecordBatchValidator.ValidateProduced(batch, out var header));
            using var rewritten = new PooledBuffer();
            Assert.Equal(RecordBatchFault.None, RecordBatchRewriter.TryRewrite(batch, header, builder.UncompressedSize - RecordBatchHeader.Size, to, null, null, rewritten, out var expected));
            Assert.Equal(RecordBatchFault.None, RecordBatchValidator.ValidateProduced(new ReadOnlySequence<byte>(rewritten.WrittenMemory), out var actual));
            Assert.Equal(expected, actual);
            Assert.Equal((to, 5L, (short)3, 8), (actual.Compression, actual.ProducerId, actual.ProducerEpoch, actual.BaseSequence));
            using var opened = OpenedBatch.Open(rewritten.WrittenMemory, actual, 1 << 24);
            return PlainRecord.Same(records, PlainRecord.Read(opened.Records));
        }, iter: 300);

    /// <summary>Otherwise one attempt of a batch could be stored, and another be too large.</summary>
    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void The_result_does_not_depend_on_the_pieces_in_which_a_batch_has_arrived(CompressionType target)
    {
        var batch = PlainRecord.Batch([new PlainRecord(5, [1], new Random(1).GetItems("ACGT"u8, 400_000), [])]);
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));

        Assert.Equal(Rewritten(batch.Length), Rewritten(1000));

        byte[] Rewritten(int pieceSize)
        {
            using var rewritten = new PooledBuffer();
            Assert.Equal(RecordBatchFault.None, RecordBatchRewriter.TryRewrite(Pieces.Of(batch, pieceSize), header, batch.Length - RecordBatchHeader.Size, target, null, null, rewritten, out _));
            return rewritten.WrittenMemory.ToArray();
        }
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    public void Append_time_is_every_records_time(CompressionType target)
    {
        var batch = PlainRecord.Batch([new PlainRecord(5, [1], null, []), new PlainRecord(9, [2], null, [])]);
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        using var rewritten = new PooledBuffer();
        Assert.Equal(RecordBatchFault.None, RecordBatchRewriter.TryRewrite(new ReadOnlySequence<byte>(batch), header, batch.Length - RecordBatchHeader.Size, target, null, 1234, rewritten, out _));
        Assert.Equal(RecordBatchFault.None, RecordBatchValidator.ValidateProduced(new ReadOnlySequence<byte>(rewritten.WrittenMemory), out var actual));
        Assert.Equal(TimestampType.LogAppendTime, actual.TimestampType);
        Assert.Equal(1234, actual.MaxTimestamp);
        Assert.Equal(target, actual.Compression);
        using var opened = OpenedBatch.Open(rewritten.WrittenMemory, actual, 1000);
        Assert.Equal([1234, 1234], PlainRecord.Read(opened.Records).Select(r => r.TimestampMs));
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(7, 1234L)]
    [InlineData(1000, 1234L)]
    public void A_batch_with_another_header_is_valid_and_shares_its_records(int pieceBytes, long? appendTimeMs)
    {
        var batch = PlainRecord.Batch([new PlainRecord(5, [1], null, []), new PlainRecord(9, [2], null, [])]);
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));

        var patched = RecordBatchRewriter.WithHeader(Pieces.Of(batch, pieceBytes), header with { MaxTimestamp = 77 }, appendTimeMs, out var stored);

        Assert.Equal(RecordBatchFault.None, RecordBatchValidator.ValidateFrame(patched, out var actual));
        Assert.Equal((stored, appendTimeMs ?? 77), (actual, actual.MaxTimestamp));
        Assert.Equal(appendTimeMs is null ? TimestampType.CreateTime : TimestampType.LogAppendTime, actual.TimestampType);
        batch[^1] ^= 1;
        Assert.Equal(batch[RecordBatchHeader.Size..], patched.Slice(RecordBatchHeader.Size).ToArray());
    }

    // The pieces of one codec end elsewhere than the blocks of another.
    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void Records_of_many_blocks_keep_their_bytes(CompressionType from)
    {
        var value = new byte[1_000_003];
        new Random(1).NextBytes(value.AsSpan(300_000, 400_000));
        PlainRecord[] records = [new PlainRecord(5, [1], value, []), new PlainRecord(6, [2], value[..100_001], [])];
        using var builder = new RecordBatchBuilder { Compression = from };
        var batch = PlainRecord.Fill(builder, records).Build();
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        foreach (var to in Enum.GetValues<CompressionType>())
        {
            using var rewritten = new PooledBuffer();
            var fault = RecordBatchRewriter.TryRewrite(new ReadOnlySequence<byte>(batch), header, builder.UncompressedSize - RecordBatchHeader.Size, to, null, null, rewritten, out var stored);
            Assert.Equal((RecordBatchFault.None, to), (fault, stored.Compression));
            using var opened = OpenedBatch.Open(rewritten.WrittenMemory, stored, 1 << 24);
            Assert.True(PlainRecord.Same(records, PlainRecord.Read(opened.Records)), $"{from} to {to}");
        }
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_batch_that_grows_past_the_bound_of_its_new_buffer_ends_there(CompressionType target)
    {
        var value = new byte[200_000];
        new Random(1).NextBytes(value);
        using var builder = new RecordBatchBuilder { Compression = target == CompressionType.Zstd ? CompressionType.Gzip : CompressionType.Zstd };
        var batch = builder.Append(5, null, value).Build();
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        using var rewritten = new PooledBuffer(limit: 150_000);
        Assert.Throws<BufferLimitException>(() => RecordBatchRewriter.TryRewrite(new ReadOnlySequence<byte>(batch), header, builder.UncompressedSize - RecordBatchHeader.Size, target, null, null, rewritten, out _));
        Assert.InRange(rewritten.Length, 0, 150_000);
    }
}
