using System.Buffers;
using FlyMQ.Partitions.Leader;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Partitions.Tests;

/// <summary>Batches that become far more bytes than ordinary data.</summary>
public sealed class ExcessBytesTests
{
    private const int ValueBytes = 8 << 20, PieceBytes = 64 << 10;

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_batch_that_becomes_more_than_may_be_read_now_is_put_off_and_taken_when_it_may(CompressionType codec)
    {
        const int allowed = 1 << 20;
        var batch = Zeros(codec);
        var ordinary = (long)batch.Length * AppendOptions.OrdinaryRatio;
        var scene = new Scene();
        var putOff = scene.Refused(ErrorCode.RequestTimedOut, batch, Scene.All with { MaxExcessBytes = allowed });
        Assert.InRange(putOff.ExcessBytes, allowed, allowed + PieceBytes);

        var taken = scene.Append(batch);
        Assert.Equal((ErrorCode.None, Offset.Zero), (taken.Error, taken.BaseOffset));
        Assert.InRange(taken.ExcessBytes, ValueBytes - ordinary, ValueBytes - ordinary + 100);
    }

    /// <summary>A MiB of such blocks took a second on the thread of the sockets, and became only 200 KB.</summary>
    [Fact]
    public void Tiny_zstd_blocks_that_each_need_tables_are_an_excess()
    {
        var scene = new Scene();
        scene.Refused(ErrorCode.RequestTimedOut, TinyBlocks(1000), Scene.All with { MaxExcessBytes = 1 << 20 });
        var taken = scene.Append(TinyBlocks(1000));
        Assert.Equal(ErrorCode.None, taken.Error);
        Assert.InRange(taken.ExcessBytes, 14 << 20, 16 << 20);
        scene.Refused(ErrorCode.MessageTooLarge, TinyBlocks(60_000));

        // Each block brings three tables, and repeats the last byte three times.
        static byte[] TinyBlocks(int blocks)
        {
            using var builder = new RecordBatchBuilder();
            var plain = builder.Append(Scene.Start, null, new byte[(3 * blocks) + 8]).Build();
            var beginning = plain[RecordBatchHeader.Size..^(3 * blocks)];
            var repeated = Enumerable.Range(0, blocks).SelectMany(_ => Convert.FromHexString("6c00000001a8f43ff31ff43f00000004"));
            byte[] batch = [.. plain[..RecordBatchHeader.Size], .. Convert.FromHexString("28b52ffd0058"), (byte)(beginning.Length << 3), 0, 0, .. beginning, .. repeated, 1, 0, 0];
            return Scene.Changed(batch, header => header with { Attributes = (short)CompressionType.Zstd, BatchLength = batch.Length - RecordBatchHeader.LogOverhead });
        }
    }

    /// <summary>Stepping over them takes longer than decompressing them. But a Java producer with large batches sends millions too, and Kafka takes them.</summary>
    [Theory]
    [InlineData(1, 400_000)]
    [InlineData(100_000, 22)]
    public void A_batch_of_very_many_empty_headers_is_put_off_and_then_taken(int records, int headers)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
        var empty = Enumerable.Repeat(new RecordHeader("", null), headers).ToArray();
        for (var i = 0; i < records; i++)
        {
            builder.Append(Scene.Start, null, null, empty);
        }

