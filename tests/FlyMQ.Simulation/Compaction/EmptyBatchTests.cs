using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using static FlyMQ.Simulation.Compaction.CompactedLog;

namespace FlyMQ.Simulation.Compaction;

/// <summary>Batches without records. kafkajs stands still on an answer that has only those, and kafka-python crashes.</summary>
public sealed class EmptyBatchTests
{
    [Theory]
    [InlineData(100, -1)]
    [InlineData(1 << 20, 100 * DayMs)]
    public void Segments_that_lose_all_records_join_the_next_whatever_its_size_or_age(
        int segmentBytes,
        long retentionMs
    )
    {
        var log = new CompactedLog(
            Eager with
            {
                SegmentBytes = segmentBytes,
                Delete = true,
                RetentionMs = retentionMs,
                SegmentMs = DayMs,
            }
        );
        for (var day = 0; day < 20; day++)
        {
            log.Write($"a={day}", "|");
            log.Time.Advance(TimeSpan.FromDays(1));
        }

        log.Write("z=0");

        Assert.Equal("a=19 z=0", log.Clean());
        // The first batch begins a leader epoch.
        Assert.Equal([0, 1, 1], Entry.HeadersOf(log.Log).Select(batch => batch.RecordCount));
        Assert.Equal(2, log.Log.SegmentCount);
    }

    [Fact]
    public void A_segment_that_others_follow_ends_without_an_empty_batch()
    {
        var log = new CompactedLog(Eager with { SegmentBytes = 150 });
        log.Write("a=1", "x=1", "|", "b=1", "x=2", "|", "c=1", "x=3", "|", "z=0");

        Assert.Equal("a=1 b=1 c=1 x=3 z=0", log.Clean());
        log.Restart();
        Assert.Equal([0, 2, 4, 5, 6], Entry.HeadersOf(log.Log).Select(batch => batch.BaseOffset.Value));
    }

    [Theory]
    [InlineData(true, 1 << 20, true)]
    [InlineData(true, 1, true)]
    [InlineData(false, 200, false)]
    public void No_answer_has_only_empty_batches_while_records_follow(bool inSegments, int maxBytes, bool isSettled)
    {
        var replica = WithEmptyBatches(inSegments);
        replica.Partition.Lead(new LeaderEpoch(2));
        replica.Produce("k=1");
        if (isSettled)
        {
            replica.Log.Store.CheckpointOnce();
        }

        for (var from = 0; from <= 20; from++)
        {
            Assert.Equal(["k=1"], Entry.Of(Fetch(replica, from, maxBytes)).Select(entry => entry.ToString()));
        }
    }

    [Fact]
    public void A_reader_of_a_log_that_ends_with_empty_batches_gets_the_last()
    {
        var replica = WithEmptyBatches(inSegments: true);
        replica.Partition.Lead(new LeaderEpoch(2));
        replica.Log.Store.CheckpointOnce();

        Assert.True(RecordBatchHeader.TryRead(Fetch(replica, from: 0, maxBytes: 1).Span, out var batch));
        Assert.Equal(20, batch.NextOffset.Value);
    }

    // 6035b765 leaves one in each segment, and a follower copies them without a gap.
    private static Replica WithEmptyBatches(bool inSegments)
    {
        var replica = new Replica(1);
        Replica.Elect(leader: -1, epoch: 1, replica);
        var empty = new byte[RecordBatchHeader.Size];
        RecordBatchHeader.TryRead(Entry.Batch("k=0", timestampMs: -1), out var header);
        RecordBatchHeader.WriteWithCrc(
            empty,
            header with
            {
                BatchLength = empty.Length - RecordBatchHeader.LogOverhead,
                RecordCount = 0,
            }
        );
        for (var i = 0; i < 20; i++)
        {
            replica.Receive(empty);
            if (inSegments)
            {
                replica.Log.Log.EndSegment();
            }
        }

        return replica;
    }

    private static ReadOnlyMemory<byte> Fetch(Replica replica, long from, int maxBytes)
    {
        var none = LeaderEpoch.None;
        var read = replica.Partition.Read(new(new Offset(from), maxBytes, true, ReadCommitted: true, none, none));
        Assert.Equal(ErrorCode.None, read.Error);
        using var records = read.Records!;
        var bytes = new ArrayBufferWriter<byte>();
        records.CopyTo(bytes);
        return bytes.WrittenMemory;
    }
}
