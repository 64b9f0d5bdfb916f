using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Bytes;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

public class AppendRulesTests
{
    private const long Now = Scene.Start, Hour = 3_600_000;

    [Theory]
    [InlineData(CompressionType.None, false), InlineData(CompressionType.None, true), InlineData(CompressionType.Gzip, false), InlineData(CompressionType.Gzip, true)]
    public void A_listener_hears_before_the_append_whether_any_record_has_a_header(CompressionType compression, bool hasHeader)
    {
        using var builder = new RecordBatchBuilder { Compression = compression };
        for (var i = 0; i < 3; i++)
        {
            builder.Append(Scene.Start, null, new byte[10], hasHeader && i == 1 ? [new RecordHeader("a", null)] : []);
        }

        var (scene, listener) = (new Scene(), new Listener());
        scene.Partition.Append(new(builder.Build()), Scene.All, listener);
        // A refused batch is not told.
        scene.Partition.Append(new(new byte[100]), Scene.All, listener);
        Assert.Equal([(Offset.Zero, hasHeader)], listener.Heard);
    }

    [Fact]
    public void A_batch_is_stored_as_it_was_sent_but_for_offset_and_epoch()
    {
        var scene = new Scene();
        scene.Appended(Scene.Batch(records: 4));
        var sent = Scene.Batch(records: 2, compression: CompressionType.Lz4);
        Assert.Equal(4, scene.Appended(sent).Value);
        RecordBatchHeader.Stamp(sent, new Offset(4), new LeaderEpoch(1));
        Assert.Equal(sent, scene.Log.Batches[1]);
    }

    [Fact]
    public void A_batch_may_come_in_pieces()
    {
        var scene = new Scene();
        var sent = Scene.Batch(records: 20);
        var outcome = scene.Partition.Append(Pieces.Of(sent, 30), Scene.All);
        Assert.Equal((ErrorCode.None, new Offset(20)), (outcome.Error, outcome.Required));
    }

    [Fact]
    public void Exactly_one_batch_is_taken()
    {
        var scene = new Scene();
        scene.Refused(ErrorCode.InvalidRecord, []);
        scene.Refused(ErrorCode.InvalidRecord, [.. Scene.Batch(), .. Scene.Batch()]);
        scene.Refused(ErrorCode.InvalidRecord, [.. Scene.Batch(), 0]);
        scene.Refused(ErrorCode.InvalidRecord, Scene.Batch()[..^1]);
        scene.Refused(ErrorCode.InvalidRecord, Scene.Batch()[..20]);
    }

    [Fact]
    public void Bytes_that_changed_on_their_way_are_corrupt()
    {
        var scene = new Scene();
        var batch = Scene.Batch();
        batch[^1] ^= 1;
        scene.Refused(ErrorCode.CorruptMessage, batch);
    }

    [Fact]
    public void Records_that_do_not_add_up_are_refused()
        => new Scene().Refused(ErrorCode.InvalidRecord, Scene.Changed(Scene.Batch(records: 2), header => header with { RecordCount = 3, LastOffsetDelta = 2 }));

    [Fact]
    public void Old_and_unknown_message_formats_get_different_errors()
    {
        var scene = new Scene();
        var batch = Scene.Batch();
        batch[16] = 1;
        scene.Refused(ErrorCode.UnsupportedForMessageFormat, batch);
        batch[16] = 3;
        scene.Refused(ErrorCode.CorruptMessage, batch);
    }

    [Fact]
    public void A_batch_over_the_topics_limit_is_too_large()
    {
        var batch = Scene.Batch(records: 10);
        var scene = new Scene(rules: new PartitionRules { MaxMessageBytes = batch.Length });
        scene.Appended(batch);
        scene.Partition.Rules = new PartitionRules { MaxMessageBytes = batch.Length - 1 };
        scene.Refused(ErrorCode.MessageTooLarge, batch);
    }

    [Fact]
    public void A_batch_over_a_whole_segment_is_refused()
        => new Scene(log: new MemoryLog { Config = LogConfig.Default with { SegmentBytes = 80 } }).Refused(ErrorCode.RecordListTooLarge, Scene.Batch(records: 10));