        var batch = builder.Build();
        var scene = new Scene();
        scene.Refused(ErrorCode.RequestTimedOut, batch, Scene.All with { MaxExcessBytes = 1 << 20 });
        Assert.Equal((ErrorCode.None, records), (scene.Append(batch).Error, scene.Log.EndOffset.Value));
    }

    [Fact]
    public void A_batch_that_the_topic_never_takes_is_refused_for_good_and_counts()
    {
        var scene = new Scene(rules: new PartitionRules { MaxOpenedBytes = 2 << 20 });
        Assert.InRange(scene.Refused(ErrorCode.MessageTooLarge, Zeros(CompressionType.Zstd)).ExcessBytes, 1 << 20, 3 << 20);
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void Ordinary_batch_has_no_excess(CompressionType codec)
    {
        var outcome = new Scene().Append(Scene.Batch(records: 1000, compression: codec), Scene.All with { MaxExcessBytes = 0 });
        Assert.Equal((ErrorCode.None, 0), (outcome.Error, outcome.ExcessBytes));
    }

    [Fact]
    public void Batch_that_its_topic_compresses_anew_has_an_excess_from_a_mebibyte_on()
    {
        // Each byte becomes ten, as in ordinary data.
        var random = new byte[400_000];
        new Random(1).NextBytes(random);
        var value = random.SelectMany(b => Enumerable.Repeat(b, 10)).ToArray();
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
        var batch = builder.Append(Scene.Start, null, value).Build();
        Assert.Equal(ErrorCode.None, new Scene().Append(batch, Scene.All with { MaxExcessBytes = 0 }).Error);

        var scene = new Scene(rules: new PartitionRules { Compression = CompressionType.Gzip });
        scene.Refused(ErrorCode.RequestTimedOut, batch, Scene.All with { MaxExcessBytes = 0 });
        Assert.Equal(ErrorCode.None, scene.Append(batch).Error);
    }

    /// <summary>The best levels take a second for a MiB, to which 20 KB of a request may grow.</summary>
    [Theory]
    [InlineData(CompressionType.Zstd, 3, false)]
    [InlineData(CompressionType.Zstd, 22, true)]
    [InlineData(CompressionType.Lz4, 9, false)]
    [InlineData(CompressionType.Lz4, 17, true)]
    [Trait("long", "sizes")]
    public void Small_batch_that_is_compressed_anew_at_a_slow_level_is_put_off(CompressionType codec, int level, bool isSlow)
    {
        var random = new byte[20_000];
        new Random(1).NextBytes(random);
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Gzip };
        var batch = builder.Append(Scene.Start, null, random.SelectMany(b => Enumerable.Repeat(b, 50)).ToArray()).Build();
        var scene = new Scene(rules: new PartitionRules { Compression = codec, CompressionLevel = level });
        var outcome = scene.Append(batch, Scene.All with { MaxExcessBytes = 1 << 20 });
        Assert.Equal(isSlow ? ErrorCode.RequestTimedOut : ErrorCode.None, outcome.Error);
        Assert.Equal(ErrorCode.None, scene.Append(batch).Error);
    }

    /// <summary>Its records are not decompressed. But compressing them takes as long as if they were.</summary>
    [Theory]
    [InlineData(CompressionType.Zstd, 3, 3000, false)]
    [InlineData(CompressionType.Zstd, 22, 3000, true)]
    [InlineData(CompressionType.Gzip, 6, 600_000, false)]
    [InlineData(CompressionType.Gzip, 6, 1_500_000, true)]
    [InlineData(CompressionType.Gzip, 9, 3000, true)]
    [InlineData(CompressionType.Lz4, 8, 3000, true)]
    [InlineData(CompressionType.Lz4, 9, 3000, false)]
    public void Batch_without_compression_is_put_off_before_its_topic_compresses_it(CompressionType codec, int level, int valueBytes, bool isPutOff)
    {
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(Scene.Start, null, new byte[valueBytes]).Build();
        var scene = new Scene(rules: new PartitionRules { Compression = codec, CompressionLevel = level, MaxMessageBytes = 2 << 20 });
        var outcome = scene.Append(batch, Scene.All with { MaxExcessBytes = 0 });
        Assert.Equal((isPutOff ? ErrorCode.RequestTimedOut : ErrorCode.None, 0), (outcome.Error, outcome.ExcessBytes));
        outcome = scene.Append(batch);
        Assert.Equal((ErrorCode.None, isPutOff), (outcome.Error, outcome.ExcessBytes > 0));
    }

    /// <summary>A slow level takes seconds for a MiB, and a batch may have 64.</summary>
    [Theory]
    [InlineData(100_000, false)]
    [InlineData(9 << 20, true)]
    public void Largest_batches_are_compressed_at_the_default_level_where_the_topic_wants_a_slow_one(int valueBytes, bool isDefault)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Gzip };
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value.AsSpan(0, 50_000));
        var batch = builder.Append(Scene.Start, null, value).Build();
        Assert.Equal(isDefault, Stored(22).AsSpan().SequenceEqual(Stored(null)));

        byte[] Stored(int? level)
        {
            var scene = new Scene(rules: new PartitionRules { Compression = CompressionType.Zstd, CompressionLevel = level });
            scene.Appended(batch);
            return scene.Log.Batches[0];
        }
    }

    /// <summary>Two letters in random order kept a codec busy for more than a minute.</summary>
    [Theory]
    [InlineData(CompressionType.None, CompressionType.Gzip, null, 2)]
    [InlineData(CompressionType.Snappy, CompressionType.Gzip, 7, 2)]
    [InlineData(CompressionType.Snappy, CompressionType.Lz4, 4, null)]
    [InlineData(CompressionType.None, CompressionType.Zstd, 9, null)]
    public void A_batch_whose_level_takes_seconds_is_compressed_at_a_quick_one(CompressionType sent, CompressionType codec, int? level, int? quickLevel)
    {
        using var builder = new RecordBatchBuilder { Compression = sent };
        var batch = builder.Append(Scene.Start, null, new Random(1).GetItems("ab"u8, 400_000)).Build();
        var quick = Stored(quickLevel, TimeSpan.Zero);

        Assert.NotEqual(quick, Stored(level, TimeSpan.Zero));
        Assert.Equal(quick, Stored(level, TimeSpan.FromSeconds(1)));

        byte[] Stored(int? wanted, TimeSpan betweenLooks)
        {
            var scene = new Scene(rules: new PartitionRules { Compression = codec, CompressionLevel = wanted });
            scene.Time.AutoAdvanceAmount = betweenLooks;
            scene.Appended(batch);
            return scene.Log.Batches[0];
        }
    }

    /// <summary>Another attempt of the same batch may be under way, and may be stored. So a final refusal must not depend on the broker's load.</summary>
    [Theory]
    [InlineData(1, 2, false)]
    [InlineData(2, 1, false)]
    [InlineData(1, 2, true)]
    [Trait("long", "sizes")]
    public void A_batch_that_is_too_large_only_at_a_quicker_level_can_be_sent_again(int batchesInMessage, int batchesInSegment, bool sparesWork)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Gzip };
        var batch = builder.Append(Scene.Start, null, new Random(1).GetItems("ACGT"u8, 400_000)).Build();
        var scene = new Scene(rules: new PartitionRules { Compression = CompressionType.Zstd, CompressionLevel = 19, MaxMessageBytes = batchesInMessage * batch.Length });
        scene.Log.Config = scene.Log.Config with { SegmentBytes = batchesInSegment * batch.Length };
        scene.Time.AutoAdvanceAmount = TimeSpan.FromSeconds(sparesWork ? 0 : 1);

        scene.Refused(ErrorCode.RequestTimedOut, batch, Scene.All with { SparesWork = sparesWork });

        scene.Time.AutoAdvanceAmount = TimeSpan.Zero;
        Assert.Equal(Offset.Zero, scene.Appended(batch));
    }

    [Theory]
    [InlineData(0, 4, false)]
    [InlineData(0, null, true)]
    [InlineData(9 << 20, 12, false)]
    [InlineData(9 << 20, 12, true)]
    public void A_batch_that_is_too_large_under_any_load_is_refused_for_good(int zeros, int? level, bool sparesWork)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Gzip };
        var batch = builder.Append(Scene.Start, new byte[zeros], new Random(1).GetItems("ACGT"u8, 100_000)).Build();
        var scene = new Scene(new PartitionRules { Compression = CompressionType.Lz4, CompressionLevel = level, MaxMessageBytes = batch.Length });

        scene.Refused(ErrorCode.MessageTooLarge, batch, Scene.All with { SparesWork = sparesWork });
    }

    /// <summary>After MESSAGE_TOO_LARGE the Java producer splits the batch and sends it again. Its records were then stored twice.</summary>
    [Fact]
    public void The_retry_of_a_stored_batch_succeeds_although_it_is_too_large_at_the_quick_level()
    {
        var (first, second) = (Sent(sequence: 0), Sent(sequence: 1));
        var scene = new Scene(new PartitionRules { Compression = CompressionType.Gzip, CompressionLevel = 6, MaxMessageBytes = 120_000 });
        scene.Appended(Scene.Batch(records: 3));
        Assert.Equal(new Offset(3), scene.Appended(first));

        scene.Time.AutoAdvanceAmount = TimeSpan.FromSeconds(1);

        Assert.Equal((new Offset(3), new Offset(4)), (scene.Appended(first), scene.Log.EndOffset));
        scene.Refused(ErrorCode.RequestTimedOut, second);

        static byte[] Sent(int sequence)
        {
            using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd, CompressionLevel = 16, ProducerId = 7, ProducerEpoch = 0, BaseSequence = sequence };
            return builder.Append(Scene.Start, null, new Random(1).GetItems("ACGT"u8, 400_000)).Build();
        }
    }

    [Fact]
    public void A_batch_that_fits_only_at_a_higher_level_than_its_topics_is_refused_under_any_load()
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Gzip };
        var batch = builder.Append(Scene.Start, null, new Random(1).GetItems("ACGT"u8, 400_000)).Build();
        var rules = new PartitionRules { Compression = CompressionType.Zstd, MaxMessageBytes = 150_000 };
        new Scene(rules).Appended(batch);
        var scene = new Scene(rules with { CompressionLevel = -100 });

        scene.Refused(ErrorCode.MessageTooLarge, batch);
        scene.Refused(ErrorCode.MessageTooLarge, batch, Scene.All with { SparesWork = true });
        scene.Time.AutoAdvanceAmount = TimeSpan.FromSeconds(4);
        scene.Refused(ErrorCode.MessageTooLarge, batch);
    }

    /// <summary>A busy broker stores this batch. An idle one refused it for good, so two overlapping attempts got both answers.</summary>
    [Theory]
    [InlineData(9)]
    [InlineData(13)]
    public void A_batch_that_fits_only_at_a_quicker_level_is_stored_under_any_load(int level)
    {
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(Scene.Start, null, new Random(1).GetItems("0123456789abcdef"u8, 400_000)).Build();
        var quick = Stored(null, maxBytes: batch.Length);

        Assert.True(Stored(level, maxBytes: batch.Length).Length > quick.Length);
        Assert.Equal(quick, Stored(level, maxBytes: quick.Length));

        byte[] Stored(int? wanted, int maxBytes)
        {
            Assert.True(RecordBatchHeader.TryRead(batch, out var header));
            var rules = new PartitionRules { CompressionLevel = wanted };
            using var verdict = new Recompression(new(batch), header, batch.Length - RecordBatchHeader.Size, CompressionType.Zstd, appendTimeMs: null, maxBytes, int.MaxValue, rules)
                .Run(sparesWork: false, new FakeTimeProvider());
            Assert.Equal(ErrorCode.None, verdict.Error);
            return verdict.Batch.ToArray();
        }
    }

    [Fact]
    public void Gzip_level_1_does_not_make_random_bytes_too_large()
    {
        var value = new byte[999_000];
        new Random(1).NextBytes(value);
        using var builder = new RecordBatchBuilder();
        var scene = new Scene(new PartitionRules { Compression = CompressionType.Gzip, CompressionLevel = 1 });

        scene.Appended(builder.Append(Scene.Start, null, value).Build());

        Assert.InRange(scene.Log.Batches[0].Length, value.Length, value.Length + 1000);
    }

    private static byte[] Zeros(CompressionType codec)
    {
        using var builder = new RecordBatchBuilder { Compression = codec };
        return builder.Append(Scene.Start, null, new byte[ValueBytes]).Build();
    }
}
