using System.Diagnostics;
using FlyMQ.Broker.Tracing;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tests.Tracing;

public sealed class SampledRecordsTests
{
    private static readonly TopicIdPartition One = new(Guid.NewGuid(), 0), Two = One with { Partition = 1 };

    [Fact]
    public void Records_are_found_by_partition_and_offsets_in_whatever_order_they_came()
    {
        var sampled = new SampledRecords(100);
        sampled.Add(One, new Offset(20), [Record(5, span: 3), Record(0, span: 2)]);
        sampled.Add(One, new Offset(10), [Record(0, span: 1)]);
        sampled.Add(Two, new Offset(10), [Record(0, span: 4)]);
        Assert.Equal([1, 2, 3], Spans(sampled, One, 0, 100));
        Assert.Equal([2], Spans(sampled, One, 11, 25));
        Assert.Equal([1, 2], Spans(sampled, One, 10, 26, maxLinks: 2));
        Assert.Empty(Spans(sampled, One, 26, 100));
        Assert.Empty(Spans(sampled, Two, 0, 10));
    }

    [Fact]
    public void The_oldest_records_are_forgotten_and_a_batch_that_comes_twice_counts_once()
    {
        var sampled = new SampledRecords(3);
        sampled.Add(Two, Offset.Zero, [Record(0, span: 1)]);
        sampled.Add(One, Offset.Zero, [Record(0, span: 2), Record(1, span: 3)]);
        sampled.Add(One, Offset.Zero, [Record(0, span: 2), Record(1, span: 3)]);
        Assert.Equal([1], Spans(sampled, Two, 0, 100));
        sampled.Add(One, new Offset(2), [Record(0, span: 4), Record(1, span: 5)]);
        Assert.Empty(Spans(sampled, Two, 0, 100));
        Assert.Equal([3, 4, 5], Spans(sampled, One, 0, 100));
    }

    private static SampledRecord Record(int delta, int span) =>
        new(new Offset(delta), new ActivityContext(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateFromString($"{span:x16}"), ActivityTraceFlags.Recorded));

    private static int[] Spans(SampledRecords sampled, TopicIdPartition partition, long from, long upTo, int maxLinks = 100)
    {
        var links = sampled.LinksTo(partition, new Offset(from), new Offset(upTo), maxLinks);
        Assert.Equal(links is not null, sampled.HasAny(partition, new Offset(from), new Offset(upTo)));
        return [.. (links ?? []).Select(l => (int)Convert.ToInt64(l.Context.SpanId.ToString(), 16))];
    }
}