    [Theory]
    [InlineData(null)]
    [InlineData(CompressionType.Lz4)]
    public void Records_that_a_compaction_appends_again_may_be_larger_than_the_limits_of_today(CompressionType? codec)
    {
        var log = new MemoryLog { Config = LogConfig.Default with { SegmentBytes = 80 } };
        var scene = new Scene(rules: new PartitionRules { MaxMessageBytes = 80, Compression = codec }, log: log);
        var batch = Scene.Batch(records: 100);
        scene.Refused(ErrorCode.MessageTooLarge, batch, Scene.All with { Origin = AppendOrigin.Coordinator });
        scene.Appended(batch, Scene.All with { Origin = AppendOrigin.Compaction });
    }

    [Fact]
    public void A_batch_that_grows_over_the_limit_by_the_topics_codec_is_too_large()
    {
        var batch = Big(CompressionType.Zstd);
        new Scene(rules: new PartitionRules { MaxMessageBytes = 20_000, Compression = CompressionType.None }).Refused(ErrorCode.MessageTooLarge, batch);
    }

    // The broker has it in memory as a whole, and again when it reads the journal at its next start.
    [Fact]
    public void A_batch_does_not_grow_beyond_a_hundred_megabytes_whatever_the_topic_allows()
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Zstd };
        var batch = builder.Append(Now, [1], new byte[104_857_600]).Build();
        new Scene(rules: new PartitionRules { MaxMessageBytes = int.MaxValue, Compression = CompressionType.None }, log: new MemoryLog { Config = LogConfig.Default with { SegmentBytes = int.MaxValue } })
            .Refused(ErrorCode.MessageTooLarge, batch);
    }

    [Theory]
    [InlineData(CompressionType.None, false)]
    [InlineData(null, true)]
    public void A_batch_that_opens_beyond_the_bound_is_too_large(CompressionType? codec, bool compact)
        => new Scene(rules: new PartitionRules { MaxOpenedBytes = 50_000, Compression = codec, Compact = compact }).Refused(ErrorCode.MessageTooLarge, Big(CompressionType.Gzip));

    [Fact]
    public void Acks_other_than_0_1_and_all_are_refused()
    {
        var scene = new Scene();
        scene.Refused(ErrorCode.InvalidRequiredAcks, Scene.Batch(), new AppendOptions(2));
        scene.Refused(ErrorCode.InvalidRequiredAcks, Scene.Batch(), new AppendOptions(-2));
        scene.Appended(Scene.Batch(), new AppendOptions(0));
        scene.Appended(Scene.Batch(), new AppendOptions(1));
    }

    [Fact]
    public void Acks_all_needs_the_replicas_that_the_topic_asks_for()
    {
        var scene = new Scene(rules: new PartitionRules { MinInSyncReplicas = 2 });
        // More than there are replicas cannot be asked for.
        scene.Appended(Scene.Batch());
        scene.Partition.Replicas = new ReplicaCounts(InSync: 1, Assigned: 3);
        scene.Refused(ErrorCode.NotEnoughReplicas, Scene.Batch());
        scene.Appended(Scene.Batch(), new AppendOptions(1));
        scene.Partition.Replicas = new ReplicaCounts(InSync: 2, Assigned: 3);
        scene.Appended(Scene.Batch());
    }

    [Fact]
    public void Zstd_is_refused_where_the_protocol_is_older()
    {
        var scene = new Scene();
        var batch = Scene.Batch(compression: CompressionType.Zstd);
        scene.Refused(ErrorCode.UnsupportedCompressionType, batch, Scene.All with { AllowZstd = false });
        scene.Appended(batch);
    }

    [Fact]
    public void A_transactional_batch_needs_a_transactional_id()
        => new Scene().Refused(ErrorCode.TransactionalIdAuthorizationFailed, Scene.Batch(producer: 7, epoch: 0, sequence: 0, transactional: true));

    [Fact]
    public void Control_batches_are_the_brokers_own()
    {
        var scene = new Scene();
        var marker = ControlRecord.BuildEndTransactionMarker(ControlRecordType.Commit, Now, 7, 0, 0);
        Assert.Contains("control", scene.Refused(ErrorCode.InvalidRecord, marker).Message, StringComparison.Ordinal);
        scene.Partition.Rules = new PartitionRules { Compact = true, Compression = CompressionType.Zstd };
        scene.Appended(marker, Scene.All with { Origin = AppendOrigin.Coordinator });
    }

    [Fact]
    public void Offsets_are_not_the_producers_to_choose()
        => new Scene().Refused(ErrorCode.InvalidRecord, Scene.Changed(Scene.Batch(), header => header with { BaseOffset = new Offset(5) }));

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Snappy)]
    public void A_compacted_topic_refuses_records_without_a_key_and_names_them(CompressionType compression)
    {
        using var builder = new RecordBatchBuilder { Compression = compression };
        var batch = builder.Append(Now, [1], [1]).Append(Now, (byte[]?)null, [1]).Append(Now, [], null).Append(Now, (byte[]?)null, [1]).Build();
        var scene = new Scene(rules: new PartitionRules { Compact = true });
        var outcome = scene.Refused(ErrorCode.InvalidRecord, batch);
        Assert.Equal([1, 3], outcome.RecordErrors!.Select(error => error.Index));
        Assert.All(outcome.RecordErrors!, error => Assert.NotEmpty(error.Message));
        scene.Appended(Scene.Batch(records: 3, compression: compression));
        scene.Partition.Rules = new PartitionRules();
        scene.Appended(batch);
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    public void Create_times_stay_within_the_topics_bounds(CompressionType compression)
    {
        var scene = new Scene(rules: new PartitionRules { TimestampBeforeMaxMs = Hour, TimestampAfterMaxMs = 2 * Hour });
        scene.Appended(Times(compression, Now - Hour, Now, Now + (2 * Hour)));
        scene.Appended(Times(compression, Now, -1, Now));
        var late = scene.Refused(ErrorCode.InvalidTimestamp, Times(compression, Now, Now + (2 * Hour) + 1, Now, Now + (9 * Hour)));
        Assert.Equal([1, 3], late.RecordErrors!.Select(error => error.Index));
        var early = scene.Refused(ErrorCode.InvalidTimestamp, Times(compression, Now - Hour - 1, Now));
        Assert.Equal([0], early.RecordErrors!.Select(error => error.Index));
        scene.Partition.Rules = new PartitionRules();
        scene.Appended(Times(compression, 0, Now));
        Assert.Equal([1], scene.Refused(ErrorCode.InvalidTimestamp, Times(compression, 0, Now + Hour + 1)).RecordErrors!.Select(error => error.Index));
        scene.Partition.Rules = new PartitionRules { TimestampAfterMaxMs = long.MaxValue };
        scene.Appended(Times(compression, long.MaxValue / 2));
        scene.Partition.Rules = new PartitionRules { TimestampType = TimestampType.LogAppendTime };
        scene.Appended(Times(compression, 0, long.MaxValue / 2));
    }

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    public void Append_time_is_written_into_the_batch_and_the_answer(CompressionType compression)
    {
        var scene = new Scene(rules: new PartitionRules { TimestampType = TimestampType.LogAppendTime });
        var outcome = scene.Append(Scene.Batch(timestampMs: 5, compression: compression));
        Assert.Equal((ErrorCode.None, Now), (outcome.Error, outcome.LogAppendTimeMs));
        Assert.Equal((TimestampType.LogAppendTime, Now, compression), (scene.Log.Headers[0].TimestampType, scene.Log.Headers[0].MaxTimestamp, scene.Log.Headers[0].Compression));
        Assert.Equal(-1, new Scene().Append(Scene.Batch()).LogAppendTimeMs);
    }

    /// <summary>A batch that took long to compress was stored after others, with an earlier time. Kafka Streams dropped its records as late.</summary>
    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    public void A_batch_that_is_overtaken_gets_no_earlier_append_time(CompressionType ofTopic)
    {
        var scene = new Scene(rules: new PartitionRules { TimestampType = TimestampType.LogAppendTime, Compression = ofTopic });

        var outcome = scene.Partition.Append(new ReadOnlySequence<byte>(Scene.Batch(records: 3)), Scene.All, new Overtaking(scene));

        Assert.Equal((1L, Now + 300), (outcome.BaseOffset.Value, outcome.LogAppendTimeMs));
        Assert.Equal([Now + 300, Now + 300], scene.Log.Headers.Select(header => header.MaxTimestamp));
        Assert.Equal(RecordBatchFault.None, RecordBatchValidator.ValidateFrame(new ReadOnlySequence<byte>(scene.Log.Batches[1]), out var stored));
        Assert.Equal((ofTopic, 3, Now + 300), (stored.Compression, stored.RecordCount, stored.MaxTimestamp));
    }

    [Fact]
    public void The_timestamp_type_is_not_the_producers_to_choose()
    {
        using var builder = new RecordBatchBuilder { TimestampType = TimestampType.LogAppendTime };
        new Scene().Refused(ErrorCode.InvalidTimestamp, builder.Append(Now, [1], [1]).Build());
    }

    [Theory]
    [InlineData(CompressionType.None, CompressionType.Zstd)]
    [InlineData(CompressionType.Gzip, CompressionType.None)]
    [InlineData(CompressionType.Lz4, CompressionType.Lz4)]
    public void The_topics_codec_holds(CompressionType sent, CompressionType wanted)
    {
        var scene = new Scene(rules: new PartitionRules { Compression = wanted });
        scene.Appended(Scene.Batch(records: 5, compression: sent, producer: 3, epoch: 1, sequence: 9));
        var stored = scene.Log.Headers[0];
        Assert.Equal((wanted, 5, 3L, 9), (stored.Compression, stored.RecordCount, stored.ProducerId, stored.BaseSequence));
        using var opened = OpenedBatch.Open(scene.Log.Batches[0], stored, 10_000);
        var keys = new List<int>();
        foreach (var record in opened.Records)
        {
            keys.Add(record.Key[0]);
        }

        Assert.Equal([0, 1, 2, 3, 4], keys);
    }

    /// <summary>Such copies stayed on the heap until it was full. Eight producers got a broker with 512 MiB killed.</summary>
    [Theory]
    [InlineData(TimestampType.LogAppendTime)]
    [InlineData(TimestampType.CreateTime)]
    public void A_large_batch_that_gets_another_header_leaves_no_copy_on_the_heap(TimestampType type)
    {
        var value = new byte[8 << 20];
        new Random(1).NextBytes(value);
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(Now, [1], value).Build();
        Assert.True(RecordBatchHeader.TryRead(batch, out var sent));
        RecordBatchHeader.WriteWithCrc(batch, sent with { MaxTimestamp = -1 });
        var scene = new Scene(rules: new PartitionRules { TimestampType = type, MaxMessageBytes = 16 << 20 });
        var before = Allocated.Bytes;

        scene.Appended(batch);

        // The log of this test keeps one copy.
        Assert.InRange(Allocated.Bytes - before, batch.Length, batch.Length + (1 << 20));
        Assert.Equal((type, Now), (scene.Log.Headers[0].TimestampType, scene.Log.Headers[0].MaxTimestamp));
        Assert.True(scene.Log.Batches[0].AsSpan(RecordBatchHeader.Size).SequenceEqual(batch.AsSpan(RecordBatchHeader.Size)));
    }

    [Theory]
    [InlineData(CompressionType.Gzip, CompressionType.Zstd)]
    [InlineData(CompressionType.Zstd, CompressionType.Gzip)]
    [InlineData(CompressionType.Zstd, CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd, CompressionType.Snappy)]
    public void The_topics_codec_takes_no_memory_for_the_decompressed_batch(CompressionType sent, CompressionType wanted)
    {
        const int valueBytes = 48 << 20;
        using var builder = new RecordBatchBuilder { Compression = sent };
        var batch = builder.Append(Now, [1], new byte[valueBytes]).Build();
        var scene = new Scene(rules: new PartitionRules { Compression = wanted, MaxMessageBytes = 4 << 20 });
        var before = Allocated.Bytes;
        scene.Appended(batch);
        Assert.InRange(Allocated.Bytes - before, 0, valueBytes / 3);
        Assert.Equal(wanted, scene.Log.Headers[0].Compression);
        using var opened = OpenedBatch.Open(scene.Log.Batches[0], scene.Log.Headers[0], valueBytes + 100);
        foreach (var record in opened.Records)
        {
            Assert.Equal((valueBytes, -1), (record.Value.Length, record.Value.IndexOfAnyExcept((byte)0)));
        }
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_large_batch_leaves_no_native_memory_whether_it_is_appended_or_refused(CompressionType sent)
    {
        using var builder = new RecordBatchBuilder { Compression = sent };
        var batch = builder.Append(Now, [1], (byte[])[.. System.Security.Cryptography.RandomNumberGenerator.GetBytes(3 << 20), .. new byte[4 << 20]]).Build();
        var lacksRecord = Scene.Changed([.. batch], header => header with { RecordCount = 2, LastOffsetDelta = 1 });
        var scene = new Scene(rules: new PartitionRules { Compression = CompressionType.None, MaxMessageBytes = 8 << 20 });
        var (held, allocated) = (NativeBytes.HeldByThread, NativeBytes.AllocatedByThread);

        Assert.Equal(
            [ErrorCode.None, ErrorCode.InvalidRecord, ErrorCode.MessageTooLarge],
            [Append(batch, Scene.All), Append(lacksRecord, Scene.All), Append(batch, Scene.All with { MaxRewrittenBytes = 4 << 20 })]);

        Assert.InRange(NativeBytes.AllocatedByThread - allocated, 3 * (3 << 20), long.MaxValue);
        Assert.Equal(held, NativeBytes.HeldByThread);

        ErrorCode Append(byte[] bytes, AppendOptions options) => scene.Partition.Append(Pieces.Of(bytes, 65_536), options).Error;
    }

    // sarama before 2025 compresses batches whose header has no greatest timestamp. Kafka takes it from the records, whatever the header says.
    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_header_that_is_wrong_about_its_records_times_is_put_right(CompressionType compression)
    {
        foreach (var claimed in (long[])[-1, 0, Now, Now + (9 * Hour)])
        {
            var scene = new Scene();
            scene.Appended(Scene.Changed(Times(compression, Now - 5, Now - 2, Now - 9), header => header with { MaxTimestamp = claimed }));
            var stored = scene.Log.Headers[0];
            Assert.Equal((Now - 2, compression), (stored.MaxTimestamp, stored.Compression));
            Assert.Equal(stored.Crc, Crc32C.Compute(scene.Log.Batches[0].AsSpan(RecordBatchHeader.CrcCoverageStart)));
        }
    }

    [Theory]
    [InlineData(LogFault.StorageFull, ErrorCode.KafkaStorageError)]
    [InlineData(LogFault.Fenced, ErrorCode.KafkaStorageError)]
    public void Faults_of_the_log_become_Kafkas_errors(LogFault fault, ErrorCode error)
    {
        var scene = new Scene(log: new MemoryLog { Fault = fault });
        scene.Refused(error, Scene.Batch(producer: 1, epoch: 0, sequence: 0));
        scene.Log.Fault = LogFault.None;
        // A refused batch is not remembered as one that was appended.
        scene.Appended(Scene.Batch(producer: 1, epoch: 0, sequence: 0));
    }

    [Fact]
    public void Refused_append_returns_the_log_start_offset()
    {
        var scene = new Scene(log: new MemoryLog { StartOffset = Offset.Zero });
        scene.Appended(Scene.Batch(records: 5));
        scene.Log.Flush();
        scene.Log.Advance(new Offset(3));
        Assert.Equal(3, scene.Refused(ErrorCode.InvalidRecord, []).LogStartOffset.Value);
        Assert.Equal(3, scene.Append(Scene.Batch()).LogStartOffset.Value);
    }

    private static byte[] Big(CompressionType compression)
    {
        using var builder = new RecordBatchBuilder { Compression = compression };
        return builder.Append(Now, [1], new byte[100_000]).Build();
    }

    private static byte[] Times(CompressionType compression, params long[] timestampsMs)
    {
        using var builder = new RecordBatchBuilder { Compression = compression };
        foreach (var timestampMs in timestampsMs)
        {
            builder.Append(timestampMs, [1], [2]);
        }

        return builder.Build();
    }

    private sealed class Listener : IAcceptanceListener
    {
        public List<(Offset End, bool HasHeaders)> Heard { get; } = [];

        public void OnAccepted(Partition partition, bool hasHeaders) => Heard.Add((partition.Log.EndOffset, hasHeaders));
    }

    /// <summary>Appends another batch between the check of a batch and its append.</summary>
    private sealed class Overtaking(Scene scene) : IAcceptanceListener
    {
        public void OnAccepted(Partition partition, bool hasHeaders)
        {
            scene.Time.Advance(TimeSpan.FromMilliseconds(300));
            scene.Appended(Scene.Batch());
        }
    }
}
