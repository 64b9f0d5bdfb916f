using System.Buffers;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Queues.Sessions;
using FlyMQ.Records;

namespace FlyMQ.Queues.Tests;

public sealed class AcquiredRecordsTests
{
    [Fact]
    public void Only_acquired_records_are_jobs_each_with_the_count_of_its_range()
    {
        var acquired = Decode(Batch(10, count: 6), (11, 12, 3), (14, 14, 1));

        Assert.Equal([(11, 3), (12, 3), (14, 1)], acquired.Jobs.Select(job => ((int)job.Offset, job.DeliveryCount)));
        Assert.Equal([11, 12, 14], acquired.Jobs.Select(job => job.Value![0]));
        Assert.Equal("11-11 12-12 14-14", LocksOf(acquired));
    }

    [Fact]
    public void Markers_and_compacted_offsets_are_gaps_and_what_the_answer_lacks_is_released()
    {
        byte[] batches =
        [
            .. Batch(2),
            .. Batch(3, isControl: true),
            .. Batch(9_000_000_000),
            .. Batch(9_000_000_001)[..^1],
        ];

        var acquired = Decode(batches, (0, 9_000_000_005, 1));

        Assert.Equal(
            "0-1Gap 2-2 3-3Gap 4-8999999999Gap 9000000000-9000000000 9000000001-9000000005Release",
            LocksOf(acquired)
        );
        Assert.Null(acquired.Damage);
    }

    [Fact]
    public void A_batch_with_a_wrong_checksum_is_released_and_is_no_gap()
    {
        var damaged = Batch(1, count: 2);
        damaged[^2] ^= 1;

        var acquired = Decode([.. Batch(0), .. damaged, .. Batch(3)], (0, 3, 1));

        Assert.Equal("0-0 1-3Release", LocksOf(acquired));
        Assert.Contains("CRC", acquired.Damage, StringComparison.Ordinal);
    }

    [Fact]
    public void A_batch_that_does_not_decompress_is_released_and_the_next_is_read()
    {
        var nonsense = Batch(0, count: 2);
        Assert.True(RecordBatchHeader.TryRead(nonsense, out var header));
        RecordBatchHeader.WriteWithCrc(nonsense, header with { Attributes = (short)CompressionType.Zstd });

        var acquired = Decode([.. nonsense, .. Batch(2)], (0, 2, 1));

        Assert.Equal("0-1Release 2-2", LocksOf(acquired));
        Assert.Contains("decompress", acquired.Damage, StringComparison.Ordinal);
    }

    private static byte[] Batch(long first, int count = 1, bool isControl = false)
    {
        using var batch = new RecordBatchBuilder { BaseOffset = new Offset(first), IsControl = isControl };
        for (var i = 0; i < count; i++)
        {
            batch.Append(0, null, new[] { (byte)(first + i) });
        }

        return batch.Build();
    }

    private static AcquiredRecords Decode(byte[] batches, params (long First, long Last, short Count)[] ranges)
    {
        var data = new ShareFetchResponse.PartitionData
        {
            Records = new SequenceRecordsSource(new ReadOnlySequence<byte>(batches)),
        };
        foreach (var (first, last, count) in ranges)
        {
            data.AcquiredRecords.Add(
                new()
                {
                    FirstOffset = first,
                    LastOffset = last,
                    DeliveryCount = count,
                }
            );
        }

        return new AcquiredRecords(session: null!, Guid.Empty, "jobs", data);
    }

    private static string LocksOf(AcquiredRecords acquired) =>
        string.Join(' ', acquired.Locks.Select(one => $"{one.First}-{one.Last}{one.Answer}"));
}
