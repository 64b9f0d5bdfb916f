using FlyMQ.Records;
using FlyMQ.Storage.Settling;

namespace FlyMQ.Storage.Tests;

public sealed class TailTests
{
    /// <summary>A tail that never became empty kept the ring of its largest burst. Bursts to 400 partitions, one after the other, filled the heap.</summary>
    [Theory]
    [InlineData(20_000, 100)]
    [InlineData(60, 2)]
    public void A_tail_that_keeps_some_batches_gives_back_the_ring_of_a_burst(int burst, int left)
    {
        var tail = new Tail(new SmallSegments(max: 1));
        for (var i = 0; i < burst; i++)
        {
            Add(i);
        }

        tail.RemoveFirst(burst - left);

        var end = burst;
        while (!tail.IsFull)
        {
            Add(end++);
        }

        Assert.InRange(tail.Count, left, 4 * left);
        Assert.Equal(Enumerable.Range(burst - left, tail.Count), Enumerable.Range(0, tail.Count).Select(i => (int)tail[i].BaseOffset.Value));

        void Add(int offset)
        {
            tail.MakeRoom();
            tail.Add(default(TailBatch) with { BaseOffset = new Offset(offset) });
        }
    }
}
