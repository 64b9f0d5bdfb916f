using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Records.Compression;
using FlyMQ.TestKit.Bytes;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

/// <summary>Batches whose frame is right and whose records nobody could read: each consumer would stop there for ever.</summary>
public class UnreadableRecordsTests
{
    private const long Now = Scene.Start;

    public static TheoryData<CompressionType> Codecs => [.. Enum.GetValues<CompressionType>()];

    [Theory, MemberData(nameof(Codecs))]
    public void Bytes_that_are_no_records_are_refused(CompressionType codec)
    {
        var random = new Random(7);
        for (var length = 0; length < 200; length++)
        {
            var rubbish = new byte[length];
            random.NextBytes(rubbish);
            Refused(Batch(codec, rubbish, count: 2));
        }
    }

    [Theory, MemberData(nameof(Codecs))]
    public void Records_that_were_cut_are_refused(CompressionType codec)
    {
        var whole = Compress(codec, [.. Record(0), .. Record(1)]);
        for (var length = 0; length < whole.Length; length++)
        {
            Refused(Batch(codec, whole[..length], count: 2));
        }
    }

    [Theory, MemberData(nameof(Codecs))]
    public void A_count_or_a_length_that_lies_is_refused(CompressionType codec)
    {
        byte[] good = [.. Record(0), .. Record(1)];
        Refused(Batch(codec, Compress(codec, good), count: 3));
        Refused(Batch(codec, Compress(codec, good), count: 1));
        Refused(Batch(codec, Compress(codec, [.. good, 1]), count: 2));
        Refused(Batch(codec, Compress(codec, [.. Record(0), .. Record(2)]), count: 2));
        // The first byte is the record's length, the fifth the key's, the seventh the value's, the last the number of headers; zig-zag doubles them.
        foreach (var (at, by) in new[] { (0, 2), (0, -2), (4, 2), (4, 100), (4, -1), (6, 2), (6, -2), (10, 2), (10, 1) })
        {
            var lying = good.ToArray();
            lying[at] = (byte)(lying[at] + by);
            Refused(Batch(codec, Compress(codec, lying), count: 2));
        }

        var scene = new Scene();
        scene.Appended(Batch(codec, Compress(codec, good), count: 2));
        Assert.Equal(2, scene.Log.Headers[0].RecordCount);
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_bomb_is_refused_without_the_memory_it_would_take(CompressionType codec)
    {
        // One record of 256 MiB in less than a message's size, but for snappy, which cannot.
        var size = 256 << 20;
        byte[] length = new byte[Varint.MaxSize], valueLength = new byte[Varint.MaxSize];
        var written = Varint.Write(valueLength, size);
        byte[] head = [0, 0, 0, 1, .. valueLength[..written]];
        using var records = new PooledBuffer();
        records.Write(length.AsSpan(0, Varint.Write(length, head.Length + size + 1)));
        records.Write(head);
        records.GetSpan(size + 1)[..(size + 1)].Clear();
        records.Advance(size + 1);
        using var compressed = new PooledBuffer();
        RecordCompression.Compress(codec, null, records.WrittenSpan, compressed);
        var bomb = Batch(codec, compressed.WrittenSpan, count: 1);
        var scene = new Scene(rules: new PartitionRules { MaxMessageBytes = bomb.Length, MaxOpenedBytes = 64 << 20 });
        var before = Allocated.Bytes;
        scene.Refused(ErrorCode.MessageTooLarge, bomb);
        Assert.InRange(Allocated.Bytes - before, 0, 1 << 20);
        scene.Partition.Rules = new PartitionRules { MaxMessageBytes = bomb.Length, MaxOpenedBytes = int.MaxValue };
        scene.Appended(bomb);
        Assert.InRange(Allocated.Bytes - before, 0, (2 << 20) + (3 * bomb.Length));
    }

    [Fact]
    public void A_batch_that_is_too_large_without_its_compression_is_refused_without_the_memory_it_would_take()
    {
        const int maxMessageBytes = 100_000;
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
        var zeros = builder.Append(Scene.Start, null, new byte[32 << 20]).Build();
        var scene = new Scene(rules: new PartitionRules { MaxMessageBytes = maxMessageBytes, Compression = CompressionType.None });
        var before = Allocated.Bytes;
        scene.Refused(ErrorCode.MessageTooLarge, zeros);
        Assert.InRange(Allocated.Bytes - before, 0, 2 << 20);
    }

    [Fact]
    public void Limit_of_a_decompressed_batch_grows_with_the_topics_largest_batch()
    {
        Assert.Equal(64 << 20, new PartitionRules { MaxMessageBytes = 1000 }.MaxOpenedBytes);
        Assert.Equal(192 << 20, new PartitionRules { MaxMessageBytes = 3 << 20 }.MaxOpenedBytes);
        Assert.Equal(256 << 20, new PartitionRules { MaxMessageBytes = int.MaxValue }.MaxOpenedBytes);
    }

    [Fact]
    public void The_answer_names_a_hundred_records_at_fault_and_no_more()
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
        for (var i = 0; i < 10_000; i++)
        {
            builder.Append(Now, (byte[]?)null, [1]);
        }

        var outcome = new Scene(rules: new PartitionRules { Compact = true }).Refused(ErrorCode.InvalidRecord, builder.Build());
        Assert.Equal(Enumerable.Range(0, 100), outcome.RecordErrors!.Select(error => error.Index));
    }

    private static void Refused(byte[] batch)
    {
        new Scene().Refused(ErrorCode.InvalidRecord, batch);
        new Scene(rules: new PartitionRules { Compression = CompressionType.None }).Refused(ErrorCode.InvalidRecord, batch);
        new Scene(rules: new PartitionRules { Compression = CompressionType.Lz4 }).Refused(ErrorCode.InvalidRecord, batch);
    }

    // Length, attributes, timestamp delta, offset delta, key of one byte, value of three, no headers.
    private static byte[] Record(byte offsetDelta) => [20, 0, 0, (byte)(2 * offsetDelta), 2, 9, 6, 1, 2, 3, 0];

    private static byte[] Compress(CompressionType codec, ReadOnlySpan<byte> records)
    {
        using var compressed = new PooledBuffer();
        RecordCompression.Compress(codec, null, records, compressed);
        return compressed.WrittenSpan.ToArray();
    }

    private static byte[] Batch(CompressionType codec, ReadOnlySpan<byte> payload, int count)
    {
        var batch = new byte[RecordBatchHeader.Size + payload.Length];
        payload.CopyTo(batch.AsSpan(RecordBatchHeader.Size));
        RecordBatchHeader.TryRead(Scene.Batch(), out var header);
        RecordBatchHeader.WriteWithCrc(batch, header with
        {
            BatchLength = batch.Length - RecordBatchHeader.LogOverhead,
            Attributes = RecordBatchHeader.ComposeAttributes(codec, TimestampType.CreateTime, isTransactional: false, isControl: false),
            LastOffsetDelta = count - 1,
            RecordCount = count,
        });
        return batch;
    }
}
