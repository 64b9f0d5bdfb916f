using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Tests.Network;

public sealed class LeftoversTests
{
    [Fact]
    public void Heap_is_collected_when_a_quarter_of_it_may_be_left_over()
    {
        long heapMb = 10, allocatedMb = 0;
        var collectedAt = new List<long>();
        var leftovers = new Leftovers(() => heapMb << 20, () => allocatedMb << 20, () => collectedAt.Add(allocatedMb));
        for (; allocatedMb < 100; allocatedMb++)
        {
            leftovers.Look();
        }

        // A small heap is not worth a look before 32 MiB are allocated.
        Assert.Equal([32, 64, 96], collectedAt);
        heapMb = 1000;
        for (; allocatedMb < 1100; allocatedMb++)
        {
            leftovers.Look();
        }

        Assert.Equal([32, 64, 96, 346, 596, 846, 1096], collectedAt);
    }
}
